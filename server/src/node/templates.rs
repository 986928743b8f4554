//! Gives a cluster of an earlier release its template databases, once it is upgraded.

use node::Supervisor;
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;

const PAUSE: Duration = Duration::from_secs(1);

pub(super) fn start(loops: &Supervisor, engine: &Arc<Engine>) {
    if !engine.catalog().lacks_templates() {
        return;
    }
    loops.spawn("templates", engine.clone(), |engine, reporter| async move {
        loop {
            // It outlives its work, since a loop without recent rounds looks stalled.
            match engine.catalog().lacks_templates() {
                true => reporter.report(engine.catalog().add_templates().await),
                false => reporter.succeed(),
            }
            engine.clock().sleep(PAUSE).await;
        }
    });
}
