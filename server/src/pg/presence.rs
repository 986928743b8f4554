//! Finds out whether a client has disconnected while its statement runs.

use socket2::SockRef;
use std::io;
use std::mem::MaybeUninit;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedWriteHalf;

/// Looks into a client's socket while the connection uses it. It takes no bytes from the socket.
pub(super) struct Presence(pub(super) Arc<OwnedWriteHalf>);

impl Presence {
    /// True when the client has closed its side of the connection and all of its bytes are read. A
    /// client that only stops sending looks the same; it gets its answer if the statement ends
    /// before the first check.
    pub(super) fn is_over(&self) -> bool {
        // Ask the operating system: while a statement computes, the runtime may not learn of events.
        match SockRef::from(self.socket()).peek(&mut [MaybeUninit::uninit()]) {
            Ok(read) => read == 0,
            // `WouldBlock` means that the connection is open and nothing has arrived.
            Err(error) => error.kind() != io::ErrorKind::WouldBlock,
        }
    }

    /// Waits until the client sends more bytes or the connection ends.
    pub(super) async fn wait_for_change(&self) {
        // After an error the socket looks closed to `is_over`.
        let _ = self.socket().peek(&mut [0]).await;
    }

    fn socket(&self) -> &TcpStream {
        (*self.0).as_ref()
    }
}
