//! The parts of snapshots that have arrived, and the note that some are replacing the data.

use crate::raft::events::InstallSnapshot;
use crate::raft::local::{INSTALLING, STAGED, key};
use base::RangeId;
use base::codec::{from_message, to_message};
use bytes::Bytes;
use storage::{Engine, Keyspace, StorageResult, WriteBatch};

pub(crate) fn put_staged(
    batch: &mut WriteBatch,
    range: RangeId,
    (stage, part): (u64, u64),
    data: &[u8],
) {
    batch.put(Keyspace::Local, &staged_key(range, stage, part), data);
}

/// Reads one part of a snapshot; `None` if the snapshot was given up.
pub(crate) fn staged(
    engine: &Engine,
    range: RangeId,
    (stage, part): (u64, u64),
) -> StorageResult<Option<Bytes>> {
    engine.get(Keyspace::Local, &staged_key(range, stage, part))
}

/// Removes the first `parts` parts of a snapshot.
pub(crate) fn clear_staged(batch: &mut WriteBatch, range: RangeId, stage: u64, parts: u64) {
    for part in 0..parts {
        batch.delete(Keyspace::Local, &staged_key(range, stage, part));
    }
}

/// Removes the parts of all incomplete snapshots.
pub(crate) fn clear_all_staged(batch: &mut WriteBatch) {
    batch.delete_range(Keyspace::Local, &[STAGED], &[STAGED + 1]);
}

fn staged_key(range: RangeId, stage: u64, part: u64) -> Vec<u8> {
    let mut rest = stage.to_be_bytes().to_vec();
    rest.extend_from_slice(&part.to_be_bytes());
    key(STAGED, range, &rest)
}

/// Records that the range's data is being replaced, so that this is repeated after a crash.
pub(crate) fn put_installing(batch: &mut WriteBatch, install: &InstallSnapshot) {
    batch.put(Keyspace::Local, &key(INSTALLING, install.range, &[]), &to_message(install));
}

pub(crate) fn clear_installing(batch: &mut WriteBatch, range: RangeId) {
    batch.delete(Keyspace::Local, &key(INSTALLING, range, &[]));
}

/// The snapshots that were replacing data when the process ended.
pub(crate) fn installing(engine: &Engine) -> StorageResult<Vec<InstallSnapshot>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &[INSTALLING], &[INSTALLING + 1]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        out.push(from_message(iter.value())?);
        is_valid = iter.next()?;
    }
    Ok(out)
}
