//! Runs ANALYZE for tables whose rows have changed much, as PostgreSQL's autovacuum does. Each node looks at
//! the tables that its own sessions have changed. Then it builds the indexes of vectors anew that such a table has outgrown.

use super::own_session;
use base::Clock;
use futures::future::join;
use sql::{Engine, StaleTable};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// After looking at tables, the node leaves them alone for this many times as long: so this work takes a
/// twentieth of a processor at most.
const REST: u32 = 20;

/// Further tables wait for their next ANALYZE.
const QUEUE_MAX: usize = 1024;

/// Looks for such tables from time to time until the process ends.
pub(super) async fn keep(engine: Arc<Engine>, clock: Arc<dyn Clock>, pause: Duration) {
    // A build takes long and waits for open transactions, so ANALYZE goes on beside it.
    let (analysed, queue) = mpsc::channel(QUEUE_MAX);
    join(analyse(&engine, &*clock, pause, analysed), reindex(&engine, queue)).await;
}

async fn reindex(engine: &Arc<Engine>, mut queue: mpsc::Receiver<StaleTable>) {
    while let Some(table) = queue.recv().await {
        for index in table.outgrown_indexes(engine.catalog()) {
            let sql = format!("REINDEX INDEX CONCURRENTLY {index}");
            match own_session::run_in(engine, &table.database, &sql).await {
                Ok(()) => tracing::info!(%index, "an index of vectors has got more lists"),
                Err(error) => tracing::warn!(%error, %index, "REINDEX"),
            }
        }
    }
}

async fn analyse(
    engine: &Arc<Engine>,
    clock: &dyn Clock,
    pause: Duration,
    analysed: mpsc::Sender<StaleTable>,
) {
    let mut rest = Duration::ZERO;
    loop {
        clock.sleep(pause.max(rest)).await;

        let begun = clock.now();
        for table in engine.take_stale_tables() {
            let sql = format!("ANALYZE {}", table.name);

            // The table may have been dropped since.
            match own_session::run_in(engine, &table.database, &sql).await {
                Ok(()) if table.outgrown_indexes(engine.catalog()).is_empty() => {}
                Ok(()) => _ = analysed.try_send(table),
                Err(error) => tracing::debug!(%error, table = %table.name, "ANALYZE"),
            }
        }
        rest = clock.now().since(begun) * REST;
    }
}
