//! What ends the run of a job.

use base::KvError;
use base::codec::CodecError;
use catalog::{CatalogError, Malformed};
use std::fmt;
use types::{SqlError, SqlState, sqlstate};

/// Result of a job's work.
pub type JobResult<T> = Result<T, JobError>;

/// An error of a job.
#[derive(Clone, Debug)]
pub enum JobError {
    /// The job was paused, cancelled or taken over.
    Lost,
    Kv(KvError),
    Sql(SqlError),
}

impl JobError {
    /// An error for the user.
    pub fn new(code: SqlState, message: impl Into<String>) -> JobError {
        JobError::Sql(SqlError::new(code, message))
    }

    /// True if the job should go on from its checkpoint.
    pub fn is_transient(&self) -> bool {
        match self {
            JobError::Lost => true,
            JobError::Kv(error) => !matches!(
                error,
                KvError::Fatal(_)
                    | KvError::Sql { .. }
                    | KvError::TooLarge { .. }
                    | KvError::SnapshotTooOld { .. }
            ),
            // Connections, conflicts between transactions, and interventions.
            JobError::Sql(error) => {
                ["08", "40", "57"].iter().any(|class| error.code.0.starts_with(class))
            }
        }
    }

    /// True if history is gone that the job has needed.
    pub fn is_too_old(&self) -> bool {
        match self {
            JobError::Sql(error) => error.code == sqlstate::SNAPSHOT_TOO_OLD,
            other => matches!(other, JobError::Kv(KvError::SnapshotTooOld { .. })),
        }
    }

    /// Its SQLSTATE.
    pub fn code(&self) -> SqlState {
        match self {
            JobError::Sql(error) => error.code,
            _ if self.is_too_old() => sqlstate::SNAPSHOT_TOO_OLD,
            _ => sqlstate::INTERNAL_ERROR,
        }
    }
}

impl fmt::Display for JobError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            JobError::Lost => f.write_str("the job was stopped or taken over"),
            JobError::Kv(error) => error.fmt(f),
            JobError::Sql(error) => f.write_str(&error.message),
        }
    }
}

impl From<KvError> for JobError {
    fn from(error: KvError) -> JobError {
        JobError::Kv(error)
    }
}

impl From<SqlError> for JobError {
    fn from(error: SqlError) -> JobError {
        JobError::Sql(error)
    }
}

impl From<Malformed> for JobError {
    fn from(error: Malformed) -> JobError {
        JobError::new(sqlstate::DATA_CORRUPTED, error.to_string())
    }
}

impl From<CodecError> for JobError {
    fn from(error: CodecError) -> JobError {
        JobError::new(sqlstate::DATA_CORRUPTED, error.to_string())
    }
}

impl From<CatalogError> for JobError {
    fn from(error: CatalogError) -> JobError {
        match error {
            CatalogError::Kv(error) => error.into(),
            CatalogError::Malformed(error) => error.into(),
            CatalogError::NameTaken(_) => {
                JobError::new(sqlstate::DUPLICATE_OBJECT, error.to_string())
            }
        }
    }
}
