//! Where the data of a received snapshot waits, and the record that it is being installed.
//!
//! ```text
//! 13 ++ range (u64 BE) ++ s ++ n  part n of the s-th snapshot (u64 BE) that arrived in this run
//! 14 ++ range (u64 BE)            those parts are replacing the data
//! 15 ++ range (u64 BE)            the data is cleared, and a spool is taking its place
//! ```

use crate::raft::events::InstallSnapshot;
use crate::raft::local::key;
use base::RangeId;
use base::codec::{from_message, to_message};
use bytes::Bytes;
use storage::{Engine, Keyspace, StorageError, StorageResult, WriteBatch};

const STAGED: u8 = 0x13;
const INSTALLING_STAGED: u8 = 0x14;
const INSTALLING_SPOOL: u8 = 0x15;

pub(crate) enum Content {
    /// The parts of a small snapshot, or of meta's.
    Memory(Vec<Bytes>),
    /// Table files. [`InstallSnapshot::parts`] counts their segments.
    Spool,
    /// Parts in the store. Before format 8 an older program may have to complete the installation.
    Staged,
}

impl Content {
    /// After a crash, this record makes the next start complete the installation.
    pub(super) fn put_marker(&self, batch: &mut WriteBatch, install: &InstallSnapshot) {
        batch.put(Keyspace::Local, &self.marker_key(install.range), &to_message(install));
    }

    /// Removes what the store has of it.
    pub(super) fn clear(&self, batch: &mut WriteBatch, install: &InstallSnapshot) {
        match self {
            Content::Memory(_) => return,
            Content::Spool => {}
            Content::Staged => clear_staged(batch, install.range, install.stage, install.parts),
        }
        batch.delete(Keyspace::Local, &self.marker_key(install.range));
    }

    fn marker_key(&self, range: RangeId) -> Vec<u8> {
        let is_staged = matches!(self, Content::Staged);
        key(if is_staged { INSTALLING_STAGED } else { INSTALLING_SPOOL }, range, &[])
    }
}

/// The snapshots that were replacing data when the process ended.
pub(crate) fn interrupted(engine: &Engine) -> StorageResult<Vec<(InstallSnapshot, Content)>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &[INSTALLING_STAGED], &[INSTALLING_SPOOL + 1]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        let content =
            if iter.key()[0] == INSTALLING_STAGED { Content::Staged } else { Content::Spool };
        out.push((from_message(iter.value())?, content));
        is_valid = iter.next()?;
    }
    Ok(out)
}

pub(super) fn staged(
    engine: &Engine,
    install: &InstallSnapshot,
    part: u64,
) -> StorageResult<Bytes> {
    let InstallSnapshot { range, stage, .. } = *install;
    let missing =
        || StorageError::Corrupt(format!("{range}: part {part} of a snapshot is missing"));
    engine.get(Keyspace::Local, &staged_key(range, stage, part))?.ok_or_else(missing)
}

pub(super) fn clear_staged(batch: &mut WriteBatch, range: RangeId, stage: u64, parts: u64) {
    (0..parts).for_each(|part| batch.delete(Keyspace::Local, &staged_key(range, stage, part)));
}

pub(super) fn clear_all_staged(batch: &mut WriteBatch) {
    batch.delete_range(Keyspace::Local, &[STAGED], &[STAGED + 1]);
}

pub(super) fn staged_key(range: RangeId, stage: u64, part: u64) -> Vec<u8> {
    key(STAGED, range, [stage, part].map(u64::to_be_bytes).as_flattened())
}
