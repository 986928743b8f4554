//! The sessions of `postgres_fdw` and `dblink`. Their callers poll the sockets, and so pay for the memory.

use super::{Address, Connection, Network, address, error, lost, unexpected};
use base::BoxFuture;
use bytes::{Buf, Bytes, BytesMut};
use futures::FutureExt;
use postgres_protocol::message::frontend;
use replication::remote::{Link, Options, Reply, Row, Servers};
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;
use tokio::task::{JoinHandle, unconstrained};
use types::{SqlError, SqlResult, SqlType};

/// How long a cancel request or a farewell may take.
const PATIENCE: Duration = Duration::from_secs(10);

impl Servers for Network {
    fn parse(&self, connection: &str) -> SqlResult<Options> {
        Ok(Address::parse(connection)?.into_options())
    }

    fn has_option(&self, name: &str, value: &str) -> SqlResult<bool> {
        if !address::is_option(name) {
            return Ok(false);
        }
        Address::of_options([(name.to_owned(), value.to_owned())]).map(|_| true)
    }

    fn connect<'a>(
        &'a self,
        options: &'a Options,
        needs_password: bool,
    ) -> BoxFuture<'a, SqlResult<Box<dyn Link>>> {
        Box::pin(async move {
            let address = Address::of_options(options.iter().cloned())?;
            let connection =
                address.open(&[("client_encoding", "UTF8")], "", needs_password).await?;

            Ok(Box::new(Session {
                connection: Some(connection),
                address,
                output: BytesMut::new(),
                is_flushed: true,
                is_copying: false,
                cancellation: None,
                runtime: Handle::current(),
            }) as Box<dyn Link>)
        })
    }
}

struct Session {
    /// Taken when it is dropped.
    connection: Option<Connection>,
    address: Address,
    /// What is still to be written.
    output: BytesMut,
    is_flushed: bool,
    is_copying: bool,
    cancellation: Option<JoinHandle<()>>,
    runtime: Handle,
}

impl Session {
    fn connection(&mut self) -> &mut Connection {
        self.connection.as_mut().expect("it is there until the drop")
    }

    /// The future may be dropped.
    async fn flush(&mut self) -> SqlResult<()> {
        if let Some(request) = &mut self.cancellation {
            _ = request.await;
            self.cancellation = None;
        }
        if let (false, Some(connection)) = (self.is_flushed, &mut self.connection) {
            connection.socket.write_all_buf(&mut self.output).await.map_err(lost)?;
            connection.socket.flush().await.map_err(lost)?;
            self.is_flushed = true;
        }
        Ok(())
    }

    async fn reply(&mut self) -> SqlResult<Reply> {
        loop {
            self.flush().await?;
            let (tag, mut body) = self.connection().frame().await?;
            let reply = match tag {
                b'T' => column_types(body).map(Reply::Columns),
                b'D' => row(body).map(Reply::Row),
                // Its SQLSTATE is about the other session, and would mislead the client about its own.
                b'E' if is_fatal(&body) => return Err(lost(&error(&body).message)),
                b'C' | b'E' if std::mem::take(&mut self.is_copying) => Some(Reply::Failure(
                    SqlError::not_supported("COPY with STDIN or STDOUT is not supported here"),
                )),
                b'C' => string(&mut body).map(Reply::Complete),
                b'I' => Some(Reply::Complete(String::new())),
                b'E' => Some(Reply::Failure(error(&body))),
                b'A' => notification(body),
                b'Z' => body.first().copied().map(Reply::Ready),

                b'G' | b'H' => {
                    if tag == b'G' {
                        frontend::copy_fail("no data", &mut self.output).map_err(lost)?;
                    }
                    (self.is_copying, self.is_flushed) = (true, false);
                    continue;
                }
                b'N' | b'S' | b'd' | b'c' => continue,
                _ => None,
            };
            return reply.ok_or_else(|| unexpected(tag));
        }
    }
}

impl Link for Session {
    fn has_used_password(&self) -> bool {
        self.connection.as_ref().is_some_and(|own| own.login.has_used_password)
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.connection.as_ref()?.parameters.get(name).map(String::as_str)
    }

    fn send(&mut self, sql: &str) -> SqlResult<bool> {
        frontend::query(sql, &mut self.output).map_err(lost)?;
        self.is_flushed = false;
        unconstrained(self.flush()).now_or_never().transpose().map(|sent| sent.is_some())
    }

    fn next(&mut self) -> BoxFuture<'_, SqlResult<Reply>> {
        Box::pin(self.reply())
    }

    fn cancel(&mut self) {
        if self.cancellation.as_ref().is_some_and(|request| !request.is_finished()) {
            return;
        }
        let (address, login) = (self.address.clone(), self.connection().login.clone());
        self.cancellation = Some(self.runtime.spawn(async move {
            let sent = tokio::time::timeout(PATIENCE, address.cancel(&login)).await;
            if let Err(error) = sent.unwrap_or_else(|_| Err(lost("timeout expired"))) {
                tracing::info!(error = error.message, "a remote query was not cancelled");
            }
        }));
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // Behind half a message the farewell would be taken for its rest.
        if let Some(connection) = self.connection.take().filter(|_| self.is_flushed) {
            self.runtime.spawn(async { tokio::time::timeout(PATIENCE, connection.close()).await });
        }
    }
}

pub(super) fn string(body: &mut Bytes) -> Option<String> {
    let end = body.iter().position(|byte| *byte == 0)?;
    Some(String::from_utf8_lossy(&body.split_to(end + 1)[..end]).into_owned())
}

pub(super) fn row(mut body: Bytes) -> Option<Row> {
    let columns = 0..body.try_get_u16().ok()?;
    let value = |_| match usize::try_from(body.try_get_i32().ok()?) {
        Ok(length) => (length <= body.len()).then(|| Some(body.split_to(length))),
        Err(_) => Some(None),
    };
    columns.map(value).collect()
}

/// Reads a RowDescription.
fn column_types(mut body: Bytes) -> Option<Vec<SqlType>> {
    let columns = 0..body.try_get_u16().ok()?;
    let column = |_| {
        // Behind the name come table, column, type, length, modifier and format.
        string(&mut body)?;
        let facts = (body.len() >= 18).then(|| body.split_to(18))?;
        Some(SqlType { oid: (&facts[6..]).get_u32(), typmod: (&facts[12..]).get_i32() })
    };
    columns.map(column).collect()
}

/// True for an error that ends the session.
fn is_fatal(error: &[u8]) -> bool {
    error.split(|byte| *byte == 0).any(|field| matches!(field, b"VFATAL" | b"VPANIC" | b"SFATAL"))
}

fn notification(mut body: Bytes) -> Option<Reply> {
    let process = body.try_get_i32().ok()?;
    Some(Reply::Notification { process, channel: string(&mut body)?, payload: string(&mut body)? })
}
