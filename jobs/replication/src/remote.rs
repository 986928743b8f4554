//! Sessions on other servers, as `postgres_fdw` and `dblink` use them. The process brings the sockets.

use base::BoxFuture;
use bytes::Bytes;
use types::{SqlError, SqlResult, SqlType};

/// True for an option of libpq that names a file of the node.
pub fn names_file(option: &str, value: &str) -> bool {
    matches!(option, "sslcert" | "sslkey") || option == "sslrootcert" && value != "system"
}

/// Options of libpq. Of two with one name the later one counts.
pub type Options = Vec<(String, String)>;

/// The values of a row, as text.
pub type Row = Vec<Option<Bytes>>;

/// The way to other servers.
pub trait Servers: Send + Sync {
    /// The options in a connection string.
    fn parse(&self, connection: &str) -> SqlResult<Options>;

    /// False if libpq has no such option. Fails for a value that would have no effect here.
    fn has_option(&self, name: &str, value: &str) -> SqlResult<bool>;

    /// With `needs_password` it fails with 2F003, before a session begins, if the server has asked for none.
    fn connect<'a>(
        &'a self,
        options: &'a Options,
        needs_password: bool,
    ) -> BoxFuture<'a, SqlResult<Box<dyn Link>>>;
}

/// A session on another server. Dropping it ends that session.
pub trait Link: Send {
    /// True if the server has asked for the password.
    fn has_used_password(&self) -> bool;

    /// What the server has last reported of a parameter.
    fn parameter(&self, name: &str) -> Option<&str>;

    /// Sends a query as far as that needs no waiting, and answers whether all is sent. [`Link::next`] sends the rest.
    fn send(&mut self, sql: &str) -> SqlResult<bool>;

    /// The next reply. The future may be dropped. After an error the link is of no more use.
    fn next(&mut self) -> BoxFuture<'_, SqlResult<Reply>>;

    /// Asks the server to cancel the running query. No later query is sent before it has got that request.
    fn cancel(&mut self);
}

/// A message of the other server.
pub enum Reply {
    /// Rows of these types follow. A domain is reported as its base type.
    Columns(Vec<SqlType>),
    Row(Row),
    /// A statement has ended, with this command tag.
    Complete(String),
    Failure(SqlError),
    Notification {
        channel: String,
        process: i32,
        payload: String,
    },
    /// The query has ended: outside of a transaction (`I`), in one (`T`), or in a failed one (`E`).
    Ready(u8),
}
