//! A node's identity, its replicas and their Raft logs.
//!
//! ```text
//! Local  00 "identity"                 Identity
//!        10 ++ range ++ 01             applied: 01, index, term, two timestamps (u64 LE)
//!        10 ++ range ++ 02             ReplicaState
//!        11 ++ range                   tombstone: the highest replica id that was destroyed here
//!        14 ++ range                   a snapshot is replacing the data
//! Raft   range ++ 01                   hard state: 01, term, vote, commit (u64 LE)
//!        range ++ 02                   where the log was truncated: 01, index, term (u64 LE)
//!        range ++ 03 ++ index (BE)     entry: 01, term (u64 LE), 01, kind, data
//! ```

use crate::error::malformed;
use crate::input::Input;
use crate::message::{self, Identity, Membership, RangeDescriptor, ReplicaState};
use crate::{Error, Keyspace, Result, Store};

pub(crate) const IDENTITY: &[u8] = b"\x00identity";
pub(crate) const REPLICA: u8 = 0x10;
pub(crate) const TOMBSTONE: u8 = 0x11;
pub(crate) const INSTALLING: u8 = 0x14;

/// A place in a log. The greater one is more up to date, as in Raft's elections.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) term: u64,
    pub(crate) index: u64,
}

/// A node that has joined a cluster.
pub(crate) struct Node {
    pub(crate) identity: Identity,
    pub(crate) store: Box<dyn Store>,
}

/// A replica that holds a state.
pub(crate) struct Replica {
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) membership: Membership,
    pub(crate) applied: Position,
    /// The end of its log.
    pub(crate) last: Position,
    /// The highest index that it knows to be committed.
    pub(crate) committed: u64,
    /// False when the node ended while a snapshot was replacing the data.
    pub(crate) is_whole: bool,
}

/// An entry of a log.
pub(crate) struct Entry {
    pub(crate) position: Position,
    /// It changes the members.
    pub(crate) is_change: bool,
    /// Empty in the entry with which a leader begins its term.
    pub(crate) data: Vec<u8>,
}

impl Node {
    pub(crate) fn load(store: Box<dyn Store>) -> Result<Node> {
        let Some(identity) = store.get(Keyspace::Local, IDENTITY)? else {
            let name = store.name();
            return Err(Error::Unusable(format!("{name} holds no data: it is of no cluster")));
        };
        Ok(Node { identity: message::decode(&identity, "identity")?, store })
    }

    /// All replicas that hold a state, that of meta among them.
    pub(crate) fn replicas(&self) -> Result<Vec<Replica>> {
        let mut replicas = Vec::new();
        for pair in self.store.scan(Keyspace::Local, &[REPLICA], &[REPLICA + 1]) {
            let (key, value) = pair?;
            if key.last() == Some(&2)
                && let ReplicaState { known: Some((descriptor, membership)), .. } =
                    message::decode(&value, "state of a replica")?
            {
                replicas.push(self.replica(descriptor, membership)?);
            }
        }
        Ok(replicas)
    }

    fn replica(&self, descriptor: RangeDescriptor, membership: Membership) -> Result<Replica> {
        let range = descriptor.range;
        let applied = self.numbers(Keyspace::Local, &local_key(REPLICA, range, &[1]))?;
        let [index, term, _, _] = applied.ok_or_else(|| malformed("state of a replica"))?;
        let applied = Position { term, index };
        let [_, _, commit] = self.numbers(Keyspace::Raft, &raft_key(range, 1))?.unwrap_or_default();

        // A snapshot may have replaced the state just before the end. Then the log is void.
        let mut last = applied;
        if self.log_holds(range, applied)? {
            for entry in self.entries_after(range, index) {
                let position = entry?.position;
                if position.index - 1 != last.index {
                    let (name, missing) = (self.store.name(), last.index + 1);
                    let what = format!("{name}: log entry {missing} of range {range} is missing");
                    return Err(Error::Damaged(what));
                }
                last = position;
            }
        }

        let mark = self.store.get(Keyspace::Local, &local_key(INSTALLING, range, &[]))?;
        let committed = commit.max(index);
        Ok(Replica { descriptor, membership, applied, last, committed, is_whole: mark.is_none() })
    }

    /// True when the log holds this entry, or begins right behind it.
    fn log_holds(&self, range: u64, position: Position) -> Result<bool> {
        let [index, term] = self.numbers(Keyspace::Raft, &raft_key(range, 2))?.unwrap_or_default();
        if index >= position.index {
            return Ok(Position { term, index } == position);
        }
        let entry = self.entries_after(range, position.index - 1).next().transpose()?;
        Ok(entry.is_some_and(|entry| entry.position == position))
    }

    pub(crate) fn entries_after(
        &self,
        range: u64,
        index: u64,
    ) -> impl Iterator<Item = Result<Entry>> {
        let lower = [&raft_key(range, 3)[..], &index.to_be_bytes(), &[0]].concat();
        let pairs = self.store.scan(Keyspace::Raft, &lower, &raft_key(range, 4));
        pairs.map(|pair| pair.and_then(|(key, value)| entry(&key, &value)))
    }

    /// True when this replica was destroyed here, and its log with it.
    pub(crate) fn has_destroyed(&self, range: u64, replica: u64) -> Result<bool> {
        match self.store.get(Keyspace::Local, &local_key(TOMBSTONE, range, &[]))? {
            Some(bytes) => Ok(message::decode_start::<u64>(&bytes, "tombstone")?.0 >= replica),
            None => Ok(false),
        }
    }

    /// A value that is a version byte and some numbers.
    fn numbers<const N: usize>(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<[u64; N]>> {
        let Some(bytes) = self.store.get(keyspace, key)? else { return Ok(None) };
        let mut input = Input::new(&bytes, "state of a replica");
        input.expect(1)?;
        let mut numbers = [0; N];
        for number in &mut numbers {
            *number = u64::from_le_bytes(input.array()?);
        }
        input.end(Some(numbers))
    }
}

fn entry(key: &[u8], value: &[u8]) -> Result<Entry> {
    let index = u64::from_be_bytes(*key.last_chunk().ok_or_else(|| malformed("log entry"))?);
    let mut input = Input::new(value, "log entry");
    input.expect(1)?;
    let term = u64::from_le_bytes(input.array()?);
    input.expect(1)?;

    // A change begins with the Raft library's own form of it.
    let is_change = input.flag()?;
    if is_change {
        let length = u32::from_le_bytes(input.array()?);
        input.take(length as usize)?;
    }
    Ok(Entry { position: Position { term, index }, is_change, data: input.rest().to_vec() })
}

pub(crate) fn local_key(kind: u8, range: u64, rest: &[u8]) -> Vec<u8> {
    [&[kind][..], &range.to_be_bytes(), rest].concat()
}

pub(crate) fn raft_key(range: u64, part: u8) -> Vec<u8> {
    [&range.to_be_bytes()[..], &[part]].concat()
}
