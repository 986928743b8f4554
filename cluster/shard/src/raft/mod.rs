//! Replication: the Raft groups of all ranges on a node, with their logs, snapshots and members.
//!
//! ```text
//!  callers ──propose──►┌────────┐   entries of all ready groups   ┌────────┐
//!  peers ──messages───►│  Raft  │──► one write ──► Syncer ──► disk│        │
//!  Applier ──events───►│  Loop  │──► messages (Outbox)            │ engine │
//!                      └───┬────┘                                 │        │
//!                          │ committed entries, in log order      │        │
//!                      ┌───▼────┐   effects and applied index     │        │
//!  callers ◄──answers──│Applier │──► one batch for all groups ───►│        │
//!                      └────────┘                                 └────────┘
//! ```
//!
//! Each partition of the ranges has a [`RaftLoop`] and a [`SharedApplier`], and all share the [`Syncer`]
//! (`docs/design/replication.md#raft-pipeline`). They do nothing by themselves: the server polls them from
//! threads, the simulator from tasks. None reads a clock, draws a random number, or waits for anything but the disk and
//! other appliers.
//!
//! * Only the loop uses the Raft groups and their logs. Only the applier changes the data. They
//!   communicate through two queues.
//! * **The applied state is the authority.** The applier carries out splits and snapshots first, in
//!   one batch with the applied index. Then the loop creates the group again from the data on disk
//!   ([`start`]). A restart does exactly the same.
//! * **Apply is deterministic**: no clock, no randomness, no order of a hash map.
//! * A sync that fails ends the process: after an error nothing may be polled again.

mod admit;
mod append;
mod apply;
mod apply_lag;
mod bootstrap;
mod config;
mod damage;
mod deferral;
mod directory;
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
pub mod repair;
mod safe_points;
mod snapshot;
mod split;
mod start;
mod stats;
mod stored;
mod sync;
mod ticks;
mod vacancy;

use apply::Applier;
pub use apply::shared::SharedApplier;
pub use config::RaftStoreConfig;
pub use error::RaftError;
pub use group::retention::LogRetention;
pub use handle::RaftHandle;
pub use outbox::{Job, Outbox, RaftNotify};
pub use raft_loop::{Poll, RaftLoop};
pub use start::{RaftWorkers, open};
pub use stats::{GroupView, RaftStats};
pub use sync::Syncer;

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
            "snapshot_label": snapshot::incoming::StreamLabel,
            "snapshot_tail": snapshot::pinned::SnapshotTail,
            "intent": storage::mvcc::Intent,
            "txn_record": storage::mvcc::TxnRecord,
            "store_identity": storage::Identity,
        }
    }
}
