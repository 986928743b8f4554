//! Completes the snapshots that a program before format 8 was installing when it ended. It kept their parts in the store:
//!
//! ```text
//! 13 ++ range (u64 BE) ++ s ++ n  part n of the s-th snapshot (u64 BE) that arrived in its run
//! 14 ++ range (u64 BE)            those parts are replacing the data
//! ```

use super::content::markers;
use super::exchange::{clear_spans, put_records, replaced_spans};
use crate::raft::local::key;
use storage::{Durability, Engine, Keyspace, StorageError, StorageResult, WriteBatch, chunks};

const PART: u8 = 0x13;
const INSTALLING: u8 = 0x14;

/// The parts go last, so after a crash the next start begins again.
pub(super) fn finish(engine: &Engine) -> StorageResult<()> {
    let mut batch = WriteBatch::new();
    for install in markers(engine, INSTALLING)? {
        let range = install.range;
        clear_spans(&mut batch, &replaced_spans(engine, &install)?);

        for part in 0..install.parts {
            let name = key(PART, range, [install.stage, part].map(u64::to_be_bytes).as_flattened());
            let missing =
                || StorageError::Corrupt(format!("{range}: part {part} of a snapshot is missing"));
            let bytes = engine.get(Keyspace::Local, &name)?.ok_or_else(missing)?;

            // The last part has no data: it only ends the snapshot.
            if !bytes.is_empty() {
                chunks::ingest(&mut batch, &install.known.descriptor.spans, &bytes)?;
                engine.write(std::mem::take(&mut batch), Durability::Buffered)?;
            }
        }

        put_records(&mut batch, &install);
        batch.delete(Keyspace::Local, &key(INSTALLING, range, &[]));
        engine.write(std::mem::take(&mut batch), Durability::Synced)?;
    }

    batch.delete_range(Keyspace::Local, &[PART], &[PART + 1]);
    engine.write(batch, Durability::Buffered)
}
