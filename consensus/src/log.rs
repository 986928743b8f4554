//! The persisted parts of a group: log entries, the hard state, and the state from which a replica
//! starts.

use crate::{ConsensusError, Membership};
use bytes::Bytes;
use raft::eraftpb;
use std::borrow::Cow;

/// One log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Position in the log.
    pub index: u64,
    /// Term of the leader that appended it.
    pub term: u64,
    /// The kind of entry.
    pub kind: EntryKind,
    /// The command; empty in the entry with which a leader begins its term.
    pub data: Bytes,
}

/// The meaning of an entry's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A command for the state machine.
    Normal,
    /// A change of members; the bytes are the library's form of it.
    Change(Bytes),
}

const BODY_VERSION: u8 = 1;
const BODY_NORMAL: u8 = 0;
const BODY_CHANGE: u8 = 1;

impl Entry {
    /// What precedes `data` in the stored body: version, kind, and for a membership change its length and bytes.
    pub fn body_header(&self) -> Cow<'static, [u8]> {
        match &self.kind {
            EntryKind::Normal => Cow::Borrowed(&[BODY_VERSION, BODY_NORMAL]),
            EntryKind::Change(change) => {
                let len = (change.len() as u32).to_le_bytes();
                Cow::Owned([&[BODY_VERSION, BODY_CHANGE][..], &len[..], &change[..]].concat())
            }
        }
    }

    /// Decodes an entry that was stored under this index and term.
    pub fn decode_body(index: u64, term: u64, body: &Bytes) -> Result<Entry, ConsensusError> {
        let damaged = || ConsensusError::Corrupt(format!("entry {index}"));
        match (body.first(), body.get(1)) {
            (Some(&BODY_VERSION), Some(&BODY_NORMAL)) => {
                Ok(Entry { index, term, kind: EntryKind::Normal, data: body.slice(2..) })
            }
            (Some(&BODY_VERSION), Some(&BODY_CHANGE)) => {
                let len: [u8; 4] =
                    body.get(2..6).and_then(|b| b.try_into().ok()).ok_or_else(damaged)?;

                // A damaged length must end in an error, and not in an overflow.
                let end = 6usize.saturating_add(u32::from_le_bytes(len) as usize);
                if end > body.len() {
                    return Err(damaged());
                }
                let kind = EntryKind::Change(body.slice(6..end));
                Ok(Entry { index, term, kind, data: body.slice(end..) })
            }
            _ => Err(damaged()),
        }
    }

    pub(crate) fn from_raft(entry: eraftpb::Entry) -> Entry {
        let is_change = entry.get_entry_type() != eraftpb::EntryType::EntryNormal;
        let (kind, data) = if is_change {
            // The library expects the change itself in `data`, so the command travels in `context`.
            (EntryKind::Change(entry.data), entry.context)
        } else {
            (EntryKind::Normal, entry.data)
        };
        Entry { index: entry.index, term: entry.term, kind, data }
    }

    pub(crate) fn into_raft(self) -> eraftpb::Entry {
        let (index, term) = (self.index, self.term);
        let mut entry = eraftpb::Entry { index, term, ..eraftpb::Entry::default() };
        match self.kind {
            EntryKind::Normal => entry.data = self.data,
            EntryKind::Change(change) => {
                entry.set_entry_type(eraftpb::EntryType::EntryConfChangeV2);
                entry.data = change;
                entry.context = self.data;
            }
        }
        entry
    }
}

/// Term, vote and commit index of a replica. Term and vote must be on disk before the replica sends
/// a message that depends on them: otherwise it could vote twice after a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The highest term that the replica has seen.
    pub term: u64,
    /// The replica that got this replica's vote in the term; 0 for none.
    pub vote: u64,
    /// All entries up to this index are committed. The stored value may be older than the real one.
    pub commit: u64,
}

const HARD_STATE_VERSION: u8 = 1;

