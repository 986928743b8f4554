//! Raft groups without any input or output of their own: the caller passes in messages, ticks and
//! the time, and a [`Ready`] with the work to do comes out.
//!
//! ```text
//!  propose ─┐                    ┌─► messages        to followers, before the local sync
//!  step ────┤   ┌───────────┐    ├─► entries,        to disk, one batch with the hard state,
//!  tick ────┼──►│   Group   │────┤   hard state      synced once for all groups that are ready
//!  applied ─┘   └───────────┘    ├─► messages_after  answers that promise what is now on disk
//!                                └─► committed       to the state machine
//! ```
//!
//! The owner repeats these steps:
//!
//! ```text
//!   group.tick(now)                              time has passed
//!   group.step(from, envelope, now)              a message has arrived
//!   group.propose(commands, now)                 a client wants to write
//!
//!   ready = group.ready(now)                     send ready.messages, write ready.entries, apply ready.committed
//!   group.persisted(ready.number)                after the sync; send ready.messages_after
//!   group.applied(index)
//! ```
//!
//! The algorithm comes from the `raft` crate. This crate adds three things: it checks the messages
//! of other replicas, because the library panics on impossible ones; it replaces the random
//! election timeout by one from a seed; and it has its own leases for leader and followers, measured on
//! monotonic time.
//!
//! **This crate uses no socket, no clock, no random numbers and no disk.** The time is an argument,
//! the seed is a setting, and old log entries are read through [`LogReader`].

mod config;
mod election;
mod envelope;
mod error;
mod group;
mod lease;
mod log;
mod log_cache;
mod membership;
mod meta_group;
mod read_lease;
mod ready;
mod state_machine;
mod validate;

pub use config::GroupConfig;
pub use envelope::{Envelope, Payload};
pub use error::ConsensusError;
pub use group::{Group, GroupStatus, PeerProgress};
pub use lease::LeaseView;
pub use log::{Entry, EntryKind, GroupState, HardState, LogReader, SnapshotMeta};
pub use membership::{Change, Membership};
pub use meta_group::MetaGroup;
pub use read_lease::{ClosedTimestamp, LeaseId, LeaseMessage, ReadLease};
pub use ready::{Message, Ready, Role};
pub use state_machine::StateMachine;
