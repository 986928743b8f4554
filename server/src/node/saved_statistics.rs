//! Keeps the node's statistics on its own disk: the counters all the time, and the statements over a clean stop, as
//! PostgreSQL does. A node serves without them, so nothing here ends it.

use base::codec::CodecError;
use node::{Node, Reporter};
use sql::Engine;
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use std::time::Duration;
use storage::{Durability, Keyspace, StorageResult, WriteBatch};
use tokio::task::JoinError;

const COUNTERS: &[u8] = b"\x00counters";
const STATEMENTS: &[u8] = b"\x00statements";

/// The time between two rounds, once more for each mebibyte of counters.
const PAUSE: Duration = Duration::from_secs(60);

/// The copies of other nodes' counters are renewed in one of so many rounds.
const COPY_EVERY: u64 = 10;

/// How long a stopping node tries to give the others its counters.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long it waits for a disk that may have stalled.
const SYNC_TIMEOUT: Duration = Duration::from_secs(5);

type Restore = fn(&Engine, &[u8]) -> Result<(), CodecError>;

/// Precedes the node's first answer: the others would replace their copies with an empty one.
pub(super) fn restore(node: &Node, engine: &Engine) {
    let parts: [(_, Restore); 2] =
        [(COUNTERS, Engine::restore_counters), (STATEMENTS, Engine::restore_statements)];
    for (key, restore) in parts {
        let Ok(Some(saved)) = node.disk.get(Keyspace::Local, key) else { continue };
        if let Err(error) = restore(engine, &saved) {
            tracing::warn!(%error, "saved statistics cannot be read");
        }

        // After a crash these would come back, whatever has been reset since.
        if key == STATEMENTS {
            let mut batch = WriteBatch::new();
            batch.delete(Keyspace::Local, key);
            let _ = node.disk.write_if_room(&batch, Durability::Buffered);
        }
    }
}

/// Saves the counters whenever they have changed, until the process ends.
pub(super) async fn run((node, engine): (Arc<Node>, Arc<Engine>), reporter: Reporter) {
    let (mut saved, mut pause) = (None, PAUSE);
    for round in 0_u64.. {
        // The first time it learns of the resets that it has missed. The others may not have answered then.
        if round <= 1 || round.is_multiple_of(COPY_EVERY) {
            engine.gather_counters().await;
        }
        if round == 0 {
            reporter.report(StorageResult::Ok(()));
        }
        engine.clock().sleep(pause).await;

        let (node, engine) = (node.clone(), engine.clone());
        let saving = tokio::task::spawn_blocking(move || save_counters(&node, &engine, saved));
        let outcome = match saving.await.map_err(JoinError::try_into_panic) {
            Ok(outcome) => outcome,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            Err(Err(_)) => return,
        };
        reporter.report(outcome.map(|(hash, bytes)| {
            (saved, pause) = (hash, PAUSE * (1 + (bytes >> 20) as u32));
        }));
    }
}

/// Takes the hash of what is on the disk. Answers that, and the size of the counters.
fn save_counters(
    node: &Node,
    engine: &Engine,
    saved: Option<u64>,
) -> StorageResult<(Option<u64>, usize)> {
    let (bytes, mut hasher) = (engine.counters_to_save(), DefaultHasher::new());
    hasher.write(&bytes);
    let hash = Some(hasher.finish());

    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Local, COUNTERS, &bytes);
    let is_written = hash != saved
        && engine.saves_statistics()
        && node.disk.write_if_room(&batch, Durability::Buffered)?;
    Ok((if is_written { hash } else { saved }, bytes.len()))
}

/// The sessions of a stopping node have ended.
pub(crate) async fn save_all(node: &Node) {
    let Some(engine) = node.engine.as_ref().filter(|engine| engine.saves_statistics()) else {
        return;
    };
    let _ = tokio::time::timeout(LEAVE_TIMEOUT, engine.leave_counters()).await;

    let mut batch = WriteBatch::new();
    batch.put(Keyspace::Local, COUNTERS, &engine.counters_to_save());
    batch.put(Keyspace::Local, STATEMENTS, &engine.statements_to_save());
    let disk = node.disk.clone();
    let saving =
        tokio::task::spawn_blocking(move || disk.write_if_room(&batch, Durability::Synced));
    if !matches!(tokio::time::timeout(SYNC_TIMEOUT, saving).await, Ok(Ok(Ok(true)))) {
        tracing::warn!("the statistics were not saved");
    }
}
