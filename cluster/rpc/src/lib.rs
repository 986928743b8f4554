//! The internal protocol between processes: length-prefixed, versioned, checksummed frames over
//! TCP, many requests at once on one connection.
//!
//! ```text
//!   call_range ─► Channel ─► Session ─► Link ═══ TCP ═══ Link ─► server connection ─► Handler
//!                (reconnects) (pending   (frames,              (a task if it waits)
//!                              answers)   one writer at a time)
//! ```
//!
//! * **Frames** ([`frame`]): length, CRC-32, version, kind, request id, payload. A frame whose
//!   checksum is wrong ends its connection: nothing behind it can be trusted.
//! * **Handshake**: both sides name their versions, cluster and node. Another cluster is refused
//!   with a reason in words; a process without a cluster yet may use control requests only.
//! * **Who is let in** ([`Policy`]): with certificates, both sides show one before anything else.
//!   Without them, both belong to one user of one machine ([`Ends`]), or prove that they have the same
//!   [`Secret`]. A connection ends as soon as the policy would refuse it.
//! * **Separate connections** carry Raft traffic, the node's own requests, those of its sessions, and delegated
//!   statements. So a snapshot chunk never delays a read.
//! * **Outcome of a request without an answer**: if its bytes were not handed to the connection
//!   yet, it certainly had no effect (`maybe_sent: false`). Otherwise it may have had one
//!   (`maybe_sent: true`).
//! * **Cancellation**: a caller that stops waiting sends `Cancel`, and the server stops working on
//!   the request. When a connection ends, the server stops all of its requests.
//! * **Back-pressure**: requests in flight and bytes queued are bounded on both sides. A full
//!   queue refuses requests (`Unavailable`), and drops Raft messages, which Raft repeats. A server
//!   whose answers are not read stops reading.
//! * **Silence**: a connection on which nothing arrives, not even answers to pings, is closed.
//! * **Exit of a process**: the connection for Raft messages reconnects as soon as it is lost. If
//!   the address then refuses, the owner of the pool knows at once that the process has exited
//!   ([`Pool::on_refused`]).
//!
//! Sending usually needs no other task. The caller encodes its frame into the connection's buffer
//! and, if no other caller is writing, writes the buffer to the socket itself. Frames that others
//! add in the meantime leave with the next write. While other requests are in flight, the
//! tasks that are ready add their frames first.

mod client;
mod config;
mod credentials;
mod ends;
mod error;
pub mod frame;
mod handler;
pub mod handshake;
mod identity;
mod link;
mod policy;
mod secret;
mod server;

pub use client::{OnRefused, Peer, Pool};
pub use config::RpcConfig;
pub use credentials::Credentials;
pub use ends::{Ends, Origin};
pub use error::RpcError;
pub use handler::{Caller, Handler};
pub use identity::LocalIdentity;
pub use policy::{Evidence, Excused, Party, Policy, Terms, below_floor};
pub use secret::Secret;
pub use server::serve;
