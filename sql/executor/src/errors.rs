//! How a run fails.

use base::KvError;
use types::{Datum, Settings, SqlError};

/// Result of a step of a run.
pub type ExecResult<T> = Result<T, ExecError>;

/// How a run fails.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ExecError {
    /// The client's error.
    #[error("{0}")]
    Sql(#[from] SqlError),
    /// A row that the statement found has changed since its snapshot, in a way that only running
    /// the statement again can answer.
    #[error("statement must be run again at a fresh snapshot")]
    Restart,
    /// The store's error.
    #[error("{0}")]
    Kv(#[from] KvError),
}

impl From<base::codec::CodecError> for ExecError {
    fn from(error: base::codec::CodecError) -> Self {
        ExecError::Sql(error.into())
    }
}

/// A value as details of errors show it.
pub fn shown(value: &Datum, ty: types::SqlType, settings: &Settings) -> String {
    match value {
        Datum::Null => "null".to_owned(),
        value => types::text::to_string(value, ty, settings),
    }
}

/// An operator met a plan node of another kind: a bug of the planner.
pub fn wrong_node() -> ExecError {
    ExecError::Sql(SqlError::internal("operator and plan do not match"))
}
