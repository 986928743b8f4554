//! Arguments and answers of the session's methods.

use super::sink::{Field, Format};
use bytes::Bytes;
use bytestring::ByteString;
use std::net::SocketAddr;
use std::sync::Arc;
use types::Oid;

/// What a StartupMessage says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectParams {
    /// Role, already authenticated.
    pub user: String,
    /// SYSTEM_USER: the method and the identity of its authentication, unless it was trusted.
    pub system_user: Option<String>,
    /// Database; empty means the user's name.
    pub database: String,
    /// Other parameters (`application_name`, `client_encoding`, `options`, …), in order.
    pub options: Vec<(String, String)>,
    /// With it and the process id, a client cancels a statement.
    pub secret: Option<i32>,
    /// Its statements stay out of `pg_stat_statements`.
    pub is_untracked: bool,
    /// The ends of the connection: the client's, and the server's.
    pub connection: Option<[SocketAddr; 2]>,
    /// `None` for a connection in clear.
    pub tls: Option<Arc<TlsInfo>>,
}

impl ConnectParams {
    /// True for a connection of logical replication.
    pub fn is_replication(&self) -> bool {
        self.options.iter().any(|(name, value)| name == "replication" && value == "database")
    }
}

/// How a connection is encrypted, in the words of `pg_stat_ssl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsInfo {
    pub version: &'static str,
    pub cipher: &'static str,
    pub bits: u16,
    pub client: Option<ClientCertificate>,
}

/// The verified certificate of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientCertificate {
    pub common_name: Option<String>,
    pub subject: String,
    /// In decimal.
    pub serial: String,
    pub issuer: String,
}

/// A row of `pg_hba_file_rules`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HbaRule {
    /// Its place among all rules, from 1.
    pub number: usize,
    /// `None` for a rule that comes from no file.
    pub file: Option<String>,
    pub line: Option<usize>,
    pub kind: &'static str,
    pub databases: Vec<String>,
    pub users: Vec<String>,
    /// `None` for a `local` rule.
    pub address: Option<String>,
    pub netmask: Option<String>,
    pub method: &'static str,
    pub options: Vec<String>,
}

/// A row of `pg_ident_file_mappings`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IdentMapping {
    /// Its place among all mappings, from 1.
    pub number: usize,
    pub file: String,
    pub line: usize,
    pub map: String,
    pub identity: String,
    pub role: String,
}

/// What a Bind message says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BindParams {
    /// Formats of the parameters: none, one for all, or one each.
    pub param_formats: Vec<Format>,
    /// Values as sent; `None` is NULL.
    pub params: Vec<Option<Bytes>>,
    /// Formats of the result columns: none, one for all, or one each.
    pub result_formats: Vec<Format>,
}

impl BindParams {
    pub(crate) fn param_format(&self, index: usize) -> Format {
        // A single format holds for all parameters.
        match self.param_formats.as_slice() {
            [one] => *one,
            each => each.get(index).copied().unwrap_or_default(),
        }
    }
}

/// A message of the extended protocol that has arrived, and has not been handled yet.
#[derive(Clone, Debug)]
pub enum Message {
    Parse { name: String, sql: ByteString, types: Vec<Oid> },
    Bind { portal: String, statement: String, params: BindParams },
    DescribeStatement(String),
    DescribePortal(String),
    Execute { portal: String, max_rows: u64 },
    CloseStatement(String),
    ClosePortal(String),
}

/// What Describe of a statement answers.
#[derive(Clone, Debug, PartialEq)]
pub struct StatementDescription {
    /// ParameterDescription.
    pub params: Arc<[Oid]>,
    /// RowDescription (all columns in text format), `None` for NoData.
    pub fields: Option<Arc<[Field]>>,
}

/// What Describe of a portal answers: RowDescription with these formats, or NoData.
#[derive(Clone, Debug, PartialEq)]
pub struct PortalDescription {
    /// `None` for NoData.
    pub fields: Option<Arc<[Field]>>,
    /// As given to Bind.
    pub formats: Arc<[Format]>,
}

/// The status byte of ReadyForQuery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TxnStatus {
    Idle,
    InTransaction,
    Failed,
}

impl TxnStatus {
    /// `I`, `T` or `E`.
    pub fn byte(self) -> u8 {
        match self {
            TxnStatus::Idle => b'I',
            TxnStatus::InTransaction => b'T',
            TxnStatus::Failed => b'E',
        }
    }
}
