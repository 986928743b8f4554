//! Why old data cannot be read.

/// The reason, in one line for the operator.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The directories are not those of one cluster of format 1 that has stopped.
    #[error("{0}")]
    Unusable(String),
    /// Acknowledged writes may be in directories that were not given.
    #[error("{0}")]
    Incomplete(String),
    /// Stored bytes are not what format 1 wrote.
    #[error("the old data is damaged: {0}")]
    Damaged(String),
}

/// The result of reading old data.
pub type Result<T> = std::result::Result<T, Error>;

pub(crate) fn malformed(what: &str) -> Error {
    Error::Damaged(format!("malformed {what}"))
}
