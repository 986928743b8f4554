//! PostgreSQL connections. One task accepts clients, and each client has a task of its own. It
//! connects the socket with `wire`, which knows the protocol, and with a session of `sql`.
//!
//! ```text
//! socket ─read─► wire::Connection ─event─► dispatch ─► sql::Session
//!        ◄─write─ wire::Writer    ◄─rows── Client (RowSink)  ◄──┘
//! ```

mod auth;
mod charset;
mod client;
mod connection;
mod connection_slots;
mod console_login;
mod dispatch;
mod errors;
mod first_password;
mod hba;
mod keepalive;
mod listener;
mod oauth_bearer;
mod peer;
mod pool_check;
mod presence;
mod proxy_protocol;
mod refusal;
mod sink;
mod sso;
mod sso_login;
#[cfg(test)]
mod sso_tests;
mod throttle;
mod tls;
mod trust;
mod unix_socket;
mod value;

pub(crate) use console_login::{Admission, Caller, Proof};
pub(crate) use first_password::FirstPassword;
pub(crate) use hba::Hba;
pub(crate) use listener::{Listeners, PgServer, refuse_while_starting, serve};
pub(crate) use proxy_protocol::Balancer;
pub(crate) use sso::install_tls_provider;
pub(crate) use sso::{AuthorizationRequest, Grant};
pub(crate) use trust::{Auth, Openness, Trust};
pub(crate) use unix_socket::UnixSocket;
