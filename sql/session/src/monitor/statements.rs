//! Calls and times of statements, by their fingerprints.

mod outcomes;
pub(crate) mod redaction;

pub use outcomes::Outcomes;

use super::fingerprint::TEXT_BYTES_MAX;
use super::{Answer, Fingerprint, Question, gather};
use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use base::codec::{CodecError, Since, from_message, to_message};
use base::{ReadCounts, Striped};
use bincode::{Decode, Encode};
use catalog::Oid;
use parking_lot::Mutex;
use redaction::has_secret;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use txn::Costs;

/// So that sessions seldom wait for each other.
const PARTS: usize = 16;

/// Most statements of a node, as `pg_stat_statements.max`.
const STATEMENTS_MAX: usize = 5_000;

/// A stripe adds its calls to those of the node when it has so many, or so many statements.
const RECENT_CALLS_MAX: usize = 4_096;
const RECENT_STATEMENTS_MAX: usize = 128;

/// Calls are also summed by intervals of so many minutes. A window is some intervals, the running one included.
const INTERVAL_MINUTES: u64 = 5;
const WINDOW_MINUTES: [u64; 2] = [15, 60];

/// One call.
#[derive(Clone, Copy, Default)]
pub(crate) struct Measurement {
    pub(crate) millis: f64,
    pub(crate) rows: u64,
    pub(crate) costs: Costs,
    /// Its SQLSTATE.
    pub(crate) failure: Option<&'static str>,
}

/// The calls of so many minutes, or all of them.
pub type Window = (Option<u64>, StatementReport);

/// Role, database and the fingerprint's id.
pub(crate) type Key = (Oid, Oid, i64);

/// The calls of one statement. Failed ones count only in `outcomes`.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct StatementReport {
    pub key: (Oid, Oid, i64),
    pub text: String,
    /// The first one with its constants, if EXPLAIN takes it and it is short.
    pub sample: Option<String>,
    pub calls: u64,
    pub rows: u64,
    /// Milliseconds.
    pub total: f64,
    pub squares: f64,
    pub min: f64,
    pub max: f64,
    pub round_trips: Since<7, u64>,
    pub commits: Since<7, u64>,
    pub distributed_commits: Since<7, u64>,
    pub outcomes: Since<7, Outcomes>,
    pub reads: Since<8, ReadCounts>,
    /// Calls that have read something, and have sent no request.
    pub local_calls: Since<8, u64>,
}

impl StatementReport {
    fn count(&mut self, call: &Measurement) {
        self.outcomes.0.count(call);
        if call.failure.is_some() {
            return;
        }

        self.min = if self.calls == 0 { call.millis } else { self.min.min(call.millis) };
        self.max = self.max.max(call.millis);
        (self.calls, self.rows) = (self.calls + 1, self.rows.saturating_add(call.rows));
        self.total += call.millis;
        self.squares += call.millis * call.millis;
        self.round_trips.0 += call.costs.round_trips;
        self.commits.0 += call.costs.commits;
        self.distributed_commits.0 += call.costs.distributed_commits;

        let Costs { reads, round_trips, .. } = call.costs;
        self.reads.0 += reads;
        self.local_calls.0 += u64::from(reads.local > 0 && reads.remote + round_trips == 0);
    }

    fn add(&mut self, other: &StatementReport) {
        self.outcomes.0.add(&other.outcomes.0);
        if other.calls == 0 {
            return;
        }

        self.min = if self.calls == 0 { other.min } else { self.min.min(other.min) };
        self.max = self.max.max(other.max);
        (self.calls, self.rows) = (self.calls + other.calls, self.rows.saturating_add(other.rows));
        (self.total, self.squares) = (self.total + other.total, self.squares + other.squares);
        self.round_trips.0 += other.round_trips.0;
        self.commits.0 += other.commits.0;
        self.distributed_commits.0 += other.distributed_commits.0;
        self.reads.0 += other.reads.0;
        self.local_calls.0 += other.local_calls.0;
    }

