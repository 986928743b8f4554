//! The socket to one host, with libpq's options of TCP.

use super::login::Login;
use super::{Address, lost, tls};
use rand::seq::SliceRandom;
use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::{TcpStream, UnixStream, lookup_host};
use types::SqlResult;

/// The defaults of `keepalives_idle` and `keepalives_interval`. With those of the system, a server that has vanished
/// would be noticed after hours.
const IDLE_SECONDS: u32 = 20;
const INTERVAL_SECONDS: u32 = 5;

impl Address {
    /// Notes in `login` which address of the host has answered, so that a cancel request goes to the same one.
    pub(super) async fn socket(&self, login: &mut Login) -> SqlResult<tls::Channel> {
        let Login { host, number, port, .. } = login;
        let port: u16 =
            port.parse().map_err(|_| lost(format!("invalid port number: \"{port}\"")))?;
        if number.starts_with('/') {
            let stream =
                UnixStream::connect(format!("{number}/.s.PGSQL.{port}")).await.map_err(lost)?;
            return tls::in_clear(self, Box::new(stream));
        }

        let found = lookup_host((number.as_str(), port)).await.map_err(lost)?;
        let mut addresses: Vec<SocketAddr> = found.collect();
        if self.is_balanced()? {
            addresses.shuffle(&mut rand::rng());
        }
        let stream = TcpStream::connect(&addresses[..]).await.map_err(lost)?;
        if addresses.len() > 1 {
            *number = stream.peer_addr().map_err(lost)?.ip().to_string();
        }

        stream.set_nodelay(true).map_err(lost)?;
        self.set_timeouts(&SockRef::from(&stream))?;
        tls::negotiate(self, host, stream).await
    }

    /// 0 asks for the default of the system. As in libpq, `keepalives=0` turns all of them off.
    fn set_timeouts(&self, socket: &SockRef<'_>) -> SqlResult<()> {
        if self.number("keepalives")? == Some(0) {
            return Ok(());
        }
        let seconds = |number: u32| Duration::from_secs(number.into());

        let mut keepalive = TcpKeepalive::new();
        if let idle @ 1.. = self.number("keepalives_idle")?.unwrap_or(IDLE_SECONDS) {
            keepalive = keepalive.with_time(seconds(idle));
        }
        if let pause @ 1.. = self.number("keepalives_interval")?.unwrap_or(INTERVAL_SECONDS) {
            keepalive = keepalive.with_interval(seconds(pause));
        }
        if let Some(count @ 1..) = self.number("keepalives_count")? {
            keepalive = keepalive.with_retries(count);
        }
        socket.set_tcp_keepalive(&keepalive).map_err(lost)?;

        match self.number("tcp_user_timeout")? {
            Some(millis @ 1..) => set_user_timeout(socket, millis).map_err(lost),
            _ => Ok(()),
        }
    }
}

/// Sets how long sent data may stay without an acknowledgement. Only Linux has that.
#[cfg(target_os = "linux")]
pub fn set_user_timeout(socket: &SockRef<'_>, millis: u32) -> io::Result<()> {
    socket.set_tcp_user_timeout(Some(Duration::from_millis(millis.into())))
}

#[cfg(not(target_os = "linux"))]
pub fn set_user_timeout(_socket: &SockRef<'_>, millis: u32) -> io::Result<()> {
    if millis == 0 { Ok(()) } else { Err(io::ErrorKind::Unsupported.into()) }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use socket2::{Domain, Socket, Type};

    fn socket_with(options: &str) -> SqlResult<Socket> {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        Address::parse(options)?.set_timeouts(&SockRef::from(&socket))?;
        Ok(socket)
    }

    #[test]
    fn the_options_of_tcp_reach_the_socket() {
        let all =
            "keepalives_idle=61 keepalives_interval=7 keepalives_count=3 tcp_user_timeout=5000";
        let socket = socket_with(all).unwrap();
        assert_eq!(socket.tcp_keepalive_time().unwrap(), Duration::from_secs(61));
        assert_eq!(socket.tcp_keepalive_interval().unwrap(), Duration::from_secs(7));
        assert_eq!(socket.tcp_keepalive_retries().unwrap(), 3);
        assert_eq!(socket.tcp_user_timeout().unwrap(), Some(Duration::from_secs(5)));

        assert!(socket_with("").unwrap().keepalive().unwrap());
        assert!(!socket_with("keepalives=0").unwrap().keepalive().unwrap());
        assert!(socket_with("keepalives_idle=soon").is_err());
    }
}
