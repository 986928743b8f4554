//! The records that a node keeps about its replicas, in [`Keyspace::Local`]. They are not
//! replicated.
//!
//! ```text
//! 10 ++ range (u64 BE) ++ 01      applied state: version, index, term, max_ts, safe point (u64 LE)
//! 10 ++ range (u64 BE) ++ 02      replica state: id, descriptor, members, forfeits
//! 11 ++ range (u64 BE)            tombstone: highest replica id that was ever removed here
//! 12 ++ range (u64 BE) ++ key     pair of a state machine
//! 13, 14, 15                      snapshots: see `snapshot::content`
//! 16 ++ range (u64 BE) ++ table   safe point of a table that is ahead of the range's (u64 LE)
//! 17                              the journal of the store's intent buffer
//! ```

use base::api::forfeits::Forfeits;
use base::codec::{Since, from_message, to_message};
use base::safe_points::TableSafePoints;
use base::{NodeId, RangeDescriptor, RangeId, ReplicaId, Span, Timestamp};
use bincode::{Decode, Encode};
use bytes::Bytes;
use consensus::Membership;
use storage::{Engine, Keyspace, Snapshot, StorageError, StorageResult, WriteBatch};

const REPLICA: u8 = 0x10;
const TOMBSTONE: u8 = 0x11;
const PAIR: u8 = 0x12;
const TABLE_SAFE_POINT: u8 = 0x16;
const APPLIED: u8 = 0x01;
const STATE: u8 = 0x02;
const APPLIED_VERSION: u8 = 1;

/// The progress of the state machine. It is written with every batch of applied entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AppliedState {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) max_ts: Timestamp,
    pub(crate) safe_point: Timestamp,
}

/// The identity of a replica. It is written when the descriptor or a forfeit changes.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReplicaState {
    pub(crate) replica: ReplicaId,
    /// `None` while the replica waits for its first snapshot.
    pub(crate) known: Option<KnownState>,
}

/// The descriptor and the members of a range, as a replica with data knows them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KnownState {
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) membership: Membership,
    pub(crate) forfeits: Since<10, Forfeits>,
}

impl KnownState {
    /// For a range whose leaders have logged no forfeits yet.
    pub(crate) fn new(descriptor: RangeDescriptor, membership: Membership) -> KnownState {
        KnownState { descriptor, membership, forfeits: Since::default() }
    }
}

pub(crate) fn put_applied(batch: &mut WriteBatch, range: RangeId, state: &AppliedState) {
    let mut value = [APPLIED_VERSION; 33];
    for (slot, number) in value[1..].as_chunks_mut::<8>().0.iter_mut().zip([
        state.index,
        state.term,
        state.max_ts.0,
        state.safe_point.0,
    ]) {
        slot.copy_from_slice(&number.to_le_bytes());
    }

    let mut key = [REPLICA, 0, 0, 0, 0, 0, 0, 0, 0, APPLIED];
    key[1..9].copy_from_slice(&range.0.to_be_bytes());
    batch.put(Keyspace::Local, &key, &value);
}

pub(crate) fn applied(view: &Snapshot, range: RangeId) -> StorageResult<Option<AppliedState>> {
    let Some(bytes) = view.get(Keyspace::Local, &key(REPLICA, range, &[APPLIED]))? else {
        return Ok(None);
    };

    // Another version of the program may write another layout.
    if bytes.len() != 33 || bytes[0] != APPLIED_VERSION {
        return Err(StorageError::Corrupt(format!("{range}: applied state")));
    }

    let at = |i: usize| {
        let mut number = [0; 8];
        number.copy_from_slice(&bytes[1 + i * 8..9 + i * 8]);
        u64::from_le_bytes(number)
    };

    Ok(Some(AppliedState {
        index: at(0),
        term: at(1),
        max_ts: Timestamp(at(2)),
        safe_point: Timestamp(at(3)),
    }))
}

