//! Where the data of a received snapshot waits, and the record that it is being installed.
//!
//! ```text
//! 15 ++ range (u64 BE)   the data is cleared, and a spool is taking its place
//! ```

use crate::raft::events::InstallSnapshot;
use crate::raft::local::key;
use base::RangeId;
use base::codec::{from_message, to_message};
use bytes::Bytes;
use storage::{Engine, Keyspace, StorageResult, WriteBatch};

const INSTALLING: u8 = 0x15;

pub(crate) enum Content {
    /// The parts of a small snapshot, or of meta's.
    Memory(Vec<Bytes>),
    /// Table files. [`InstallSnapshot::parts`] counts their segments.
    Spool,
}

/// After a crash, this record makes the next start complete the installation.
pub(super) fn put_marker(batch: &mut WriteBatch, install: &InstallSnapshot) {
    batch.put(Keyspace::Local, &key(INSTALLING, install.range, &[]), &to_message(install));
}

pub(super) fn delete_marker(batch: &mut WriteBatch, range: RangeId) {
    batch.delete(Keyspace::Local, &key(INSTALLING, range, &[]));
}

/// The snapshots that were replacing data when the process ended.
pub(crate) fn interrupted(engine: &Engine) -> StorageResult<Vec<InstallSnapshot>> {
    markers(engine, INSTALLING)
}

pub(super) fn markers(engine: &Engine, prefix: u8) -> StorageResult<Vec<InstallSnapshot>> {
    let mut out = Vec::new();
    let mut iter = engine.iter(Keyspace::Local, &[prefix], &[prefix + 1]);
    let mut is_valid = iter.seek_to_first()?;
    while is_valid {
        out.push(from_message(iter.value())?);
        is_valid = iter.next()?;
    }
    Ok(out)
}
