//! The socket of one client with its input and output buffers.

use super::keepalive::Keepalive;
use super::presence::Presence;
use super::tls::{self, Negotiation, Tls};
use crate::time_slices::beside_tasks;
use crate::tls::Certificates;
use base::memory::OutOfMemory;
use bytes::{Buf, BufMut};
use futures::FutureExt;
use socket2::SockRef;
use sql::{Charset, Field, Format, TcpSettings};
use std::io;
use std::net::{Shutdown, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use types::Settings;
use wire::{Connection, FrontendEvent, Limits, WireError, Writer};

/// When this much output has gathered, it is sent before more is produced.
const FLUSH_BYTES: usize = 64 << 10;
/// A larger output buffer is freed when it is empty.
const KEPT_BYTES_MAX: usize = 256 << 10;
/// Least buffer space for one read from the socket.
const READ_BYTES: usize = 8 << 10;
/// Most bytes that one read takes from the socket. Copying more would keep other tasks waiting.
const READ_BYTES_MAX: usize = 256 << 10;

/// Decoding or parsing a message of this size or more takes long.
pub(super) const LONG_MESSAGE_BYTES: usize = 64 << 10;

/// Time for a client to read the last error and to stop sending.
const GOODBYE: Duration = Duration::from_secs(10);

/// The columns and formats of the rows that are being sent.
pub(super) struct Shape {
    pub(super) fields: Arc<[Field]>,
    pub(super) formats: Vec<Format>,
    pub(super) settings: Settings,
}

/// The connection to a client: its socket, and the buffers of both directions.
pub(super) struct Client {
    reader: OwnedReadHalf,
    /// Shared with [`Presence`].
    writer: Arc<OwnedWriteHalf>,
    tls: Option<Box<Tls>>,
    /// The client's address, if a load balancer has named it.
    pub(super) forwarded_for: Option<SocketAddr>,
    pub(super) keepalive: Keepalive,
    pub(super) input: Connection,
    pub(super) out: Writer,
    /// Bytes sent since the connection began, without those that are still in `out`. `RowSink::mark` counts
    /// from there.
    pub(super) sent: usize,
    /// How many bytes of `out` have been written to the socket, or encrypted for it.
    gone: usize,
    /// Goes before `out`, with the number of its bytes that have gone.
    ahead: (Vec<u8>, usize),
    /// The mark behind the last CommandComplete.
    pub(super) completed: usize,
    pub(super) shape: Option<Shape>,
    /// Room for what a Bind message says.
    pub(super) bind: sql::BindParams,
    /// The client's character set, if it is not UTF-8.
    pub(super) charset: Option<Charset>,
    pub(super) text: String,
    pub(super) binary: Vec<u8>,
    /// SQLSTATE of the last statement's error, until it has been counted.
    pub(super) failure: Option<&'static str>,
    /// An error has told it that its session ends.
    pub(super) has_fatal_error: bool,
    /// A Parse or Bind has come since the last Sync.
    pub(super) is_in_pipeline: bool,
    /// Time that counts for the next Execute, which has run on another node before its turn.
    pub(super) delegated_for: Duration,
}

impl Client {
    pub(super) fn new(stream: TcpStream) -> Client {
        let keepalive = Keepalive::enable(&stream);
        let (reader, writer) = stream.into_split();

        Client {
            reader,
            writer: Arc::new(writer),
            tls: None,
            forwarded_for: None,
            keepalive,
            input: Connection::new(Limits::default()),
            out: Writer::new(),
            sent: 0,
            gone: 0,
            ahead: Default::default(),
            completed: 0,
            shape: None,
            bind: Default::default(),
            charset: None,
            text: String::new(),
            binary: Vec::new(),
            failure: None,
            has_fatal_error: false,
            is_in_pipeline: false,
            delegated_for: Duration::ZERO,
        }
    }

    /// For what comes before PostgreSQL's protocol.
    pub(super) fn socket(&mut self) -> &mut OwnedReadHalf {
        &mut self.reader
    }

    /// Carries out the handshake. What has arrived so far is its beginning, and never a message.
    pub(super) async fn encrypt(
        &mut self,
        certificates: &Certificates,
        negotiation: Negotiation,
    ) -> io::Result<()> {
        let tls = self.tls.insert(Box::new(Tls::new(certificates, self.writer.clone())?));
        let arrived = self.input.input_mut().split();
        tls.handshake(&arrived, &mut self.reader, self.input.input_mut(), negotiation).await
    }

    /// `None` for a connection in clear.
    pub(super) fn tls(&self) -> Option<&Tls> {
        self.tls.as_deref()
    }

    /// The addresses of the connection: the client's, and the server's. `None` once it is lost, and
    /// for a Unix-domain socket.
    pub(super) fn ends(&self) -> Option<[SocketAddr; 2]> {
        Some([
            self.forwarded_for.or_else(|| self.reader.peer_addr().ok())?,
            self.reader.local_addr().ok()?,
        ])
    }

    /// Gives the socket the options of its session.
    pub(super) fn set_tcp_options(&mut self, asked: TcpSettings) {
        self.keepalive.follow(self.reader.as_ref(), asked);
    }

    /// A handle that checks the socket while the connection uses it.
    pub(super) fn presence(&self) -> Presence {
        let close_notify_bytes = self.tls().map(Tls::alert_bytes);
        Presence { writer: Arc::clone(&self.writer), close_notify_bytes }
    }

    /// Reads from the socket once. Returns false at the end of the stream.
    pub(super) async fn read(&mut self) -> io::Result<bool> {
        // Reserve space for the whole message: a buffer that grows step by step is copied each time, and
        // copying hundreds of megabytes would keep other tasks waiting. Unused space takes no memory.
        let missing = self.input.message_bytes().unwrap_or(0).saturating_sub(self.input.buffered());
        let buffer = self.input.input_mut();
        if buffer.capacity() - buffer.len() < missing {
            types::memory::need(missing).map_err(io::Error::other)?;
        }

        if let Some(tls) = &mut self.tls {
            // Records are decrypted whole, so the last one may bring more than the message.
            if missing > READ_BYTES {
                buffer.reserve(missing + tls::DECRYPTED_BYTES_MAX);
            }
            return tls.read(&mut self.reader, buffer).await;
        }
        buffer.reserve(missing.max(READ_BYTES));
        Ok(self.reader.read_buf(&mut buffer.limit(READ_BYTES_MAX)).await? > 0)
    }

    /// The next message, as [`Connection::next_event`] gives it. Decoding a long text checks
    /// it in one go, so other tasks need this thread meanwhile.
    pub(super) fn next_event(&mut self) -> Result<Option<FrontendEvent>, WireError> {
        let arrived = self.input.buffered();
        let is_long = arrived >= LONG_MESSAGE_BYTES && {
            let bytes = self.input.message_bytes().unwrap_or(0);
            (LONG_MESSAGE_BYTES..=arrived).contains(&bytes)
        };
        if is_long { beside_tasks(|| self.input.next_event()) } else { self.input.next_event() }
    }

    /// True if the client's next message has arrived and is a Sync.
    pub(super) fn sync_follows(&mut self) -> bool {
        const SYNC: &[u8] = b"S\0\0\0\x04";
        self.input.input_mut().starts_with(SYNC)
    }

    /// Sends all output. The future may be dropped halfway, when a statement is cancelled while its client
    /// does not read: the next call continues after the last byte that was written.
    pub(super) async fn flush(&mut self) -> io::Result<()> {
        self.flush_ahead().await?;
        write(self.tls.as_deref_mut(), &self.writer, self.out.bytes(), &mut self.gone).await?;

        self.sent += std::mem::take(&mut self.gone);
        if self.out.buffer_mut().capacity() > KEPT_BYTES_MAX {
            self.out.release();
        } else {
            self.out.clear();
        }
        Ok(())
    }

    async fn flush_ahead(&mut self) -> io::Result<()> {
        if !self.ahead.0.is_empty() {
            write(self.tls.as_deref_mut(), &self.writer, &self.ahead.0, &mut self.ahead.1).await?;
            self.ahead = Default::default();
        }
        Ok(())
    }

    /// Sends messages behind the results of earlier statements, but before the output of the running one. It does not
    /// wait: false if the client has not taken what was sent before.
    pub(super) fn send_ahead(&mut self, put: impl FnOnce(&mut Writer)) -> bool {
        if self.gone > 0 || !matches!(self.flush_ahead().now_or_never(), Some(Ok(()))) {
            return false;
        }
        let (earlier, own) =
            (self.completed.saturating_sub(self.sent).min(self.out.len()), self.out.len());
        put(&mut self.out);

        let buffer = self.out.buffer_mut();
        self.ahead.0 = [&buffer[..earlier], &buffer[own..]].concat();
        buffer.truncate(own);
        buffer.advance(earlier);
        self.sent += earlier;
        let _ = self.flush_ahead().now_or_never();
        true
    }

    /// Drops what is not sent yet, for a connection that ends.
    pub(super) fn abandon_output(&mut self) {
        self.out.truncate(self.gone);
    }

    /// Removes the output after a mark. Returns false if a part of it has been sent.
    pub(super) fn take_back(&mut self, mark: usize) -> bool {
        let is_unsent = self.can_take_back(mark);
        if is_unsent {
            self.out.truncate(mark - self.sent);
        }
        is_unsent
    }

    /// The client has received the bytes before `gone`, so they must stay.
    pub(super) fn can_take_back(&self, mark: usize) -> bool {
        mark >= self.sent + self.gone
    }

    /// Sends all output and closes the connection so that the client can read it. Closing a socket with
    /// unread input resets the connection: a client that is still sending a long message would lose the
    /// error that explains the end.
    pub(super) async fn say_goodbye(&mut self) -> io::Result<()> {
        self.flush().await?;
        if let Some(tls) = &mut self.tls {
            tls.close().await?;
        }
        SockRef::from(self.reader.as_ref()).shutdown(Shutdown::Write)?;
        let mut unread = vec![0; FLUSH_BYTES];
        let hearing_out = async {
            while self.reader.read(&mut unread).await? > 0 {}
            io::Result::Ok(())
        };
        // A client that keeps sending for longer does not read the error anyway.
        tokio::time::timeout(GOODBYE, hearing_out).await.unwrap_or(Ok(()))
    }

    /// Ends the connection of a session that had no memory for a message, or held too much while it was idle.
    pub(super) async fn end_out_of_memory(&mut self, refusal: OutOfMemory) -> io::Result<()> {
        self.input.close();

        // A client that does not read its rows would not read the error either.
        if self.out.len() > KEPT_BYTES_MAX {
            return Ok(());
        }
        self.out.error(&super::errors::fatal(&refusal.into()));
        tokio::time::timeout(GOODBYE, self.say_goodbye()).await.unwrap_or(Ok(()))
    }

    pub(super) fn is_output_large(&self) -> bool {
        self.out.len() >= FLUSH_BYTES
    }
}

/// Writes what has not `gone` of some bytes.
async fn write(
    tls: Option<&mut Tls>,
    writer: &OwnedWriteHalf,
    bytes: &[u8],
    gone: &mut usize,
) -> io::Result<()> {
    if let Some(tls) = tls {
        tls.write(bytes, gone).await?;
    }

    while *gone < bytes.len() {
        match writer.try_write(&bytes[*gone..]) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(more) => *gone += more,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => writer.writable().await?,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