pub(crate) fn put_replica(batch: &mut WriteBatch, range: RangeId, state: &ReplicaState) {
    batch.put(Keyspace::Local, &key(REPLICA, range, &[STATE]), &to_message(state));
}

pub(crate) fn replica(view: &Snapshot, range: RangeId) -> StorageResult<Option<ReplicaState>> {
    let bytes = view.get(Keyspace::Local, &key(REPLICA, range, &[STATE]))?;
    bytes.map(|bytes| from_message(&bytes).map_err(StorageError::from)).transpose()
}

/// All ranges of which this node has a replica.
pub(crate) fn ranges(engine: &Engine) -> StorageResult<Vec<RangeId>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &[REPLICA], &[REPLICA + 1]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        let range = range_of(iter.key())?;
        out.push(range);

        // Skip the other records of this range.
        is_valid = iter.seek(&key(REPLICA, range, &[0xff]))?;
    }
    Ok(out)
}

fn range_of(key: &[u8]) -> StorageResult<RangeId> {
    key.get(1..9)
        .and_then(|id| id.try_into().ok())
        .map(|id| RangeId(u64::from_be_bytes(id)))
        .ok_or_else(|| StorageError::Corrupt("key of a replica's state".to_string()))
}

/// Removes the records of a replica. The caller removes its data and log.
pub(crate) fn remove_replica(batch: &mut WriteBatch, range: RangeId) {
    batch.delete(Keyspace::Local, &key(REPLICA, range, &[APPLIED]));
    batch.delete(Keyspace::Local, &key(REPLICA, range, &[STATE]));
    clear(batch, TABLE_SAFE_POINT, range);
}

/// Without a timestamp it removes the record.
pub(crate) fn put_table_safe_point(
    batch: &mut WriteBatch,
    range: RangeId,
    table: u32,
    at: Option<Timestamp>,
) {
    let key = key(TABLE_SAFE_POINT, range, &table.to_be_bytes());
    match at {
        Some(at) => batch.put(Keyspace::Local, &key, &at.0.to_le_bytes()),
        None => batch.delete(Keyspace::Local, &key),
    }
}

pub(crate) fn table_safe_points(engine: &Engine, range: RangeId) -> StorageResult<TableSafePoints> {
    let decoded = |(table, at): (Bytes, Bytes)| {
        let table = u32::from_be_bytes(table[..].try_into().ok()?);
        Some((table, Timestamp(u64::from_le_bytes(at[..].try_into().ok()?))))
    };
    let all: Option<_> = scan(engine, TABLE_SAFE_POINT, range)?.into_iter().map(decoded).collect();
    all.ok_or_else(|| StorageError::Corrupt(format!("{range}: safe point of a table")))
}

/// The record that remains of a removed replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Tombstone {
    /// The highest id of all replicas of the range that were ever removed here; 0 for none.
    pub(crate) replica: ReplicaId,
    /// Replicas that were members after the removal. They can answer questions about the
    /// membership.
    pub(crate) members: Vec<(NodeId, ReplicaId)>,
}

impl Tombstone {
    /// That of a range that was merged away. It has no members any more, and gets none.
    pub(crate) fn absorbed() -> Tombstone {
        Tombstone { replica: ReplicaId(u64::MAX), members: Vec::new() }
    }

    pub(crate) fn is_absorbed(&self) -> bool {
        *self == Tombstone::absorbed()
    }
}

pub(crate) fn put_tombstone(batch: &mut WriteBatch, range: RangeId, tombstone: &Tombstone) {
    batch.put(Keyspace::Local, &key(TOMBSTONE, range, &[]), &to_message(tombstone));
}

pub(crate) fn tombstone(engine: &Engine, range: RangeId) -> StorageResult<Tombstone> {
    match engine.get(Keyspace::Local, &key(TOMBSTONE, range, &[]))? {
        Some(bytes) => Ok(from_message(&bytes)?),
        None => Ok(Tombstone::default()),
    }
}

