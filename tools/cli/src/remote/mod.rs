//! A client of other servers, for subscriptions, foreign data and commands. `tokio-postgres` speaks neither the protocol of
//! replication nor all of libpq's modes of TLS.

mod address;
mod hosts;
mod link;
mod login;
mod socket;
mod tls;
mod verifier;

pub(crate) use address::Address;
pub use postgres_protocol::escape::{escape_identifier as identifier, escape_literal as literal};
pub use socket::set_user_timeout;

use base::BoxFuture;
use bytes::{Buf, Bytes, BytesMut};
use futures::FutureExt;
use postgres_protocol::message::frontend;
use replication::subscription::{Publishers, Rows};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use types::{SqlError, SqlResult, SqlState, sqlstate};

/// Space for one read from the socket.
const READ_BYTES: usize = 64 << 10;

/// The longest message that is read. No row of that size could be stored.
const MESSAGE_BYTES_MAX: usize = 256 << 20;

/// Values come in a form that every server reads back exactly, and names mean what they say.
pub const SETTINGS: [(&str, &str); 12] = [
    ("client_encoding", "UTF8"),
    ("standard_conforming_strings", "on"),
    ("DateStyle", "ISO"),
    ("IntervalStyle", "postgres"),
    ("extra_float_digits", "3"),
    ("lc_monetary", "C"),
    ("search_path", "pg_catalog"),
    ("row_security", "off"),
    ("statement_timeout", "0"),
    ("lock_timeout", "0"),
    ("idle_in_transaction_session_timeout", "0"),
    ("default_transaction_read_only", "off"),
];

/// The parameters by which values have to be read and compared.
const STYLES: [&str; 3] = ["DateStyle", "IntervalStyle", "server_encoding"];

trait Socket: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + Sync> Socket for T {}

/// A session on another server.
pub struct Connection {
    socket: Box<dyn Socket>,
    input: BytesMut,
    login: login::Login,
    /// Those of [`STYLES`] that the server has reported.
    parameters: BTreeMap<String, String>,
}

impl Connection {
    /// The rows of all statements in the text.
    pub async fn query(&mut self, sql: &str) -> SqlResult<Rows> {
        self.send(|out| frontend::query(sql, out)).await?;
        self.finish().await
    }

    /// The first value of a statement, and its notices and warnings.
    pub(crate) async fn value_and_notices(
        &mut self,
        sql: &str,
    ) -> SqlResult<(String, Vec<SqlError>)> {
        self.send(|out| frontend::query(sql, out)).await?;
        let mut notices = Vec::new();
        let rows = self.finish_with(|notice| notices.push(error(notice))).await?;
        Ok((rows.into_iter().flatten().flatten().next().unwrap_or_default(), notices))
    }

    /// The first column of each row.
    pub async fn column(&mut self, sql: &str) -> SqlResult<Vec<String>> {
        Ok(self.query(sql).await?.into_iter().filter_map(|row| row.into_iter().next()?).collect())
    }

    /// The first value; empty if there is none.
    pub async fn value(&mut self, sql: &str) -> SqlResult<String> {
        Ok(self.column(sql).await?.into_iter().next().unwrap_or_default())
    }

    /// Rows of so many columns; NULL is empty.
    pub async fn rows<const N: usize>(&mut self, sql: &str) -> SqlResult<Vec<[String; N]>> {
        let fit = |mut row: Vec<Option<String>>| {
            std::array::from_fn(|at| row.get_mut(at).and_then(Option::take).unwrap_or_default())
        };
        Ok(self.query(sql).await?.into_iter().map(fit).collect())
    }

    /// Begins COPY TO STDOUT or START_REPLICATION.
    pub async fn begin_copy(&mut self, sql: &str) -> SqlResult<()> {
        self.send(|out| frontend::query(sql, out)).await?;
        match self.message().await? {
            (b'H' | b'W', _) => Ok(()),
            (tag, _) => Err(unexpected(tag)),
        }
    }

