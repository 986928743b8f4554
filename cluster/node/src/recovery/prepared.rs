//! A survivor's last step: it lists the prepared transactions again whose entries were lost.

use super::{Outcome, Record};
use crate::Node;
use sql::Engine;
use sql::transaction::prepared_recovery::restore_entries;
use std::sync::Arc;
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(1);

impl Node {
    /// The first attempt comes before any session, so that DDL and transaction managers find the entries. Further ones
    /// run in the background: a range that is down must not keep the node from starting.
    pub(crate) async fn restore_prepared(&self, engine: &Arc<Engine>) -> Outcome<()> {
        if Record::load(&self.disk)?.history.is_empty() || attempt(engine).await.is_ok() {
            return Ok(());
        }

        self.supervisor.spawn("prepared_recovery", engine.clone(), |engine, reporter| async move {
            while let Err(error) = attempt(&engine).await {
                reporter.report(Err(error));
                engine.clock().sleep(RETRY).await;
            }
            reporter.succeed();
        });
        Ok(())
    }
}

async fn attempt(engine: &Engine) -> Outcome<()> {
    restore_entries(engine).await.map_err(|error| error.message.clone())
}
