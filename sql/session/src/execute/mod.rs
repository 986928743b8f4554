//! Runs plans and commands in a transaction: retries after conflicts, savepoints, the work of a commit.

pub mod attempt;
pub mod chain;
mod commit_duty;
pub(crate) mod constraint_statement;
pub(crate) mod domain_condition;
pub(crate) mod ending;
pub mod internal;
pub(crate) mod job;
pub(crate) mod key_queries;
pub mod lost_pins;
pub(crate) mod notices;
pub(crate) mod periods;
pub mod pins;
pub(crate) mod publish;
pub(crate) mod query;
pub(crate) mod read_ahead;
pub(crate) mod reading;
pub(crate) mod retry;
pub(crate) mod routing;
mod savepoints;
mod storage_checks;
pub(crate) mod two_phase;
mod undo;
pub mod violations;
