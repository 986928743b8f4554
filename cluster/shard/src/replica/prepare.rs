//! Prepares a new leader for its term.

use crate::replica::Replica;
use base::Span;
use base::zoo::Bug;
use std::sync::Arc;
use std::time::Duration;
use storage::mvcc;

/// Pause before a new leader asks the oracle again.
const ORACLE_PAUSE: Duration = Duration::from_millis(50);

/// Pause before it reads the store again.
const STORE_PAUSE: Duration = Duration::from_secs(1);

impl Replica {
    /// Prepares a new leader. The timestamp cache starts at a newly drawn timestamp, which is above
    /// every read that earlier leaders have served.
    pub(super) async fn prepare(self: Arc<Self>, term: u64) {
        let low_water = loop {
            // Another replica may lead by now, because the oracle can take long.
            if !self.leadership.is_leading(term) {
                return;
            }
            match self.env.oracle.now().await {
                Ok(ts) => break ts,
                Err(error) => {
                    tracing::debug!(range = %self.range, %error, "no timestamp for a new leader yet");
                    self.env.clock.sleep(ORACLE_PAUSE).await;
                }
            }
        };

        // Without the check intents it would let referenced rows be deleted.
        let checks = loop {
            let stored = mvcc::check_intents(
                &self.env.engine.snapshot(),
                &self.replication.descriptor().span,
            );
            match stored {
                Ok(_) if Bug::NewLeaderForgetsChecks.is_planted() => break Vec::new(),
                Ok(checks) => break checks,
                Err(error) => tracing::error!(range = %self.range, %error, "cannot read intents"),
            }
            self.env.clock.sleep(STORE_PAUSE).await;
            if !self.leadership.is_leading(term) {
                return;
            }
        };

        // Only leaders know the number of intents, in memory, so a new one must count.
        let intents = self.count_intents(&self.replication.descriptor().span);
        self.leadership.serve(term, || {
            if !Bug::NewLeaderForgetsReads.is_planted() {
                self.sequencer.reset(low_water);
            }
            self.note_lock_mark(low_water);
            self.saw(low_water);
            self.intents.set(term, intents);
            self.checks.set(term, checks);
            self.garbage.suspect_all(low_water);
            if !Bug::JournalOutlivesTerm.is_planted() {
                self.journal.raise_floor(low_water);
            }
        });
    }

    /// The number of intents in the span; `None` if there are too many to count.
    pub(crate) fn count_intents(&self, span: &Span) -> Option<u64> {
        let limit = self.env.config.intents_counted_max;
        // Count without reading the values: a bulk load may have left large ones.
        match mvcc::count_intents(&self.env.engine.snapshot(), span, limit) {
            Ok(found) if found < limit => Some(found as u64),
            Ok(_) => None,
            Err(error) => {
                tracing::error!(range = %self.range, %error, "cannot read intents");
                None
            }
        }
    }
}
