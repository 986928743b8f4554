//! Writes rows without conditions, for bulk loads. Touches their keys.

use super::write::{self, TimestampChoice};
use crate::admission::admit_writes;
use crate::call::Call;
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::snapshot::IngestRequest;
use base::api::{Write, WriteCondition, WriteOp};
use base::{Key, KvError, KvResult, Timestamp};

pub(super) async fn run(call: &Call, request: IngestRequest) -> KvResult<()> {
    let IngestRequest { rows, ts } = request;

    // This condition is always met: a bulk load replaces what is there.
    let condition = WriteCondition::NotNewerThan(Timestamp::MAX);
    let as_write = |(key, value)| Write { key, op: WriteOp::Put(value), condition };
    let writes: Vec<Write> = rows.into_iter().map(as_write).collect();

    write::check_disk(call, &writes)?;
    let keys = sorted_keys(&writes)?;
    let _turn = admit_writes(call, &writes).await;

    let mut conflicts = Conflicts::default();
    loop {
        let term = call.leading().await?;

        let latch = call.replica.sequencer.write(LatchSpans::keys(&keys), ts).await;
        let view = call.pin(term).await?;
        view.check_keys(&keys)?;

        // Another transaction may be about to commit a version of the same key.
        let locks = writes.iter().map(|write| (&write.key, write::strength(write)));
        let foreign = write::conflicting(call, &view, locks, &write::intents(&view, &writes)?)?;
        if !foreign.is_empty() {
            drop((latch, view));
            conflicts.settle(call, foreign, Purpose::Write).await?;
            continue;
        }

        // Like every write, the new versions must lie above all reads and versions of their keys.
        let newest = write::newest(call, &view, &writes, ts)?;
        let newest = newest.into_iter().flatten().map(|version| version.ts).max();
        let floor = call.replica.sequencer.floor(&keys, call.txn).max(newest.unwrap_or_default());

        let TimestampChoice::Take(at) =
            write::choose(call, ts, floor, false, Timestamp::MAX).await?
        else {
            return Err(KvError::Fatal("an ingest takes any timestamp".into()));
        };

        return replicate(&call.replica, &view, latch, plan(&writes, at)).await;
    }
}

/// The keys of the rows.
fn sorted_keys(writes: &[Write]) -> KvResult<Vec<Key>> {
    // One key cannot have two versions at the same timestamp.
    let mut keys: Vec<Key> = writes.iter().map(|write| write.key.clone()).collect();
    keys.sort_unstable();
    keys.dedup();
    if keys.len() < writes.len() {
        return Err(KvError::Fatal("a row occurs twice".into()));
    }
    Ok(keys)
}

/// The command: writes the rows.
fn plan(writes: &[Write], at: Timestamp) -> Plan {
    let mut effects = Effects::with_capacity(writes.len());
    for write in writes {
        effects.put_version(&write.key, at, write::value(&write.op), None);
    }

    Plan { effects, max_ts: at, ..Plan::default() }
}
