//! Finds out whether a client has disconnected while its statement runs.

use futures::FutureExt;
use socket2::SockRef;
use std::io;
use std::mem::MaybeUninit;
use std::sync::Arc;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedWriteHalf;

/// Looks into a client's socket while the connection uses it. It takes no bytes from the socket.
pub(super) struct Presence {
    pub(super) writer: Arc<OwnedWriteHalf>,
    /// With TLS, the length of the alert that a client sends before it closes. Every message is longer.
    pub(super) close_notify_bytes: Option<usize>,
}

impl Presence {
    /// True when the client has closed its side of the connection and all of its bytes are read. A
    /// client that only stops sending looks the same; it gets its answer if the statement ends
    /// before the first check.
    pub(super) fn is_over(&self) -> bool {
        // Ask the operating system: while a statement computes, the runtime may not learn of events.
        match SockRef::from(self.socket()).peek(&mut [MaybeUninit::uninit(); 32]) {
            Ok(0) => true,
            Ok(unread) => self.close_notify_bytes == Some(unread) && self.has_hung_up(),
            // `WouldBlock` means that the connection is open and nothing has arrived.
            Err(error) => error.kind() != io::ErrorKind::WouldBlock,
        }
    }

    /// Waits until the client sends more bytes or the connection ends.
    pub(super) async fn wait_for_change(&self) {
        // After an error the socket looks closed to `is_over`.
        let _ = self.socket().peek(&mut [0]).await;
    }

    /// True if the end of the stream is known to follow the unread bytes.
    fn has_hung_up(&self) -> bool {
        let ready = self.socket().ready(Interest::READABLE).now_or_never();
        ready.is_some_and(|ready| ready.is_ok_and(|ready| ready.is_read_closed()))
    }

    fn socket(&self) -> &TcpStream {
        (*self.writer).as_ref()
    }
}
