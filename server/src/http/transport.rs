//! The socket of an HTTP client, in clear or with TLS.

use crate::tls::{Certificates, HANDSHAKE_RECORD};
use base::BoxFuture;
use rustls::ServerConfig;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The answer to a request in clear. A closed connection would leave its sender guessing.
const ONLY_HTTPS: &[u8] =
    b"HTTP/1.0 400 Bad Request\r\nConnection: close\r\n\r\nthis port speaks HTTPS\n";

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The handshake is part of the first read, so that it keeps no other client from being accepted.
pub(super) enum Transport {
    Handshake(BoxFuture<'static, io::Result<Box<dyn Stream>>>),
    Open(Box<dyn Stream>),
    Failed,
}

impl Transport {
    pub(super) fn new(stream: TcpStream, certificates: Option<&Certificates>) -> Transport {
        let Some(certificates) = certificates else { return Transport::Open(Box::new(stream)) };
        let handshake = handshake(stream, certificates.current().http.clone());
        let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake);
        Transport::Handshake(Box::pin(async { handshake.await? }))
    }

    pub(super) fn poll<T>(
        &mut self,
        cx: &mut Context<'_>,
        io: impl FnOnce(Pin<&mut dyn Stream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if let Transport::Handshake(handshake) = self {
            *self = ready!(handshake.as_mut().poll(cx)).map_or(Transport::Failed, Transport::Open);
        }
        match self {
            Transport::Open(stream) => io(Pin::new(&mut **stream), cx),
            _ => Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into())),
        }
    }
}

async fn handshake(
    mut stream: TcpStream,
    config: Arc<ServerConfig>,
) -> io::Result<Box<dyn Stream>> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first == [HANDSHAKE_RECORD] {
        return Ok(Box::new(TlsAcceptor::from(config).accept(stream).await?));
    }

    // Closing with unread input would reset the connection before the client has the answer.
    stream.write_all(ONLY_HTTPS).await?;
    stream.shutdown().await?;
    while stream.read(&mut [0; 1024]).await? > 0 {}
    Err(io::ErrorKind::InvalidData.into())
}
