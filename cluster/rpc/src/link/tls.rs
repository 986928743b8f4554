//! TLS on a link. The writer encrypts whole buffers and the reader decrypts what has arrived, each
//! without a task or a socket of its own.

use crate::credentials::Credentials;
use crate::policy::fingerprint;
use base::Fingerprint;
use bytes::BytesMut;
use parking_lot::Mutex;
use rustls::Connection;
use rustls::pki_types::ServerName;
use std::io::{self, BufRead, Write};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// The first byte of a TLS handshake. That of a handshake in clear is 0.
const HANDSHAKE_RECORD: u8 = 0x16;

/// Bytes that are encrypted under one lock, so that a large frame does not keep the reader waiting.
const PIECE_BYTES: usize = 64 << 10;

/// The state of TLS after its handshake.
#[derive(Debug)]
pub(crate) struct Tls {
    connection: Mutex<Connection>,
    /// The reader's buffer for bytes from the socket.
    received: Mutex<Vec<u8>>,
}

impl Tls {
    /// True if the client begins with TLS.
    pub(crate) async fn is_offered(stream: &TcpStream) -> io::Result<bool> {
        let mut first = [0];
        match stream.peek(&mut first).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(first[0] == HANDSHAKE_RECORD),
        }
    }

    /// The server's side of the handshake.
    pub(crate) async fn accept(
        stream: TcpStream,
        credentials: &dyn Credentials,
    ) -> io::Result<(TcpStream, Tls)> {
        let accepted = TlsAcceptor::from(credentials.server()).accept(stream).await?;
        let (stream, connection) = accepted.into_inner();
        Ok((stream, Tls::new(connection.into())))
    }

    /// The client's side. The server's certificate must name the host of `address`.
    pub(crate) async fn connect(
        stream: TcpStream,
        address: &str,
        credentials: &dyn Credentials,
    ) -> io::Result<(TcpStream, Tls)> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned());
        let connector = TlsConnector::from(credentials.client());
        let connected = connector.connect(name.map_err(io::Error::other)?, stream).await?;
        let (stream, connection) = connected.into_inner();
        Ok((stream, Tls::new(connection.into())))
    }

    /// True for the error of [`Tls::connect`] that a server causes which answers in clear.
    pub(crate) fn is_unspoken(error: &io::Error) -> bool {
        use rustls::{Error, InvalidMessage};
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
        matches!(cause, Some(Error::InvalidMessage(InvalidMessage::InvalidContentType)))
    }

    fn new(mut connection: Connection) -> Tls {
        // The link has a limit of its own.
        connection.set_buffer_limit(None);
        Tls { connection: Mutex::new(connection), received: Mutex::default() }
    }

    /// The other side's certificate.
    pub(super) fn certificate(&self) -> Option<Fingerprint> {
        self.connection.lock().peer_certificates()?.first().map(|own| fingerprint(own))
    }

    /// Appends the records for `plain`. They must reach the socket in the order of the calls.
    pub(super) fn encrypt(&self, plain: &[u8], records: &mut Vec<u8>) -> io::Result<()> {
        for piece in plain.chunks(PIECE_BYTES) {
            let mut connection = self.connection.lock();
            connection.writer().write_all(piece)?;
            while connection.wants_write() {
                connection.write_tls(records)?;
            }
        }
        Ok(())
    }

    /// Takes what the handshake has read beyond its own end.
    pub(super) fn take_early(&self, input: &mut BytesMut) {
        take_plain(&mut self.connection.lock(), input);
    }

    /// Like [`TcpStream::try_read_buf`], and counts the bytes from the socket: they may not complete a
    /// record, and add nothing to the input yet.
    pub(super) fn try_read(&self, stream: &TcpStream, input: &mut BytesMut) -> io::Result<usize> {
        let mut received = self.received.lock();
        received.clear();
        received.reserve(super::READ_BYTES);
        let count = super::try_read(stream, &mut *received)?;

        let (mut connection, mut rest) = (self.connection.lock(), &received[..]);
        while !rest.is_empty() {
            // The other side has said that it closes.
            if connection.read_tls(&mut rest)? == 0 {
                return Ok(0);
            }
            connection.process_new_packets().map_err(io::Error::other)?;
            take_plain(&mut connection, input);
        }
        Ok(count)
    }
}

fn take_plain(connection: &mut Connection, input: &mut BytesMut) {
    let mut reader = connection.reader();
    while let Ok(plain @ [_, ..]) = reader.fill_buf() {
        input.extend_from_slice(plain);
        let count = plain.len();
        reader.consume(count);
    }
}
