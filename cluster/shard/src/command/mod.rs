//! The commands in a range's Raft log. A command carries effects, not logic: the leader has
//! evaluated the request already, and applying the command writes the results. So all replicas
//! reach the same state even if they run different versions of the evaluation.
//!
//! For example, an UPDATE of one row becomes one [`Effect`] that puts a version into the data
//! keyspace.

pub(crate) mod effects;
pub mod load;
pub(crate) mod proposal;
mod resolution;

pub use resolution::{ApplyReads, Resolution};

use base::RangeId;
use base::api::forfeits::Forfeits;
use base::api::lock::GrantedLock;
use base::codec::{Blob, from_message, put_message};
use base::codec::{Needs, Since};
use base::{Key, RangeDescriptor, Span, Timestamp};
use bincode::{Decode, Encode};

/// Room for what the encoding adds to the keys and values, for each effect and once.
const EFFECT_OVERHEAD: usize = 12;
const COMMAND_OVERHEAD: usize = 128;

/// One command, the content of one log entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Command {
    /// The epoch of the descriptor under which it was evaluated. If the range has a newer epoch
    /// when the command is applied, it does nothing and fails with `StaleEpoch`.
    pub epoch: u64,
    /// The Raft term of the leader that evaluated it. If the entry was appended in another term,
    /// the command does nothing: a later leader may have served requests in between.
    pub term: u64,
    /// The highest timestamp that it writes. Replicas keep the maximum, for follower reads and for
    /// new leaders.
    pub max_ts: Timestamp,
    /// The writes, in order.
    pub effects: Vec<Effect>,
    /// The trace of its key checks.
    pub checks: Since<9, KeyChecks>,
    /// A change beyond data, if there is one.
    pub trigger: Option<Trigger>,
}

/// Key checks store nothing under their rows, so the previous release notes them ([`crate::replica::key_check_trace`]).
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct KeyChecks {
    /// No lock that they may have passed was granted later.
    pub seen: Timestamp,
    /// The hashes of their keys.
    pub slots: Vec<u16>,
}

/// One write into the range's part of a keyspace.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Effect {
    /// Which keyspace (`storage::Keyspace` as its byte).
    pub keyspace: u8,
    /// The full storage key.
    pub key: Blob,
    /// The value, `None` deletes.
    pub value: Option<Blob>,
}

impl Effect {
    /// The size of the key and the value.
    pub(crate) fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, |value| value.len())
    }
}

/// A change of the range itself, beside its data.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Trigger {
    /// The range becomes `left`; `right` starts on every node that holds a replica of `left`.
    Split { left: RangeDescriptor, right: RangeDescriptor },
    /// Snapshots below this timestamp are refused from now on. Later commands remove the versions
    /// that only they needed.
    SafePoint(Timestamp),
    /// The log up to and including this index may be dropped.
    TruncateLog { index: u64 },
    /// Removes all versions of these keys. Intents and records stay: those of other keys may depend on them.
    Clear { start: Key, end: Key },
    /// Row locks for the next leader ([`crate::replica::handover`]). Many take several commands. `is_partial`: up to here
    /// they are not all locks of the range.
    Locks { locks: Vec<GrantedLock>, is_first: bool, is_partial: Since<10, bool> },
    /// The range's descriptor gets another phase of a merge or span transfer, and a higher epoch. Only a transfer changes its spans.
    MergePhase { descriptor: RangeDescriptor },
    /// The range becomes `merged`, and the frozen replica of `right` on each of its nodes ends.
    Merge { merged: RangeDescriptor, right: RangeId },
    /// Fills an empty span.
    Load(Box<load::LoadedVersions>),
    /// Intents become versions, ahead of the effects. `reads` has to stay the last byte of the command.
    Resolve { intents: Resolution, reads: ApplyReads },
    /// Removes all versions of these rows, which are garbage.
    Collect(Span),
    /// Raises the range's forfeits ([`crate::replica::forfeits`]).
    Forfeit(Forfeits, Needs<10>),
    /// [`Trigger::SafePoint`] for the keys of one table.
    TableSafePoint(u32, Timestamp, Needs<10>),
}

impl Command {
    /// Bytes for the log.
    pub fn encode(&self) -> Vec<u8> {
        // A buffer that grows would copy a large command twice.
        let bytes: usize = self.effects.iter().map(|effect| effect.bytes() + EFFECT_OVERHEAD).sum();
        let mut out = Vec::with_capacity(bytes + COMMAND_OVERHEAD);
        put_message(self, &mut out);
        out
    }

    /// Decodes a command from the log.
    pub fn decode(bytes: &[u8]) -> Result<Command, base::codec::CodecError> {
        from_message(bytes)
    }
}
