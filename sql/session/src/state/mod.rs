//! What outlives a statement: the engine of the process, and the state and parameters of each session.

pub(crate) mod acting_owner;
pub(crate) mod cancel;
pub(crate) mod changed_rows;
pub mod ddl_runner;
pub(crate) mod domain_checks;
pub(crate) mod engine;
pub mod errors;
pub mod guc;
pub mod identity;
pub mod inputs;
pub mod listed_cursors;
pub mod listed_session;
pub(crate) mod notify;
pub(crate) mod offload;
mod oid_pool;
pub(crate) mod past;
pub(crate) mod prefetch;
pub(crate) mod random;
pub(crate) mod reload;
pub(crate) mod restricted;
pub mod running_script;
pub mod session_state;
pub mod system_views;
pub(crate) mod unattended;
