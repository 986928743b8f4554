//! TLS on the socket of a SQL client.
//!
//! It drives rustls itself and does not wrap the socket in a stream: others look into the socket while a statement
//! runs, and a write that is dropped halfway must know how far it came.

use crate::tls::{ALPN_SQL, Certificates, Configs, Description};
use bytes::BytesMut;
use rustls::{CipherSuite, ProtocolVersion, ServerConnection};
use sql::{ClientCertificate, TlsInfo};
use std::io::{self, BufRead, IoSlice, Write};
use std::sync::Arc;
use tokio::io::AsyncReadExt;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

/// Most bytes of one read from the socket: two full records.
const READ_BYTES: usize = 33 << 10;
/// Most bytes that one read adds to the input. A record may have waited for its last byte.
pub(super) const DECRYPTED_BYTES_MAX: usize = READ_BYTES + (16 << 10);

/// How a client came to the handshake.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Negotiation {
    /// By SSLRequest.
    Requested,
    /// With its first byte, as PostgreSQL 17 allows.
    Direct,
}

pub(super) struct Tls {
    connection: ServerConnection,
    /// Those of the handshake: the files may be read again before the client has logged in.
    configs: Arc<Configs>,
    writer: Arc<OwnedWriteHalf>,
    /// Empty between reads.
    encrypted: Vec<u8>,
    has_peer_closed: bool,
}

impl Tls {
    pub(super) fn new(certificates: &Certificates, writer: Arc<OwnedWriteHalf>) -> io::Result<Tls> {
        let configs = certificates.current();
        let connection = ServerConnection::new(configs.sql.clone()).map_err(io::Error::other)?;
        let encrypted = Vec::with_capacity(READ_BYTES);
        Ok(Tls { connection, configs, writer, encrypted, has_peer_closed: false })
    }

    /// `arrived` has been read from the socket already. Messages that follow the handshake go to `input`.
    pub(super) async fn handshake(
        &mut self,
        arrived: &[u8],
        reader: &mut OwnedReadHalf,
        input: &mut BytesMut,
        negotiation: Negotiation,
    ) -> io::Result<()> {
        self.encrypted.extend_from_slice(arrived);
        self.decrypt(input)?;
        loop {
            self.send().await?;
            if !self.connection.is_handshaking() {
                break;
            }
            if !self.read(reader, input).await? {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }

        // Without SSLRequest, only this shows that the client does not mean another protocol.
        if negotiation == Negotiation::Direct && self.connection.alpn_protocol() != Some(ALPN_SQL) {
            return Err(io::Error::other("direct TLS needs the ALPN protocol postgresql"));
        }
        Ok(())
    }

    /// Reads from the socket once, and appends the records that are whole. False at the end of the stream.
    pub(super) async fn read(
        &mut self,
        reader: &mut OwnedReadHalf,
        input: &mut BytesMut,
    ) -> io::Result<bool> {
        // Unlike `try_read`, this knows after a short read that the socket is empty, which saves a system call.
        if self.has_peer_closed || reader.read_buf(&mut self.encrypted).await? == 0 {
            return Ok(false);
        }
        self.decrypt(input).map(|()| true)
    }

    fn decrypt(&mut self, input: &mut BytesMut) -> io::Result<()> {
        let mut rest = &self.encrypted[..];
        while !rest.is_empty() && !self.has_peer_closed {
            self.connection.read_tls(&mut rest)?;
            let state = self.connection.process_new_packets().map_err(io::Error::other)?;
            self.has_peer_closed = state.peer_has_closed();

            let mut plain = self.connection.reader();
            while let Ok(bytes @ [_, ..]) = plain.fill_buf() {
                input.extend_from_slice(bytes);
                let length = bytes.len();
                plain.consume(length);
            }
        }
        self.encrypted.clear();
        Ok(())
    }

    /// Sends the bytes behind `gone`, which counts those that are encrypted. If the future is dropped, the next call
    /// sends these first.
    pub(super) async fn write(&mut self, bytes: &[u8], gone: &mut usize) -> io::Result<()> {
        self.send().await?;
        while *gone < bytes.len() {
            match self.connection.writer().write(&bytes[*gone..])? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                more => *gone += more,
            }
            self.send().await?;
        }
        Ok(())
    }

