//! What a running plan calls back into: functions of the session and of users, their languages, triggers.

mod as_of;
pub mod events;
mod function_env;
pub mod functions;
mod host;
pub mod language;
mod large_object_comments;
pub mod large_objects;
mod row_functions;
mod statistics;
mod transaction_functions;
pub(crate) mod undo;
pub(crate) mod user_ordering;