    /// The share of its commits that involved several Raft groups.
    pub fn distributed_share(&self) -> Option<f64> {
        (self.commits.0 > 0).then(|| self.distributed_commits.0 as f64 / self.commits.0 as f64)
    }

    /// The milliseconds within which this part of the successful calls has ended.
    pub fn quantile(&self, part: f64) -> Option<f64> {
        Some(self.outcomes.0.quantile(part)?.max(self.min).min(self.max))
    }

    pub fn mean(&self) -> f64 {
        self.total / self.calls as f64
    }

    pub fn deviation(&self) -> f64 {
        (self.squares / self.calls as f64 - self.mean().powi(2)).max(0.0).sqrt()
    }
}

/// Those of one node.
#[derive(Default)]
pub(crate) struct StatementStatistics {
    parts: [Mutex<Part>; PARTS],
    evictions: AtomicU64,
    /// The number of the running interval.
    interval: AtomicU64,
    /// Locked before `parts`.
    recent: Striped<Mutex<RecentCalls>>,
    /// Those of this node's clients, wherever their statements have run.
    reads: Striped<Mutex<ReadCounts>>,
}

/// Further calls of known statements. All sessions may run the same one, and would meet at its part.
#[derive(Default)]
struct RecentCalls {
    sums: FxHashMap<Key, StatementReport>,
    calls: usize,
}

#[derive(Default)]
struct Part {
    known: FxHashMap<Key, Known>,
    calls: u64,
}

#[derive(Default)]
struct Known {
    all: StatementReport,
    /// The recent intervals in which it has run, by their numbers.
    intervals: Vec<(u64, StatementReport)>,
    last_call: u64,
    /// It is from before a restart, and has not run since.
    is_restored: bool,
}

impl Known {
    fn update(&mut self, interval: u64, change: impl Fn(&mut StatementReport)) {
        if self.intervals.last().is_none_or(|(last, _)| *last < interval) {
            self.intervals.retain(|(own, _)| is_within(*own, interval, WINDOW_MINUTES[1]));
            self.intervals.push((interval, StatementReport::default()));
        }

        change(&mut self.all);
        if let Some((_, sum)) = self.intervals.last_mut() {
            change(sum);
        }
    }

    fn window(&self, interval: u64, minutes: u64) -> Option<Window> {
        let mut sums = self.intervals.iter().filter(|(own, _)| is_within(*own, interval, minutes));
        let mut report = StatementReport {
            key: self.all.key,
            text: self.all.text.clone(),
            sample: self.all.sample.clone(),
            ..sums.next()?.1.clone()
        };
        sums.for_each(|(_, sum)| report.add(sum));
        Some((Some(minutes), report))
    }
}

fn is_within(interval: u64, running: u64, minutes: u64) -> bool {
    interval + minutes / INTERVAL_MINUTES > running
}

impl StatementStatistics {
    pub(crate) fn record(
        &self,
        (role, database): (Oid, Oid),
        fingerprint: &Fingerprint,
        sample: Option<&str>,
        call: Measurement,
    ) {
        let key = (role, database, fingerprint.id);
        let mut recent = self.recent.local().lock();
        recent.calls += 1;
        recent.sums.entry(key).and_modify(|sum| sum.count(&call)).or_insert_with(|| {
            self.enter(key, fingerprint, sample, &call);
            StatementReport::default()
        });
        if recent.calls >= RECENT_CALLS_MAX || recent.sums.len() >= RECENT_STATEMENTS_MAX {
            self.add_recent(&mut recent);
        }
    }

    pub(crate) fn count_reads(&self, reads: ReadCounts) {
        *self.reads.local().lock() += reads;
    }

    pub(super) fn reads(&self) -> ReadCounts {
        let mut sum = ReadCounts::default();
        self.reads.iter().for_each(|stripe| sum += *stripe.lock());
        sum
    }

    fn part(&self, key: Key) -> &Mutex<Part> {
        &self.parts[(key.2 >> 32) as usize % PARTS]
    }

