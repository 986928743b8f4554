//! What a running plan calls back into: functions of the session and of users, their languages, triggers.

pub(crate) mod events;
mod function_env;
pub(crate) mod functions;
mod host;
pub(crate) mod language;
pub(crate) mod large_objects;
mod transaction_functions;
pub(crate) mod user_ordering;
