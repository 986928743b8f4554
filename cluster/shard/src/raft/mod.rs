//! Replication: the Raft groups of all ranges on a node, with their logs, snapshots and members.
//!
//! ```text
//!  callers ──propose──►┌────────┐   entries of all ready groups   ┌────────┐
//!  peers ──messages───►│  Raft  │──► one synced write ──► disk    │        │
//!  Applier ──events───►│  Loop  │──► messages (Outbox)            │ engine │
//!                      └───┬────┘                                 │        │
//!                          │ committed entries, in log order      │        │
//!                      ┌───▼────┐   effects and applied index     │        │
//!  callers ◄──answers──│Applier │──► one batch for all groups ───►│        │
//!                      └────────┘                                 └────────┘
//! ```
//!
//! [`RaftLoop`] and [`Applier`] do nothing by themselves: their owner calls `poll`. In the server
//! each has its own thread, and the loop's thread also polls the applier for short work
//! ([`Applier::has_only_short_work`]). In the simulator one thread owns both. Neither reads a clock,
//! draws a random number, or waits for anything but the disk.
//!
//! * Only the loop uses the Raft groups and their logs. Only the applier changes the data. They
//!   communicate through two queues.
//! * **The applied state is the authority.** The applier carries out splits and snapshots first, in
//!   one batch with the applied index. Then the loop creates the group again from the data on disk
//!   ([`start`]). A restart does exactly the same.
//! * **Apply is deterministic**: no clock, no randomness, no order of a hash map.
//! * A sync that fails ends the process: both `poll`s return an error and must not be called again.

mod admit;
mod append;
mod apply;
mod bootstrap;
mod config;
mod damage;
mod dispatch;
mod engine_log;
mod error;
mod events;
mod group;
mod groups;
mod handle;
mod inbox;
mod local;
mod mail;
mod members;
mod merge;
mod outbox;
mod peer;
mod raft_loop;
mod ready;
pub mod recover;
mod snapshot;
mod split;
mod start;
mod stats;
mod stored;
mod ticks;

pub use apply::Applier;
pub use config::RaftStoreConfig;
pub use error::RaftError;
pub use handle::RaftHandle;
pub use outbox::{Job, Outbox, RaftNotify};
pub use raft_loop::{Poll, RaftLoop};
pub use start::open;
pub use stats::{GroupView, RaftStats};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! {
            "range_command": crate::command::Command,
            "membership_command": group::committed::MembershipCommand,
            "replica_state": local::ReplicaState,
            "replica_tombstone": local::Tombstone,
            "snapshot_install": events::InstallSnapshot,
            "snapshot_tail": snapshot::pinned::SnapshotTail,
            "intent": storage::mvcc::Intent,
            "txn_record": storage::mvcc::TxnRecord,
            "store_identity": storage::Identity,
        }
    }
}
