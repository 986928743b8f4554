//! Prepares a new leader for its term.

use crate::replica::Replica;
use crate::replica::check_index::CheckId;
use base::SpanSet;
use base::api::lock::GrantedLock;
use base::zoo::Bug;
use std::sync::Arc;
use std::time::Duration;
use storage::{StorageResult, mvcc};

/// Pause before a new leader asks the oracle again.
const ORACLE_PAUSE: Duration = Duration::from_millis(50);

/// Pause before it reads the store again.
const STORE_PAUSE: Duration = Duration::from_secs(1);

/// Pause before it reads many check intents.
const CHECKS_PAUSE: Duration = Duration::from_millis(200);

/// A longer read of the intents is logged.
const SLOW: Duration = Duration::from_secs(1);

impl Replica {
    /// Prepares a new leader. The timestamp cache starts at a newly drawn timestamp, which is above
    /// every read that earlier leaders have served. `copy` has the locks that were handed over. Unless it is
    /// complete, the SQL nodes are asked for theirs.
    pub(super) async fn prepare(
        self: Arc<Self>,
        term: u64,
        copy: Vec<GrantedLock>,
        is_complete: bool,
    ) {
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

        self.env.engine.note_draw(low_water);
        let Some((mut copy, mut reported)) =
            self.find_locks(term, low_water, copy, is_complete).await
        else {
            return;
        };
        let reading = self.env.clock.now();

        // Without the check intents it would let referenced rows be deleted. After an error they are read again too.
        let (spans, limit) =
            (&self.replication.descriptor().spans, self.env.config.intents_counted_max);
        let checks = match Bug::NewLeaderForgetsChecks.is_planted() {
            true => Some(Vec::new()),
            false => {
                mvcc::few_check_intents(&self.env.engine.snapshot(), spans, limit).ok().flatten()
            }
        };
        let has_all_checks = checks.is_some();

        // Only leaders know the number of intents, in memory, so a new one must count.
        let intents = self.count_intents(&self.replication.descriptor().spans);
        let took = self.env.clock.now().since(reading);
        if took >= SLOW {
            tracing::warn!(range = %self.range, ?took, "a new leader was slow to read its intents");
        }

        reported.retain(|own| spans.contains(&own.lock.key));
        copy.retain(|own| spans.contains(&own.key));
        self.leadership.serve(term, || {
            let now = self.env.clock.now();
            self.locks().reclaim(reported, now);
            self.locks().inherit(copy, now);

            if !Bug::NewLeaderForgetsReads.is_planted() {
                self.sequencer.reset(low_water);
            }
            if !Bug::NewLeaderForgetsRollbacks.is_planted() {
                self.rollbacks.raise_floor(low_water);
            }
            self.note_bar(low_water);
            self.inherit_versions(low_water);
            self.intents.set(term, intents);
            self.checks.set(term, checks);
            if !Bug::NewLeaderForgetsGarbage.is_planted() {
                self.garbage.suspect_all(low_water);
            }
            if !Bug::JournalOutlivesTerm.is_planted() {
                self.journal.raise_floor(low_water);
            }
        });
        if !has_all_checks {
            self.complete_checks(term).await;
        }
    }

    /// Reads all check intents while the leader serves.
    async fn complete_checks(self: &Arc<Self>, term: u64) {
        // The requests that have waited for the leader go first.
        self.env.clock.sleep(CHECKS_PAUSE).await;
        while self.leadership.is_leading(term) {
            let (own, spans) = (self.clone(), self.replication.descriptor().spans.clone());
            match self.env.read_blocking(move |_| Ok(own.stored_checks(&spans)?)).await {
                Ok(stored) => return self.checks.complete(term, stored),
                Err(error) => tracing::error!(range = %self.range, %error, "cannot read intents"),
            }
            self.env.clock.sleep(STORE_PAUSE).await;
        }
    }

    /// The check intents in these spans.
    pub(crate) fn stored_checks(&self, spans: &SpanSet) -> StorageResult<Vec<CheckId>> {
        let (snapshot, mut found) = (self.env.engine.snapshot(), Vec::new());
        for span in spans {
            found.extend(mvcc::check_intents(&snapshot, span)?);
        }
        Ok(found)
    }

    /// The number of intents in these spans; `None` if counting would take too long.
    pub(crate) fn count_intents(&self, spans: &SpanSet) -> Option<u64> {
        let (snapshot, limit) = (self.env.engine.snapshot(), self.env.config.intents_counted_max);
        mvcc::count_intents(&snapshot, spans, limit as u64)
            .inspect_err(
                |error| tracing::error!(range = %self.range, %error, "cannot read intents"),
            )
            .ok()?
    }
}
