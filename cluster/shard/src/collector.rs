//! Rounds of garbage collection in the ranges that this node leads (`docs/design/storage.md#garbage-collection`).
//!
//! **Notes and estimates only choose where to read.** What is removed follows from the versions and the safe point.

use crate::admission::{admit, page_keys};
use crate::call::{Call, View};
use crate::command::Trigger;
use crate::command::proposal::{Plan, replicate};
use crate::eval;
use crate::replica::Replica;
use crate::replica::garbage::{Estimate, Task, URGENT_SHARE};
use crate::sequencer::latches::LatchSpans;
use crate::store::Store;
use base::safe_points::Horizon;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, RangeId, Span, SpanSet, Timestamp};
use std::collections::VecDeque;
use std::sync::Arc;
use storage::mvcc::gc::{DeadRun, Probe};
use storage::mvcc::{self, Quantile, Quantiles};
use storage::{Engine, Keyspace};

/// Most single keys of one command.
const PAGE_KEYS: usize = 128;

/// The longest run of one range deletion, in pages. Writers of its keys wait while it is read.
const RUN_PAGES_MAX: usize = 8;

/// The places at which a span is probed.
const PROBES: u64 = 32;

/// VACUUM leaves a large span with a lower share of garbage to the sweep.
const VACUUM_SHARE_MIN: f64 = 0.002;

impl Store {
    /// Begins a round. An idle range is collected once more after its last write. Then it is left alone, so that it can
    /// hibernate.
    pub fn ranges_to_collect(&self, horizon: impl Into<Horizon>) -> Vec<RangeId> {
        let horizon: Horizon = horizon.into();
        let (env, safe_point) = (&self.ranges.env, horizon.safe_point);
        let store_bytes = env.engine.disk().used_bytes;
        let of = |replica: Arc<Replica>| {
            replica.journal.trim(env.clock.now());
            let (term, own) = (replica.leadership.serving()?, replica.safe_point());
            if !horizon.tables.is_empty() {
                let own = replica.replication.descriptor();
                let ahead = own.spans.iter().flat_map(|span| horizon.tables.within(span));
                replica.garbage.suspect_tables(ahead.map(|(table, _)| table));
            }
            let has_tasks = replica.garbage.begin_round(&horizon, env.clock.now(), store_bytes);

            // The longer the retention, the more seldom: a range that is idle within it should sleep.
            let (seen, gained) = (replica.seen(), safe_point.millis().saturating_sub(own.millis()));
            let is_worth_it = 4 * gained >= seen.millis().saturating_sub(safe_point.millis());
            let has_records = safe_point > own && seen >= own && is_worth_it;
            let has_intents = !replica.intents.is_zero(term) || !replica.checks.is_empty();
            let is_due =
                has_records || has_tasks || has_intents || eval::ticket::are_stored(&replica);
            is_due.then_some(replica.range)
        };
        self.replicas().into_iter().filter_map(of).collect()
    }

    /// Removes the old versions of a range where that pays. A task that fails stays for the next round.
    pub async fn collect_versions(
        &self,
        range: RangeId,
        horizon: impl Into<Horizon>,
    ) -> KvResult<()> {
        let horizon: Horizon = horizon.into();
        let Some(replica) = self.ranges.replica(range) else { return Ok(()) };
        while let Some(task) = replica.garbage.next_task() {
            let (span, replica) = (task.span(), &replica);
            let collector =
                Collector { replica, round: &horizon, span, safe_point: horizon.of(span) };
            match collector.run(&task).await {
                Ok(()) => replica.garbage.finish_task(&task),
                Err(error @ (KvError::Fatal(_) | KvError::DiskFull)) => return Err(error),
                // The range has split, frozen or lost its leader.
                Err(error) => {
                    tracing::debug!(%range, %error, "old versions stay for now");
                    break;
                }
            }
        }
        Ok(())
    }
}

/// Carries out one task.
struct Collector<'a> {
    replica: &'a Arc<Replica>,
    round: &'a Horizon,
    span: &'a Span,
    /// That of the span.
    safe_point: Timestamp,
}

