//! Runs ANALYZE for tables whose rows have changed much, as PostgreSQL's autovacuum does. Each node looks at
//! the tables that its own sessions have changed. Then it builds the indexes of vectors anew that such a table has outgrown.

use super::own_session;
use node::{Reporter, Supervisor};
use sql::{Engine, StaleTable};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc};
use types::sqlstate;

/// After looking at tables, the node leaves them alone for this many times as long: so this work takes a
/// twentieth of a processor at most.
const REST: u32 = 20;

/// But no longer than this: the time may have gone by with an outage.
const REST_MAX: Duration = Duration::from_secs(300);

/// A table that is locked for longer has its turn in the next round.
const LOCK_TIMEOUT: &str = "20ms";

/// Further tables wait for their next ANALYZE.
const QUEUE_MAX: usize = 1024;

/// Looks for such tables from time to time until the process ends.
pub(super) fn start(loops: &Supervisor, engine: &Arc<Engine>, pause: Duration) {
    // A build takes long and waits for open transactions, so ANALYZE goes on beside it.
    let (analysed, queue) = mpsc::channel(QUEUE_MAX);
    loops.spawn("auto_analyze", (engine.clone(), analysed), move |(engine, analysed), reporter| {
        analyse(engine, pause, analysed, reporter)
    });
    loops.spawn(
        "vector_reindex",
        (engine.clone(), Arc::new(Mutex::new(queue))),
        |(engine, queue), reporter| reindex(engine, queue, reporter),
    );
}

async fn reindex(
    engine: Arc<Engine>,
    queue: Arc<Mutex<mpsc::Receiver<StaleTable>>>,
    reporter: Reporter,
) {
    let mut queue = queue.lock().await;
    while let Some(table) = queue.recv().await {
        for index in table.outgrown_indexes(engine.catalog()) {
            let sql = format!("REINDEX INDEX CONCURRENTLY {index}");
            let outcome = own_session::run_in(&engine, &table.database, &sql).await;
            match &outcome {
                Ok(()) => tracing::info!(%index, "an index of vectors has got more lists"),
                Err(error) => tracing::warn!(%error, %index, "REINDEX"),
            }
            reporter.report(outcome);
        }
    }
}

async fn analyse(
    engine: Arc<Engine>,
    pause: Duration,
    analysed: mpsc::Sender<StaleTable>,
    reporter: Reporter,
) {
    let clock = engine.clock();
    let mut rest = Duration::ZERO;
    loop {
        clock.sleep(pause.max(rest)).await;

        rest = Duration::ZERO;
        let mut outcome = Ok(());
        for table in engine.take_stale_tables().await {
            let sql = format!("SET lock_timeout = '{LOCK_TIMEOUT}'; ANALYZE {}", table.name);
            let begun = clock.now();
            if let Err(error) = own_session::execute(&engine, &table.database, &sql).await {
                let is_locked = error.code == sqlstate::LOCK_NOT_AVAILABLE;
                if !is_locked && error.code != sqlstate::UNDEFINED_TABLE {
                    tracing::warn!(%error, table = %table.name, "automatic ANALYZE has failed");
                    outcome = Err(error);
                }
                engine.keep_stale(&table, is_locked);
                continue;
            }

            rest = REST_MAX.min(rest + clock.now().since(begun) * REST);
            if !table.outgrown_indexes(engine.catalog()).is_empty() {
                _ = analysed.try_send(table);
            }
        }
        reporter.report(outcome);
    }
}