    fn add_recent(&self, recent: &mut RecentCalls) {
        recent.calls = 0;
        for (key, sum) in recent.sums.drain() {
            if let Some(known) = self.part(key).lock().known.get_mut(&key) {
                known.update(self.interval.load(Ordering::Relaxed), |own| own.add(&sum));
            }
        }
    }

    /// Adds a call to those of the node, and the statement if it is new.
    fn enter(&self, key: Key, fingerprint: &Fingerprint, sample: Option<&str>, call: &Measurement) {
        let mut part = self.part(key).lock();
        part.calls += 1;
        if part.known.len() >= STATEMENTS_MAX / PARTS && !part.known.contains_key(&key) {
            // The tenth that has been idle longest goes.
            let mut last_calls: Vec<u64> =
                part.known.values().map(|known| known.last_call).collect();
            let limit = *last_calls.select_nth_unstable(STATEMENTS_MAX / PARTS / 10).1;
            part.known.retain(|_, known| known.last_call > limit);
            self.evictions.fetch_add(1, Ordering::Relaxed);
        }

        let sample = || {
            sample
                .filter(|text| text.len() <= TEXT_BYTES_MAX && !has_secret(text))
                .map(str::to_owned)
        };
        let first = || {
            let text = fingerprint.text.clone();
            let all = StatementReport { key, text, sample: sample(), ..StatementReport::default() };
            Known { all, ..Known::default() }
        };
        let number = part.calls;
        let known = part.known.entry(key).or_insert_with(first);
        if std::mem::take(&mut known.is_restored) {
            known.all.sample = sample();
        }
        known.update(self.interval.load(Ordering::Relaxed), |own| own.count(call));
        known.last_call = number;
    }

    fn flush(&self) {
        self.recent.iter().for_each(|recent| self.add_recent(&mut recent.lock()));
    }

    pub(super) fn advance(&self, uptime: Duration) {
        self.flush();
        self.interval.store(uptime.as_secs() / 60 / INTERVAL_MINUTES, Ordering::Relaxed);
    }

    pub(super) fn windows(&self) -> Vec<Window> {
        self.flush();

        let (mut windows, interval) = (Vec::new(), self.interval.load(Ordering::Relaxed));
        for part in &self.parts {
            for known in part.lock().known.values() {
                windows.push((None, known.all.clone()));
                windows
                    .extend(WINDOW_MINUTES.iter().filter_map(|own| known.window(interval, *own)));
            }
        }
        windows
    }

    /// As in PostgreSQL, without the statements that have only failed.
    pub(super) fn reports(&self) -> Answer {
        self.flush();

        let of_part = |part: &Mutex<Part>| {
            part.lock().known.values().map(|known| known.all.clone()).collect::<Vec<_>>()
        };
        Answer::Statements(
            self.parts.iter().flat_map(of_part).filter(|own| own.calls > 0).collect(),
            self.evictions.load(Ordering::Relaxed),
        )
    }

    /// 0 stands for any.
    pub(super) fn reset(&self, (role, database, id): Key) {
        let is_meant = |key: &Key| {
            [0, key.0].contains(&role) && [0, key.1].contains(&database) && [0, key.2].contains(&id)
        };
        let mut recent: Vec<_> = self.recent.iter().map(Mutex::lock).collect();
        recent.iter_mut().for_each(|recent| self.add_recent(recent));
        self.parts.iter().for_each(|part| part.lock().known.retain(|key, _| !is_meant(key)));
    }
}

impl Engine {
    /// What [`Engine::restore_statements`] reads. Samples are left out: their constants may be values of any table.
    pub fn statements_to_save(&self) -> Vec<u8> {
        let statistics = &self.statement_statistics;
        statistics.flush();

        let mut reports = Vec::new();
        for part in &statistics.parts {
            let report = |known: &Known| StatementReport { sample: None, ..known.all.clone() };
            reports.extend(part.lock().known.values().map(report));
        }
        to_message(&(reports, statistics.evictions.load(Ordering::Relaxed)))
    }

