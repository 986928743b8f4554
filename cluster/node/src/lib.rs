//! One node of a cluster, as both the server and the simulator run it (`docs/design/replication.md#node-assembly`).
//!
//! ```text
//!   Node::assemble ─► coordinator, ranges, Raft, meta, SQL engine; from now on the host polls Raft and passes requests in
//!   Node::register ─► meta knows the node's addresses, and that it has restarted
//!   Node::start    ─► the cluster's version is known, the background loops run, the catalog is open
//! ```
//!
//! The crates below do not know each other. This one connects them. Sockets, threads and files are the [`Host`]'s.

// The futures of the SQL engine nest too deeply for the default.
#![recursion_limit = "256"]

mod assembly;
mod batcher;
mod broadcast;
mod colocation;
mod config;
pub mod control;
mod delay_watch;
mod delegation;
mod disk_watch;
mod distances;
mod gc;
mod heartbeat;
mod host;
mod index_builds;
mod joins;
mod links;
mod log_retention;
mod loops;
mod monitor;
mod plugs;
mod reach;
mod read_leases;
mod readiness;
pub mod recovery;
mod repair;
mod roster;
mod safe_stop;
mod sample_copies;
mod scrub;
mod service;
mod startup;
mod supervisor;
mod table_cache;
mod transport;

pub use assembly::{Node, NodeEnv};
pub use config::{Intervals, NodeConfig};
pub use host::{Host, ProcessorUse};
pub use readiness::Readiness;
pub use scrub::ScrubPace;
pub use supervisor::{PanicPolicy, Reporter, Supervisor};