    /// `None` at the end, which [`Connection::finish`] reads. The future may be dropped.
    pub async fn copy_data(&mut self) -> SqlResult<Option<Bytes>> {
        match self.message().await? {
            (b'd', data) => Ok(Some(data)),
            (b'c' | b'C', _) => Ok(None),
            (tag, _) => Err(unexpected(tag)),
        }
    }

    /// Appends the data of the next message, and of all that have arrived behind it. False at the end.
    pub async fn append_copy_data(&mut self, out: &mut Vec<u8>) -> SqlResult<bool> {
        let Some(first) = self.copy_data().await? else { return Ok(false) };
        out.extend_from_slice(&first);

        // Each row is a message, and a shared buffer for each would cost more than its bytes.
        let mut rest = &self.input[..];
        while let [b'd', a, b, c, d, body @ ..] = rest
            && let Some(length) = (u32::from_be_bytes([*a, *b, *c, *d]) as usize).checked_sub(4)
            && let Some((data, behind)) = body.split_at_checked(length)
        {
            out.extend_from_slice(data);
            rest = behind;
        }
        let taken = self.input.len() - rest.len();
        self.input.advance(taken);
        Ok(true)
    }

    pub async fn send_copy_data(&mut self, data: &[u8]) -> SqlResult<()> {
        self.send(|out| frontend::CopyData::new(data).map(|message| message.write(out))).await
    }

    /// Runs COPY FROM STDIN with the data of the COPY that `source` has begun. After an error both are of no more use.
    pub async fn copy_from(&mut self, sql: &str, source: &mut Connection) -> SqlResult<()> {
        self.send(|out| frontend::query(sql, out)).await?;
        match self.message().await? {
            (b'G', _) => {}
            (tag, _) => return Err(unexpected(tag)),
        }

        let mut piece = Vec::new();
        while source.append_copy_data(&mut piece).await? {
            if piece.len() >= READ_BYTES {
                for chunk in std::mem::take(&mut piece).chunks(2 * READ_BYTES) {
                    self.send_copy_data(chunk).await?;
                }

                // Notices must not pile up, and an error should not wait for the last row.
                self.message().now_or_never().transpose()?;
            }
        }
        source.finish().await?;
        self.send_copy_data(&piece).await?;
        self.send(|out| {
            frontend::copy_done(out);
            Ok(())
        })
        .await?;
        self.finish().await.map(drop)
    }

    /// Switches off the time limits that only newer servers have.
    pub async fn lift_timeouts(&mut self) -> SqlResult<()> {
        let limits = "name IN ('transaction_timeout', 'idle_session_timeout') AND setting <> '0'";
        self.query(&format!("SELECT set_config(name, '0', false) FROM pg_settings WHERE {limits}"))
            .await
            .map(drop)
    }

    /// Reads until the server is ready, also behind an error.
    pub async fn finish(&mut self) -> SqlResult<Rows> {
        self.finish_with(|_| {}).await
    }

    async fn finish_with(&mut self, mut notice: impl FnMut(&[u8])) -> SqlResult<Rows> {
        let mut outcome = Ok(Rows::new());
        loop {
            match (self.frame().await, &mut outcome) {
                (Err(lost), _) => return outcome.and(Err(lost)),
                (Ok((b'Z', _)), _) => return outcome,
                (Ok((b'D', body)), Ok(rows)) => {
                    rows.push(row(body).ok_or_else(|| unexpected(b'D'))?)
                }
                (Ok((b'E', body)), Ok(_)) => outcome = Err(error(&body)),
                (Ok((b'N', body)), _) => notice(&body),
                (Ok((b'K', key)), _) => self.login.key = key.to_vec(),
                _ => {}
            }
        }
    }

    /// True if a whole message has been received.
    pub fn has_message(&self) -> bool {
        self.length().is_some_and(|length| self.input.len() > length)
    }

    /// Without this PostgreSQL logs that the client was lost.
    pub async fn close(mut self) {
        let _ = self.socket.write_all(b"X\0\0\0\x04").await;
        let _ = self.socket.shutdown().await;
    }

