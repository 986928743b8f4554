//! Statements without a plan: [`Command`] is the way to all of them. Those that keep the database in order
//! are here: VACUUM, ANALYZE, LOCK.

mod analyze;
mod busy;
pub mod check;
mod command;
mod maintain;
pub mod set;
pub(crate) mod show;
mod standby_setting;
mod vacuum;

pub(crate) use command::{Code, Command, Language};