impl HardState {
    /// Version, then three little-endian numbers.
    pub fn encode(&self) -> [u8; 25] {
        let mut out = [HARD_STATE_VERSION; 25];
        out[1..9].copy_from_slice(&self.term.to_le_bytes());
        out[9..17].copy_from_slice(&self.vote.to_le_bytes());
        out[17..].copy_from_slice(&self.commit.to_le_bytes());
        out
    }

    /// Decodes the state.
    pub fn decode(bytes: &[u8]) -> Result<HardState, ConsensusError> {
        if bytes.len() != 25 || bytes[0] != HARD_STATE_VERSION {
            return Err(ConsensusError::Corrupt("hard state".to_string()));
        }
        let at = |i: usize| {
            let mut number = [0; 8];
            number.copy_from_slice(&bytes[i..i + 8]);
            u64::from_le_bytes(number)
        };
        Ok(HardState { term: at(1), vote: at(9), commit: at(17) })
    }

    pub(crate) fn to_raft(self) -> eraftpb::HardState {
        let HardState { term, vote, commit } = self;
        eraftpb::HardState { term, vote, commit, ..eraftpb::HardState::default() }
    }

    pub(crate) fn from_raft(state: &eraftpb::HardState) -> HardState {
        HardState { term: state.term, vote: state.vote, commit: state.commit }
    }
}

/// The persisted state from which a replica starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupState {
    /// The last persisted hard state.
    pub hard_state: HardState,
    /// Index and term of the last entry that was dropped from the log.
    pub truncated: (u64, u64),
    /// Index and term of the last entry.
    pub last: (u64, u64),
    /// The members after the entry `applied`.
    pub membership: Membership,
    /// The state machine has applied all entries up to this index.
    pub applied: u64,
}

impl GroupState {
    /// The state in which every replica of a new group starts. Its log begins after an imaginary
    /// prefix. So a replica that is added later, with an empty log, always needs a snapshot, and
    /// gets the group's data.
    pub fn initial(membership: Membership) -> GroupState {
        let start = (GroupState::INITIAL_INDEX, GroupState::INITIAL_TERM);
        GroupState {
            hard_state: HardState { term: start.1, vote: 0, commit: start.0 },
            truncated: start,
            last: start,
            membership,
            applied: start.0,
        }
    }

    /// Index of the imaginary last entry before the log of a new group.
    pub const INITIAL_INDEX: u64 = 10;
    /// Term of that entry. The first leader has a higher one.
    pub const INITIAL_TERM: u64 = 5;
}

/// The description of a snapshot, without its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotMeta {
    /// The last entry whose effects the snapshot contains.
    pub index: u64,
    /// The entry's term.
    pub term: u64,
    /// The members after this entry.
    pub membership: Membership,
}

/// Reads entries that are no longer in memory.
pub trait LogReader: Send {
    /// Returns the entries `low..high` in order, at least one, and stops when `bytes_max` is
    /// exceeded.
    fn entries(&self, low: u64, high: u64, bytes_max: u64) -> Result<Vec<Entry>, ConsensusError>;
    /// Returns the term of an entry, or `None` when the log does not hold it.
    fn term(&self, index: u64) -> Result<Option<u64>, ConsensusError>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_survive_the_disk() {
        for kind in [EntryKind::Normal, EntryKind::Change(Bytes::from_static(b"change"))] {
            let entry = Entry { index: 3, term: 2, kind, data: Bytes::from_static(b"data") };
            let body = Bytes::from([&entry.body_header()[..], &entry.data[..]].concat());
            assert_eq!(Entry::decode_body(3, 2, &body), Ok(entry));
        }
        for body in [&b""[..], b"\x01", b"\x02\x00", b"\x01\x01\xff\xff\xff\xffx"] {
            assert!(Entry::decode_body(1, 1, &Bytes::from_static(body)).is_err());
        }
    }

    #[test]
    fn hard_state_survives_the_disk() {
        let state = HardState { term: 1, vote: 2, commit: u64::MAX };
        assert_eq!(HardState::decode(&state.encode()), Ok(state));
        assert!(HardState::decode(b"x").is_err());
    }
}
