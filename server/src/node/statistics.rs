//! Runs ANALYZE for tables whose rows have changed much, as PostgreSQL's autovacuum does. Then it makes jobs
//! that rebuild the vector indexes which such a table has outgrown.

use super::own_session;
use node::{Reporter, Supervisor};
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;
use types::sqlstate;

/// After looking at tables, the node leaves them alone for this many times as long: so this work takes a
/// twentieth of a processor at most.
const REST: u32 = 20;

/// But no longer than this: the time may have gone by with an outage.
const REST_MAX: Duration = Duration::from_secs(300);

/// A table that is locked for longer has its turn in the next round.
const LOCK_TIMEOUT: &str = "20ms";

/// Looks for such tables from time to time until the process ends.
pub(super) fn start(loops: &Supervisor, engine: &Arc<Engine>, pause: Duration) {
    loops.spawn("auto_analyze", engine.clone(), move |engine, reporter| {
        analyse(engine, pause, reporter)
    });
}

async fn analyse(engine: Arc<Engine>, pause: Duration, reporter: Reporter) {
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
            outcome = outcome.and(table.rebuild_outgrown_indexes(&engine).await);
        }
        reporter.report(outcome);
    }
}
