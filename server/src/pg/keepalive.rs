//! TCP keepalive on a client's socket. Without it, a client whose machine vanishes would keep its
//! locks and its slot for ever.

use crate::remote::set_user_timeout;
use socket2::{SockRef, TcpKeepalive};
use sql::TcpSettings;
use std::io;
use std::time::Duration;
use tokio::net::TcpStream;

/// The options of one socket.
pub(super) struct Keepalive {
    /// What a new socket has.
    pub(super) system: TcpSettings,
    /// What the session has last asked for.
    asked: TcpSettings,
}

impl Keepalive {
    /// Turns keepalive on, with the system's times.
    pub(super) fn enable(stream: &TcpStream) -> Keepalive {
        let socket = SockRef::from(stream);
        // This fails only if the connection is lost already, or is no TCP connection.
        let system = socket.set_keepalive(true).and_then(|()| times(&socket)).unwrap_or_default();
        Keepalive { system, asked: TcpSettings::default() }
    }

    /// Gives the socket the options of its session, if they have changed.
    pub(super) fn follow(&mut self, stream: &TcpStream, asked: TcpSettings) {
        // A Unix-domain socket has no IP address, and none of these options.
        if std::mem::replace(&mut self.asked, asked) == asked || stream.local_addr().is_err() {
            return;
        }

        let TcpSettings { idle_s, interval_s, count, user_timeout_ms } = asked.or(self.system);
        let socket = SockRef::from(stream);
        let set = |option: TcpKeepalive| socket.set_tcp_keepalive(&option);
        let results = [
            set(TcpKeepalive::new().with_time(Duration::from_secs(idle_s.into()))),
            set(TcpKeepalive::new().with_interval(Duration::from_secs(interval_s.into()))),
            set(TcpKeepalive::new().with_retries(count)),
            set_user_timeout(&socket, user_timeout_ms),
        ];

        // As in PostgreSQL, a value that the system refuses is only logged.
        for error in results.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, ?asked, "cannot set an option of a client's socket");
        }
    }
}

fn times(socket: &SockRef<'_>) -> io::Result<TcpSettings> {
    Ok(TcpSettings {
        idle_s: socket.tcp_keepalive_time()?.as_secs() as u32,
        interval_s: socket.tcp_keepalive_interval()?.as_secs() as u32,
        count: socket.tcp_keepalive_retries()?,
        user_timeout_ms: 0,
    })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_socket_follows_its_session_and_returns_to_the_defaults() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let socket = SockRef::from(&stream);
        let options = || {
            let timeout = socket.tcp_user_timeout().unwrap().unwrap_or_default();
            TcpSettings { user_timeout_ms: timeout.as_millis() as u32, ..times(&socket).unwrap() }
        };
        let system = options();
        let mut keepalive = Keepalive::enable(&stream);
        assert!(socket.keepalive().unwrap());

        let asked = TcpSettings { idle_s: 5, interval_s: 2, count: 3, user_timeout_ms: 4_000 };
        keepalive.follow(&stream, asked);
        assert_eq!(options(), asked);

        // Linux refuses this time, which must not keep the others from being set.
        keepalive.follow(&stream, TcpSettings { idle_s: 1 << 20, count: 4, ..asked });
        assert_eq!(options(), TcpSettings { count: 4, ..asked });

        keepalive.follow(&stream, TcpSettings::default());
        assert_eq!(options(), system);
    }
}
