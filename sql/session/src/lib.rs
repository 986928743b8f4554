//! What a connection talks to: sessions with their transactions and settings, DDL, COPY, utility
//! commands, and the relations of `pg_catalog` and `information_schema`.
//!
//! The folders form four tiers, and each imports its own tier and lower ones:
//!
//! ```text
//! 4  session
//! 3  prepare  execute  portal  routine  utility  ddl  copy  logical  system_views
//! 2  state  transaction  resolve  locks  monitor  access  depend
//! 1  common  auth
//! ```
//!
//! [`Session`] has the calls of a connection; `session/mod.rs` shows their order.

mod access;
pub mod auth;
mod common;
mod copy;
mod ddl;
mod depend;
mod execute;
mod locks;
mod logical;
pub mod monitor;
mod portal;
mod prepare;
mod resolve;
mod routine;
mod session;
mod state;
mod system_views;
mod transaction;
mod utility;

pub use common::api::{
    BindParams, ClientCertificate, ConnectParams, HbaRule, PortalDescription, StatementDescription,
    TlsInfo, TxnStatus,
};
pub use common::sink::{Backpressure, CopyFormat, CopyInput, Field, Format, RowSink};
pub use functions::Charset;
pub use logical::sender::Sender;
pub use session::Session;
pub use session::function_call::Returned;
pub use state::cancel::{CLIENT_CHECK_INTERVAL, CLIENT_GRACE_INTERVALS, CancelToken};
pub use state::changed_rows::StaleTable;
pub use state::engine::{Engine, EngineEnv};
pub use state::guc::TcpSettings;
pub use state::listed_session::{Activity, SessionInfo, has_process_id};
pub use state::notify::Arrived;
pub use state::session_state::CopyCheckpoint;
