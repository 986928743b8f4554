//! Ranges: the replicated key space of one node.
//!
//! ```text
//!   request ─► Store ─► eval: one file for each command
//!                        │ latches and timestamp cache (sequencer), row locks (locks),
//!                        │ intents of other transactions (conflict)
//!                        ▼
//!             command::proposal ─► raft: log, replication, snapshots, members ─► storage
//! ```
//!
//! Start with [`Store`], which states the rules that hold for every request, then read one command,
//! for example `eval/commit_1pc.rs`. The module [`raft`] explains what happens to a command after
//! it was proposed. [`replication`] is the border between the two halves.

mod admission;
mod call;
mod collector;
pub mod command;
mod conflict;
mod cut;
mod disks;
mod env;
mod eval;
mod locks;
pub mod raft;
mod read_lease;
mod replica;
pub mod replication;
pub mod sequencer;
mod store;
mod survey;

pub use disks::Disks;
pub use env::{Coordinator, Lookup, Oracle, Route, StoreConfig, StoreEnv, WaitReporter};
pub use locks::counts::LockWaits;
pub use replica::garbage::GcThresholds;
pub use store::Store;
pub use survey::{Findings, Survey};
