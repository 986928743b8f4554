//! What a connection talks to: sessions with their transactions and settings, COPY and utility commands.
//!
//! A connection needs the names at the root, [`auth`] and [`monitor`]. The other public modules are for the crates `ddl` and
//! `system_views`, which this one calls through the traits in [`EngineEnv`].
//!
//! The folders form four tiers, and each imports its own tier and lower ones:
//!
//! ```text
//! 4  session  scheduler
//! 3  prepare  execute  portal  routine  utility  copy  logical
//! 2  state  transaction  resolve  locks  monitor  audit  access  depend  deparse  load  delegation  foreign
//! 1  common  auth  extensions
//! ```
//!
//! [`Session`] has the calls of a connection; `session/mod.rs` shows their order.

pub mod access;
mod audit;
pub mod auth;
pub mod common;
pub mod copy;
pub mod delegation;
pub mod deparse;
pub mod depend;
pub mod execute;
pub mod extensions;
pub mod foreign;
pub mod load;
pub mod locks;
pub mod logical;
pub mod monitor;
mod portal;
pub mod prepare;
pub mod resolve;
pub mod routine;
mod scheduler;
mod session;
pub mod state;
pub mod transaction;
pub mod utility;

pub use audit::LogLosses;
pub use common::api::{
    BindParams, ClientCertificate, ConnectParams, HbaRule, IdentMapping, Message,
    PortalDescription, StatementDescription, TlsInfo, TxnStatus,
};
pub use common::sink::{Backpressure, CopyFormat, CopyInput, Field, Format, RowSink};
pub use functions::Charset;
pub use logical::sender::Sender;
pub use scheduler::Launcher;
pub use session::function_call::Returned;
pub use session::gateway::DELEGATED_BYTES_MAX;
pub use session::shadow::Shadows;
pub use session::{Failed, Session};
pub use state::cancel::{
    CLIENT_CHECK_INTERVAL, CLIENT_GRACE_INTERVALS, CancelToken, Irreversible, transaction_timed_out,
};
pub use state::changed_rows::StaleTable;
pub use state::engine::{Engine, EngineEnv};
pub use state::guc::TcpSettings;
pub use state::listed_session::{Activity, SessionInfo, has_process_id};
pub use state::notify::Arrived;