    /// Tells the client that nothing more comes.
    pub(super) async fn close(&mut self) -> io::Result<()> {
        self.connection.send_close_notify();
        self.send().await
    }

    async fn send(&mut self) -> io::Result<()> {
        while self.connection.wants_write() {
            match self.connection.write_tls(&mut Socket(&self.writer)) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.writer.writable().await?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// The data of the channel binding `tls-server-end-point`.
    pub(super) fn end_point(&self) -> Option<&[u8]> {
        self.configs.description.end_point.as_deref()
    }

    /// The certificate that the client has shown. The handshake has verified it.
    pub(super) fn client(&self) -> Option<ClientCertificate> {
        let Description { common_name, subject, serial, issuer, .. } =
            Description::of(self.connection.peer_certificates()?.first()?)?;
        Some(ClientCertificate { common_name, subject, serial, issuer })
    }

    pub(super) fn info(&self) -> Arc<TlsInfo> {
        let version = if self.is_tls12() { "TLSv1.2" } else { "TLSv1.3" };
        let cipher = self.cipher();
        let bits = if cipher.contains("128") { 128 } else { 256 };
        Arc::new(TlsInfo { version, cipher, bits, client: self.client() })
    }

    /// The length of an alert on the wire: header, two bytes and tag, and what the version or the cipher adds.
    pub(super) fn alert_bytes(&self) -> usize {
        let added = match self.is_tls12() {
            true if self.cipher().contains("GCM") => 8,
            true => 0,
            false => 1,
        };
        5 + 2 + 16 + added
    }

    fn is_tls12(&self) -> bool {
        self.connection.protocol_version() == Some(ProtocolVersion::TLSv1_2)
    }

    fn cipher(&self) -> &'static str {
        self.connection.negotiated_cipher_suite().map_or("", |suite| openssl_name(suite.suite()))
    }
}

impl Drop for Tls {
    /// Sends the alert of a failure, or that of an orderly end, if the socket takes it at once.
    fn drop(&mut self) {
        self.connection.send_close_notify();
        let _ = self.connection.write_tls(&mut Socket(&self.writer));
    }
}

/// Writes without waiting.
struct Socket<'a>(&'a OwnedWriteHalf);

impl Write for Socket<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        match parts {
            // Most answers are one record, and `send` is cheaper than `writev`.
            [only] => self.0.try_write(only),
            _ => self.0.try_write_vectored(parts),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The name that PostgreSQL shows.
fn openssl_name(suite: CipherSuite) -> &'static str {
    match suite {
        CipherSuite::TLS13_AES_256_GCM_SHA384 => "TLS_AES_256_GCM_SHA384",
        CipherSuite::TLS13_AES_128_GCM_SHA256 => "TLS_AES_128_GCM_SHA256",
        CipherSuite::TLS13_CHACHA20_POLY1305_SHA256 => "TLS_CHACHA20_POLY1305_SHA256",
        CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 => "ECDHE-ECDSA-AES256-GCM-SHA384",
        CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 => "ECDHE-ECDSA-AES128-GCM-SHA256",
        CipherSuite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 => {
            "ECDHE-ECDSA-CHACHA20-POLY1305"
        }
        CipherSuite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 => "ECDHE-RSA-AES256-GCM-SHA384",
        CipherSuite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 => "ECDHE-RSA-AES128-GCM-SHA256",
        CipherSuite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256 => "ECDHE-RSA-CHACHA20-POLY1305",
        other => other.as_str().unwrap_or("unknown"),
    }
}