/// All tombstones of this node.
pub(crate) fn tombstones(engine: &Engine) -> StorageResult<Vec<(RangeId, Tombstone)>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &[TOMBSTONE], &[TOMBSTONE + 1]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        out.push((range_of(iter.key())?, from_message(iter.value())?));
        is_valid = iter.next()?;
    }
    Ok(out)
}

pub(crate) fn put_pair(batch: &mut WriteBatch, range: RangeId, name: &[u8], value: Option<&[u8]>) {
    let key = key(PAIR, range, name);
    match value {
        Some(value) => batch.put(Keyspace::Local, &key, value),
        None => batch.delete(Keyspace::Local, &key),
    }
}

/// All pairs of a state machine, in order.
pub(crate) fn pairs(engine: &Engine, range: RangeId) -> StorageResult<Vec<(Bytes, Bytes)>> {
    scan(engine, PAIR, range)
}

/// The keys of a state machine's pairs.
pub(crate) fn span_of_pairs(range: RangeId) -> Span {
    Span::prefix(key(PAIR, range, &[]).into())
}

pub(crate) fn clear_pairs(batch: &mut WriteBatch, range: RangeId) {
    clear(batch, PAIR, range);
}

fn clear(batch: &mut WriteBatch, kind: u8, range: RangeId) {
    let upper = key(kind, RangeId(range.0 + 1), &[]);
    batch.delete_range(Keyspace::Local, &key(kind, range, &[]), &upper);
}

fn scan(engine: &Engine, kind: u8, range: RangeId) -> StorageResult<Vec<(Bytes, Bytes)>> {
    let lower = key(kind, range, &[]);
    let upper = key(kind, RangeId(range.0 + 1), &[]);
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &lower, &upper);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        let name = Bytes::copy_from_slice(&iter.key()[lower.len()..]);
        out.push((name, Bytes::copy_from_slice(iter.value())));
        is_valid = iter.next()?;
    }
    Ok(out)
}

pub(crate) fn key(kind: u8, range: RangeId, rest: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(9 + rest.len());
    key.push(kind);
    key.extend_from_slice(&range.0.to_be_bytes());
    key.extend_from_slice(rest);
    key
}

#[cfg(test)]
mod tests {
    use super::*;
    use storage::{Durability, MemDisk};

    #[test]
    fn replica_records_survive_and_are_found() {
        let engine = Engine::in_memory(MemDisk::new());
        let descriptor = RangeDescriptor::first(&[NodeId(1)]);
        let state = ReplicaState {
            replica: ReplicaId(1),
            known: Some(KnownState::new(descriptor, Membership::of_voters([1]))),
        };
        let applied_state =
            AppliedState { index: 7, term: 6, max_ts: Timestamp(5), safe_point: Timestamp(4) };
        let mut batch = WriteBatch::new();
        for range in [RangeId(1), RangeId(300)] {
            put_applied(&mut batch, range, &applied_state);
            put_replica(&mut batch, range, &state);
        }
        let grave = Tombstone { replica: ReplicaId(9), members: vec![(NodeId(1), ReplicaId(2))] };
        put_tombstone(&mut batch, RangeId(2), &grave);
        put_pair(&mut batch, RangeId(0), b"name", Some(b"value"));
        engine.write(batch, Durability::Buffered).unwrap();

        assert_eq!(ranges(&engine).unwrap(), [RangeId(1), RangeId(300)]);
        assert_eq!(applied(&engine.snapshot(), RangeId(300)).unwrap(), Some(applied_state));
        assert_eq!(replica(&engine.snapshot(), RangeId(1)).unwrap(), Some(state));
        assert_eq!(tombstone(&engine, RangeId(2)).unwrap(), grave);
        assert_eq!(pairs(&engine, RangeId(0)).unwrap().len(), 1);
        assert_eq!(pairs(&engine, RangeId(1)).unwrap().len(), 0);
    }
}