impl Collector<'_> {
    async fn run(&self, task: &Task) -> KvResult<()> {
        let span = self.span;
        let parts: Vec<Span> = self.replica.replication.descriptor().spans.parts_of(span).collect();
        let bytes: u64 = parts.iter().map(|part| self.bytes_of(part)).sum();

        let thresholds = self.replica.env.config.gc;
        let pays = match task {
            Task::Keys(_, keys) if bytes > thresholds.seek_bytes * keys.len() as u64 => {
                return self.remove(keys.points().into(), PAGE_KEYS).await;
            }
            Task::Probe(_) if bytes > thresholds.small_bytes => {
                let probes = self.probe(&parts, bytes).await?;
                if self.replica.garbage.set_estimate(span, estimate(&probes, bytes)) {
                    true
                } else {
                    return self.remove_dense_part(span, &probes, bytes).await;
                }
            }
            Task::Vacuum(_) if bytes > thresholds.small_bytes => {
                estimate(&self.probe(&parts, bytes).await?, bytes).share >= VACUUM_SHARE_MIN
            }
            _ => true,
        };

        if pays {
            self.remove(parts.into(), 1).await?;
            self.replica.garbage.note_collected(span, self.round);
        }
        Ok(())
    }

    /// Garbage often lies together, as after the deletion of the oldest rows.
    async fn remove_dense_part(
        &self,
        span: &Span,
        probes: &[(Key, Probe)],
        bytes: u64,
    ) -> KvResult<()> {
        let is_dense = |(_, probe): &(Key, Probe)| probe.share() >= URGENT_SHARE;
        let Some(first) = probes.iter().position(is_dense) else { return Ok(()) };
        let end = first + probes[first..].iter().take_while(|probe| is_dense(probe)).count();

        // It may reach up to the neighbouring probes.
        let start = probes[..first].last().map_or(&span.start, |(row, _)| row);
        let part =
            Span::new(start.clone(), probes.get(end).map_or(&span.end, |(row, _)| row).clone());
        if self.replica.garbage.deduct(span, estimate(&probes[first..end], bytes)) {
            self.remove([part].into(), 1).await?;
        }
        Ok(())
    }

    fn bytes_of(&self, span: &Span) -> u64 {
        self.replica.env.engine.approximate_bytes(Keyspace::Data, &span.start, &span.end)
    }

    /// Probes at equal distances. The offset varies, so that no garbage can hide between the probes for good.
    async fn probe(&self, parts: &[Span], bytes: u64) -> KvResult<Vec<(Key, Probe)>> {
        let (env, stride) = (&self.replica.env, bytes / PROBES);
        let mut offset = stride * (self.safe_point.millis() % 101) / 101;
        let mut probes = Vec::new();
        for part in parts {
            let (own, mut positions) = (self.bytes_of(part), Vec::new());
            while offset < own {
                positions.push(offset as f64 / own as f64);
                offset += stride;
            }
            offset -= own;

            let (part, safe_point) = (part.clone(), self.safe_point);
            let found =
                env.read_blocking(move |engine| probe_at(engine, &part, &positions, safe_point));
            probes.extend(found.await?);
        }
        Ok(probes)
    }

    /// Collects spans page by page. A page reads at most `spans_max` of them.
    async fn remove(&self, mut spans: VecDeque<Span>, spans_max: usize) -> KvResult<()> {
        eval::gc::raise_safe_point(&Call::own(self.replica), self.round.safe_point).await?;
        while !spans.is_empty() {
            let call = Call::own(self.replica);
            let begun = call.now();
            if spans_max > 1 || !self.remove_run(&call, &mut spans[0]).await? {
                self.remove_page(&call, &mut spans, spans_max).await?;
            }
            crate::admission::pause(&call, begun).await;
            base::yield_if_due(|| self.replica.env.clock.is_time_slice_over()).await;
        }
        Ok(())
    }

    /// Must precede each removal. A table in which nothing goes needs no safe point of its own.
    async fn refuse_older_snapshots(&self, call: &Call) -> KvResult<()> {
        eval::gc::raise_table_safe_point(call, &self.span.start, self.round.ahead(self.span)).await
    }

    fn horizon(&self) -> Timestamp {
        if Bug::CollectorPassesSafePoint.is_planted() { Timestamp::MAX } else { self.safe_point }
    }

    /// Removes the dead rows with which a span begins by one range deletion, and cuts them off. False if they are few.
    async fn remove_run(&self, call: &Call, span: &mut Span) -> KvResult<bool> {
        let term = call.leading().await?;
        let view = call.pin(term).await?;
        let Some(run) = self.dead_run(&view, span).await? else { return Ok(false) };
        self.refuse_older_snapshots(call).await?;
        let collect = |run: &DeadRun| Plan::of(Trigger::Collect(run.span.clone()));
        if Bug::DeadRunNotLatched.is_planted() {
            span.start = run.span.end.clone();
            return replicate(self.replica, &view, (), collect(&run)).await.map(|()| true);
        }
        drop(view);

        // **The deletion takes whatever is written there before it.** So the rows are read again under a latch.
        let keys = LatchSpans::spans(std::slice::from_ref(&run.span));
        let latch = self.replica.sequencer.write(keys, Timestamp::MAX).await;
        let view = call.pin(term).await?;
        let Some(run) = self.dead_run(&view, &run.span).await? else { return Ok(false) };

        replicate(self.replica, &view, latch, collect(&run)).await?;
        span.start = run.span.end;
        Ok(true)
    }

    /// The run with which the range's first part of a span begins.
    async fn dead_run(&self, view: &View, span: &Span) -> KvResult<Option<DeadRun>> {
        let Some(part) = view.descriptor.spans.parts_of(span).next() else { return Ok(None) };
        let (env, snapshot, horizon) = (&self.replica.env, view.snapshot.clone(), self.horizon());
        let limits = (env.config.gc.run_versions_min, RUN_PAGES_MAX * env.config.gc_versions_max);
        env.read_blocking(move |_| Ok(mvcc::gc::dead_run(&snapshot, &part, horizon, limits)?)).await
    }

    /// Removes single versions from the first spans.
    async fn remove_page(
        &self,
        call: &Call,
        spans: &mut VecDeque<Span>,
        spans_max: usize,
    ) -> KvResult<()> {
        let view = call.pin(call.leading().await?).await?;
        let (config, horizon, mut plan) = (call.config(), self.horizon(), Plan::default());
        let limit = page_keys(call, config.gc_versions_max);
        let limits = (limit, if spans_max == 1 { config.gc.run_versions_min } else { usize::MAX });
        for _ in 0..spans_max {
            let Some(span) = take_part(spans, &view.descriptor.spans) else { break };
            let (snapshot, own) = (view.snapshot.clone(), span.clone());
            let collect =
                move || Ok(mvcc::gc::collect_before_run(&snapshot, &own, horizon, None, limits)?);

            // A single key is not worth a change of threads.
            let (batch, next) = if spans_max == 1 {
                self.replica.env.read_blocking(move |_| collect()).await?
            } else {
                collect()?
            };
            plan.effects.append(&batch);

            // The rest of a key has to be read from a state that has these removals.
            if let Some(next) = next {
                spans.push_front(Span::new(next, span.end));
                break;
            }
            if plan.effects.len() >= limit || plan.effects.bytes() >= config.command_bytes_max {
                break;
            }
        }

        // No request can see these versions, so the command needs no latches.
        if plan.effects.len() > 0 {
            self.refuse_older_snapshots(call).await?;
            let _turn = admit(call, plan.effects.len(), plan.effects.bytes()).await;
            replicate(self.replica, &view, (), plan).await?;
        }
        Ok(())
    }
}

