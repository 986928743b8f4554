//! Notifications for systemd, as in sd_notify(3).

use crate::http::HttpState;
use crate::observe::Observed;
use socket2::{Domain, SockAddr, Socket, Type};
use std::convert::Infallible;
use std::io;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(250);

/// The time for the rest of a stop counts from the end of its waits, however long those are.
const STOPPING: &str = "STOPPING=1\nEXTEND_TIMEOUT_USEC=30000000";

/// Reports what `/ready` says, for as long as the node accepts clients.
pub(crate) async fn report(observed: &Observed) -> Infallible {
    let Ok(address) = std::env::var("NOTIFY_SOCKET") else {
        std::future::pending::<Infallible>().await
    };
    let mut sent = String::new();
    loop {
        let state = match observed.ready() {
            _ if observed.is_stopping() => STOPPING.to_owned(),
            Ok(()) => "READY=1\nSTATUS=ready".to_owned(),
            Err(reason) => format!("STATUS={reason}"),
        };

        if state != sent || state == STOPPING {
            match notify(&address, &state) {
                Ok(()) => sent = state,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => {
                    tracing::warn!(%error, address, "cannot notify systemd");
                    std::future::pending::<Infallible>().await;
                }
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

fn notify(address: &str, state: &str) -> io::Result<()> {
    // `@` stands for the abstract namespace.
    let path =
        address.strip_prefix('@').map_or_else(|| address.to_owned(), |name| format!("\0{name}"));
    let socket = Socket::new(Domain::UNIX, Type::DGRAM, None)?;
    socket.set_nonblocking(true)?;
    socket.send_to(state.as_bytes(), &SockAddr::unix(path)?).map(drop)
}