    /// Precedes the first session.
    pub fn restore_statements(&self, saved: &[u8]) -> Result<(), CodecError> {
        let (reports, evictions): (Vec<StatementReport>, u64) = from_message(saved)?;
        let statistics = &self.statement_statistics;
        statistics.evictions.store(evictions, Ordering::Relaxed);

        for all in reports {
            let mut part = statistics.part(all.key).lock();
            part.calls += 1;
            let known = Known { all, last_call: part.calls, is_restored: true, ..Known::default() };
            part.known.insert(known.all.key, known);
        }
        Ok(())
    }
}

/// Those of all nodes, and the sum of their evictions.
pub async fn of_cluster(shared: &SessionState) -> (Vec<StatementReport>, u64) {
    let (mut all, mut evictions) = (BTreeMap::<Key, StatementReport>::new(), 0);
    for (_, answer) in gather(shared, Question::Statements).await {
        let Answer::Statements(reports, own) = answer else { continue };
        evictions += own;
        for report in reports {
            all.entry(report.key).and_modify(|known| known.add(&report)).or_insert(report);
        }
    }
    (all.into_values().collect(), evictions)
}

/// The windows of all nodes.
pub async fn windows_of_cluster(shared: &SessionState) -> Vec<Window> {
    let mut all = BTreeMap::<(Option<u64>, Key), StatementReport>::new();
    for (_, answer) in gather(shared, Question::StatementWindows).await {
        let Answer::StatementWindows(windows) = answer else { continue };
        for (minutes, report) in windows {
            all.entry((minutes, report.key))
                .and_modify(|known| known.add(&report))
                .or_insert(report);
        }
    }
    all.into_iter().map(|((minutes, _), report)| (minutes, report)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(millis: f64) -> Measurement {
        Measurement { millis, rows: 1, ..Measurement::default() }
    }

    #[test]
    fn windows_have_their_own_percentiles_and_failures() {
        let (statistics, query) =
            (StatementStatistics::default(), Fingerprint::of("SELECT a", true));
        let record = |call| statistics.record((1, 1), &query, None, call);
        let counts = || -> Vec<_> {
            let windows = statistics.windows().into_iter();
            windows
                .map(|(minutes, own)| (minutes, own.calls, own.outcomes.0.failures.len()))
                .collect()
        };

        record(Measurement { failure: Some("23505"), ..call(0.1) });
        assert!(matches!(statistics.reports(), Answer::Statements(all, _) if all.is_empty()));
        (1..=100).for_each(|millis| record(call(f64::from(millis))));
        statistics.advance(Duration::from_secs(15 * 60));
        record(call(500.0));
        assert_eq!(counts(), [(None, 101, 1), (Some(15), 1, 0), (Some(60), 101, 1)]);

        let windows = statistics.windows();
        assert_eq!((windows[0].1.min, windows[1].1.quantile(0.5)), (1.0, Some(500.0)));
        assert!((46.0..56.0).contains(&windows[0].1.quantile(0.5).unwrap()));
        assert!((91.0..110.0).contains(&windows[0].1.quantile(0.99).unwrap()));

        statistics.advance(Duration::from_secs(60 * 60));
        assert_eq!(counts(), [(None, 101, 1), (Some(60), 1, 0)]);
    }

    #[test]
    fn a_flood_of_new_statements_is_bounded_and_spares_a_busy_one() {
        let (statistics, busy) =
            (StatementStatistics::default(), Fingerprint::of("SELECT busy", true));
        for number in 0..20_000 {
            statistics.record((1, 1), &busy, None, call(f64::from(number % 2 * 2)));
            statistics.record(
                (1, 1),
                &Fingerprint::of(&format!("SELECT c{number}"), true),
                None,
                call(1.0),
            );
        }
        let Answer::Statements(reports, evictions) = statistics.reports() else { panic!() };
        let busy = reports.iter().find(|report| report.text == busy.text).unwrap();
        assert!(reports.len() <= STATEMENTS_MAX && evictions > 0);
        assert_eq!(
            (busy.calls, busy.min, busy.max, busy.mean(), busy.deviation()),
            (20_000, 0.0, 2.0, 1.0, 1.0)
        );
    }
}