fn probe_at(
    engine: &Engine,
    span: &Span,
    positions: &[f64],
    safe_point: Timestamp,
) -> KvResult<Vec<(Key, Probe)>> {
    let found = Quantiles::new(engine, span, false).at(positions)?;
    let probe = |row: Key| {
        let rest = Span::new(row.clone(), span.end.clone());
        Ok((row, mvcc::gc::probe(&engine.live(), &rest, safe_point)?))
    };
    found
        .iter()
        .filter_map(Quantile::row)
        .filter(|row| **row < span.end)
        .cloned()
        .map(probe)
        .collect()
}

/// The garbage for which some of the probes of a span stand.
fn estimate(probes: &[(Key, Probe)], bytes: u64) -> Estimate {
    let probes = || probes.iter().map(|(_, probe)| probe);
    let versions: u64 = probes().map(|probe| probe.dead_versions).sum();
    Estimate {
        bytes,
        share: probes().map(Probe::share).sum::<f64>() / PROBES as f64,
        version_bytes: probes().map(|probe| probe.dead_bytes).sum::<u64>() / versions.max(1),
    }
}

/// Takes the first keys of the queue that the range still has.
fn take_part(spans: &mut VecDeque<Span>, own: &SpanSet) -> Option<Span> {
    loop {
        let span = spans.pop_front()?;
        let Some(part) = own.parts_of(&span).next() else { continue };
        if part.end < span.end {
            spans.push_front(Span::new(part.end.clone(), span.end));
        }
        return Some(part);
    }
}