    async fn send(&mut self, write: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> SqlResult<()> {
        let mut out = BytesMut::new();
        write(&mut out).map_err(lost)?;
        self.socket.write_all(&out).await.map_err(lost)?;
        self.socket.flush().await.map_err(lost)
    }

    /// The next message that is no remark.
    async fn message(&mut self) -> SqlResult<(u8, Bytes)> {
        loop {
            match self.frame().await? {
                (b'E', body) => return Err(error(&body)),
                (b'N' | b'S' | b'A', _) => {}
                other => return Ok(other),
            }
        }
    }

    async fn frame(&mut self) -> SqlResult<(u8, Bytes)> {
        loop {
            match self.length() {
                Some(length) if !(4..=MESSAGE_BYTES_MAX).contains(&length) => {
                    return Err(lost(format!("invalid message length {length}")));
                }
                Some(length) if self.input.len() > length => {
                    let frame = self.input.split_to(length + 1).freeze();
                    if frame[0] == b'S' {
                        self.note_parameter(frame.slice(5..));
                    }
                    return Ok((frame[0], frame.slice(5..)));
                }
                _ => self.input.reserve(READ_BYTES),
            }

            if self.socket.read_buf(&mut self.input).await.map_err(lost)? == 0 {
                return Err(lost("server closed the connection unexpectedly"));
            }
        }
    }

    fn note_parameter(&mut self, mut body: Bytes) {
        let name = link::string(&mut body).filter(|name| STYLES.contains(&name.as_str()));
        self.parameters.extend(name.zip(link::string(&mut body)));
    }

    fn length(&self) -> Option<usize> {
        Some(self.input.get(1..5)?.get_u32() as usize)
    }
}

fn row(body: Bytes) -> Option<Vec<Option<String>>> {
    let text = |value: Bytes| String::from_utf8_lossy(&value).into_owned();
    Some(link::row(body)?.into_iter().map(|value| value.map(text)).collect())
}

fn error(body: &[u8]) -> SqlError {
    let field = |tag: u8| {
        body.split(|byte| *byte == 0)
            .find_map(|field| field.strip_prefix(&[tag]))
            .map(String::from_utf8_lossy)
    };
    let code = field(b'C').and_then(|code| SqlState::from_code(&code));
    let mut error = SqlError::new(
        code.unwrap_or(sqlstate::CONNECTION_FAILURE),
        field(b'M').unwrap_or_default(),
    );
    (error.detail, error.hint) = (field(b'D').map(Into::into), field(b'H').map(Into::into));
    error
}

/// The error of a connection that is of no more use.
pub fn lost(reason: impl Display) -> SqlError {
    SqlError::new(sqlstate::CONNECTION_FAILURE, reason.to_string())
}

fn unexpected(tag: u8) -> SqlError {
    SqlError::new(
        sqlstate::PROTOCOL_VIOLATION,
        format!("unexpected message \"{}\" of the server", tag.escape_ascii()),
    )
}

/// Opens a replication connection. The name is for the publisher's views. With `needs_password`, a publisher that asks for
/// none is left at once.
#[inline(never)]
pub fn publisher<'a>(
    connection: &'a str,
    name: &'a str,
    needs_password: bool,
) -> BoxFuture<'a, SqlResult<Connection>> {
    Box::pin(async move {
        let parameters = [&SETTINGS[..], &[("replication", "database")]].concat();
        let opened = Address::parse(connection)?.open(&parameters, name, needs_password).await;
        opened
            .map_err(|error| lost(format!("could not connect to the publisher: {}", error.message)))
    })
}

/// How sessions reach publishers and foreign servers.
pub struct Network;

impl Publishers for Network {
    fn check(&self, connection: &str) -> SqlResult<()> {
        Address::parse(connection).map(drop)
    }

    fn run<'a>(&'a self, connection: &'a str, command: &'a str) -> BoxFuture<'a, SqlResult<Rows>> {
        Box::pin(async move {
            let mut publisher = publisher(connection, "sharddb", false).await?;
            let rows = publisher.query(command).await;
            publisher.close().await;
            rows
        })
    }
}
