//! The work that a group asks its owner to do, in this order:
//!
//! 1. send `messages`;
//! 2. write `entries` (replacing everything from the first one's index on) and `hard_state`, in one
//!    batch, synced if `must_sync`;
//! 3. once that and all earlier writes are synced, send `messages_after` and call [`crate::Group::persisted`].
//!
//! The order matters. `messages` may leave before the write, because they promise nothing.
//! `messages_after` say "I hold these entries" or "you have my vote": they must never leave before
//! that is true on disk.
//!
//! `committed` may go to the state machine at once. The group may be used while a sync runs, except that a leader applies
//! no change of members: the library panics if a removed leader confirms entries.

use crate::log::{Entry, HardState};

/// The work of one round; see the module for the order.
#[derive(Clone, Debug, Default)]
pub struct Ready {
    /// Counts the readies of a group.
    pub number: u64,
    /// Messages to send at once.
    pub messages: Vec<Message>,
    /// Entries to write to the log.
    pub entries: Vec<Entry>,
    /// The hard state to write in the same batch, if it has changed.
    pub hard_state: Option<HardState>,
    /// True when the write must be synced before the next step.
    pub must_sync: bool,
    /// Messages to send when the write is on disk.
    pub messages_after: Vec<Message>,
    /// Entries to apply: they are committed, and on disk here.
    pub committed: Vec<Entry>,
    /// Confirmed reads: their context, and the index that must be applied before they are served.
    pub reads: Vec<(u64, u64)>,
}

/// A message for another replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The replica that must receive it.
    pub to: u64,
    /// The encoded [`crate::Envelope`].
    pub bytes: Vec<u8>,
    /// Set when the message announces a snapshot, whose data must be sent first: the snapshot's
    /// index.
    pub snapshot: Option<u64>,
}

/// The role of a replica in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Follows a leader, or waits to hear of one.
    Follower,
    /// Has heard no leader for too long and asks the others for their votes.
    Candidate,
    /// Appends entries and decides what is committed.
    Leader,
}
