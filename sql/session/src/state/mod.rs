//! What outlives a statement: the engine of the process, and the state and parameters of each session.

pub(crate) mod acting_owner;
pub(crate) mod cancel;
pub(crate) mod changed_rows;
pub(crate) mod engine;
pub(crate) mod errors;
pub(crate) mod guc;
pub(crate) mod identity;
pub(crate) mod listed_cursors;
pub(crate) mod listed_session;
pub(crate) mod notify;
pub(crate) mod offload;
pub(crate) mod past;
pub(crate) mod session_state;
