//! Jobs: long work that survives the death of its node.
//!
//! A job is a row ([`Job`]). Every node's [`Runner`] looks at the rows, and takes a job that is meant for it or whose
//! node has died. Taking it gives the row a new epoch, and the worker a [`Claim`].
//!
//! **A worker commits only under its epoch.** Each checkpoint locks the row and compares, and the commit checks that the
//! row is unchanged. So a worker may pause between any two lines, while another one goes on from the last checkpoint.
//! What it does outside of such commits has to be harmless when it is repeated or comes late.

mod claim;
mod control;
mod error;
mod foreground;
mod job;
mod parts;
pub mod protection;
pub mod rows;
mod runner;

pub use claim::Claim;
pub use control::{Order, create, give, wait};
pub use error::{JobError, JobResult};
pub use foreground::Foreground;
pub use job::{FailedRuns, Job, JobState};
pub use runner::{Runner, Worker};

/// The kind of the jobs that build an index concurrently.
pub const INDEX_BUILD: &str = "index";
/// The kind of the job that starts the runs of `pg_cron`.
pub const CRON: &str = "cron";
/// The kind of the jobs that delete the expired rows of a table.
pub const ROW_EXPIRY: &str = "row expiry";
