//! Accepts HTTP connections, up to the port's share of the open files.

use super::transport::{Stream, Transport};
use crate::open_files::{Gate, Place};
use crate::tls::Certificates;
use axum::serve::Listener;
use rpc::Ends;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpListener;

pub(super) struct BoundedListener {
    pub(super) listener: TcpListener,
    pub(super) gate: Arc<Gate>,
    pub(super) certificates: Option<Arc<Certificates>>,
}

impl Listener for BoundedListener {
    type Io = Connection;
    type Addr = Ends;

    async fn accept(&mut self) -> (Connection, Ends) {
        let (stream, ends) = loop {
            let (stream, _) = Listener::accept(&mut self.listener).await;
            // A client that has left already has no address.
            if let Ok(ends) = Ends::of(&stream) {
                break (stream, ends);
            }
        };
        let stream = Transport::new(stream, self.certificates.as_deref());
        (Connection { stream, place: self.gate.enter().await }, ends)
    }

    fn local_addr(&self) -> io::Result<Ends> {
        self.listener.local_addr().map(|local| Ends { local, peer: local })
    }
}

/// A socket whose reads and writes fail once it is evicted.
pub(super) struct Connection {
    stream: Transport,
    place: Place,
}

impl Connection {
    fn poll<T>(
        &mut self,
        cx: &mut Context<'_>,
        io: impl FnOnce(Pin<&mut dyn Stream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if self.place.poll_evicted(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        let polled = self.stream.poll(cx, io);
        if polled.is_ready() {
            self.place.touch();
        }
        polled
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().poll(cx, |stream, cx| stream.poll_read(cx, buffer))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().poll(cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().poll(cx, |stream, cx| stream.poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().poll(cx, |stream, cx| stream.poll_shutdown(cx))
    }
}
