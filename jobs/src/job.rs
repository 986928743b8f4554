//! The row of a job.

use crate::{JobError, JobResult};
use base::{NodeId, Timestamp};
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::{Wire, wire_enum};
use types::{SqlState, sqlstate};

/// A job, or a part of one that some node works on.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Job {
    pub id: u64,
    /// 0 for the job itself.
    pub part: u32,
    /// The name of its [`crate::Worker`].
    pub kind: String,
    /// For people. It holds no secret.
    pub description: String,
    pub state: JobState,
    /// Who runs it, or is meant to.
    pub node: NodeId,
    /// A new draw whenever a node takes it, and whenever it is told something.
    pub epoch: Timestamp,
    /// What is to be done. It may hold secrets, and is removed at the end.
    pub argument: Bytes,
    /// Where to go on.
    pub checkpoint: Bytes,
    /// Progress, in bytes.
    pub done: u64,
    pub total: u64,
    /// The time up to which it has its data. All times are microseconds since 1970, and 0 if there is none.
    pub as_of: u64,
    pub created: u64,
    pub finished: u64,
    /// SQLSTATE and message of the error that has ended it, or that it tries to get over.
    pub error: Option<(String, String)>,
    /// A backup can restore each moment from this time to `as_of`. Since cluster version 7, like `due`.
    pub restorable_from: u64,
    /// When the next run of a schedule is due. It stays in the past until that run has succeeded.
    pub due: u64,
    /// Of the scheduler of `pg_cron`, by id. Since cluster version 9.
    pub failed_runs: Vec<FailedRuns>,
    pub unknown: UnknownFields,
}
record!(Job {
    1: id,
    2: part,
    3: kind,
    4: description,
    5: state,
    6: node,
    7: epoch,
    8: argument,
    9: checkpoint,
    10: done,
    11: total,
    12: as_of,
    13: created,
    14: finished,
    15: error,
    16: restorable_from,
    17: due,
    18: failed_runs,
});

/// The failures of an active row of `cron.job`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FailedRuns {
    pub id: i64,
    /// When its last failed run has ended.
    pub time: u64,
    /// The runs that have failed since one succeeded.
    pub count: u64,
    pub unknown: UnknownFields,
}
record!(FailedRuns { 1: id, 2: time, 3: count });

/// Where a job stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum JobState {
    #[default]
    Running,
    Paused,
    /// It has failed or was cancelled, and takes back what it has done.
    Reverting,
    Succeeded,
    Failed,
    Cancelled,
}
wire_enum!(JobState { Running = 1, Paused = 2, Reverting = 3, Succeeded = 4, Failed = 5, Cancelled = 6 });

impl JobState {
    /// As `sharddb.jobs` shows it.
    pub fn name(self) -> &'static str {
        match self {
            JobState::Running => "running",
            JobState::Paused => "paused",
            JobState::Reverting => "reverting",
            JobState::Succeeded => "succeeded",
            JobState::Failed => "failed",
            JobState::Cancelled => "cancelled",
        }
    }

    /// True if nothing follows.
    pub fn is_final(self) -> bool {
        matches!(self, JobState::Succeeded | JobState::Failed | JobState::Cancelled)
    }
}

impl Job {
    /// Its checkpoint; the default before the first.
    pub fn checkpoint<T: Wire + Default>(&self) -> JobResult<T> {
        Ok(if self.checkpoint.is_empty() { T::default() } else { get_field(&self.checkpoint)? })
    }

    /// Why it has not succeeded.
    pub fn failure(&self) -> JobError {
        match &self.error {
            Some((code, message)) => JobError::new(
                SqlState::from_code(code).unwrap_or(sqlstate::INTERNAL_ERROR),
                message,
            ),
            None => {
                JobError::new(sqlstate::QUERY_CANCELED, format!("job {} was cancelled", self.id))
            }
        }
    }

    /// Notes an error.
    pub fn note(&mut self, error: &JobError) {
        self.error = Some((error.code().0.to_owned(), error.to_string()));
    }
}
