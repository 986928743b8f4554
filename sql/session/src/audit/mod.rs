//! The audit log, with pgaudit's settings and lines (`docs/design/queries.md#audit-log`).
//!
//! A plan is logged when it starts, and a command when it has succeeded. Each makes one [`Entry`], which the session's
//! [`Trail`] numbers and writes. No function here is called for a query of a session that audits nothing.

mod command;
mod entry;
mod losses;
mod query;
mod redaction;
mod trail;

pub(crate) use command::{DdlObject, admit_command, log_command, needs_ddl_objects};
pub(crate) use entry::Entry;
pub use losses::LogLosses;
pub(crate) use losses::require_log;
pub(crate) use query::{
    Origin, log_copy_from, log_functions, log_referential_action, log_table_access, query_entry,
};
pub(crate) use redaction::redact;
pub(crate) use trail::{Scope, Trail, TrailMark, log_setting};
