//! Adds what earlier releases did not make: the template databases, and the notes of comments on large objects.

use node::Supervisor;
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;

const PAUSE: Duration = Duration::from_secs(1);

/// A start waits for so many pauses at most. Whatever holds the templates up may need a session to end it.
const PAUSES_MAX: u32 = 15;

const NOTE_EVERY: Duration = Duration::from_secs(20);

/// Goes on for good, since a restore or a promotion may bring an old database at any time.
pub(super) fn note_comments(loops: &Supervisor, engine: &Arc<Engine>) {
    loops.spawn("comment_notes", engine.clone(), |engine, reporter| async move {
        loop {
            reporter.report(engine.catalog().note_comments().await);
            engine.clock().sleep(NOTE_EVERY).await;
        }
    });
}

/// Returns when they exist. A cluster from before version 7 lacks them, and a standby gets them after its promotion.
pub(super) async fn add_templates(loops: &Supervisor, engine: &Arc<Engine>) {
    let catalog = engine.catalog();
    if !catalog.lacks_templates() {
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

    for _ in 0..PAUSES_MAX {
        if catalog.is_standby() || !catalog.lacks_templates() {
            break;
        }
        engine.clock().sleep(PAUSE).await;
    }
}
