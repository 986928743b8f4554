//! Calls and times of statements, by their fingerprints.

pub(crate) mod redaction;

use super::fingerprint::TEXT_BYTES_MAX;
use super::{Answer, Fingerprint, Question, gather};
use crate::state::session_state::SessionState;
use base::codec::Since;
use base::{Striped, Version};
use bincode::{Decode, Encode};
use catalog::Oid;
use parking_lot::Mutex;
use redaction::has_secret;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use txn::Costs;

/// So that sessions seldom wait for each other.
const PARTS: usize = 16;

/// Most statements of a node, as `pg_stat_statements.max`.
const STATEMENTS_MAX: usize = 5_000;

/// A stripe adds its calls to those of the node when it has so many, or so many statements.
const RECENT_CALLS_MAX: usize = 4_096;
const RECENT_STATEMENTS_MAX: usize = 128;

/// Role, database and the fingerprint's id.
pub(crate) type Key = (Oid, Oid, i64);

/// All calls of one statement.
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
    pub round_trips: Since<{ Version::INTEGRITY.0 }, u64>,
    pub commits: Since<{ Version::INTEGRITY.0 }, u64>,
    pub distributed_commits: Since<{ Version::INTEGRITY.0 }, u64>,
}

impl StatementReport {
    fn add(&mut self, other: &StatementReport) {
        self.min = if self.calls == 0 { other.min } else { self.min.min(other.min) };
        self.max = self.max.max(other.max);
        (self.calls, self.rows) = (self.calls + other.calls, self.rows.saturating_add(other.rows));
        (self.total, self.squares) = (self.total + other.total, self.squares + other.squares);
        self.round_trips.0 += other.round_trips.0;
        self.commits.0 += other.commits.0;
        self.distributed_commits.0 += other.distributed_commits.0;
    }

    /// The share of its commits that involved several Raft groups.
    pub fn distributed_share(&self) -> Option<f64> {
        (self.commits.0 > 0).then(|| self.distributed_commits.0 as f64 / self.commits.0 as f64)
    }

    pub fn mean(&self) -> f64 {
        self.total / self.calls as f64
    }

    pub fn deviation(&self) -> f64 {
        (self.squares / self.calls as f64 - self.mean().powi(2)).max(0.0).sqrt()
    }
}

/// Those of one node. Each has the number of its last call.
#[derive(Default)]
pub(crate) struct StatementStatistics {
    parts: [Mutex<Part>; PARTS],
    evictions: AtomicU64,
    /// Locked before `parts`.
    recent: Striped<Mutex<RecentCalls>>,
}

/// Further calls of known statements. All sessions may run the same one, and would meet at its part.
#[derive(Default)]
struct RecentCalls {
    sums: FxHashMap<Key, StatementReport>,
    calls: usize,
}

#[derive(Default)]
struct Part {
    known: FxHashMap<Key, (StatementReport, u64)>,
    calls: u64,
}

impl StatementStatistics {
    pub(crate) fn record(
        &self,
        (role, database): (Oid, Oid),
        fingerprint: &Fingerprint,
        sample: Option<&str>,
        (millis, rows, costs): (f64, u64, Costs),
    ) {
        let key = (role, database, fingerprint.id);
        let call = StatementReport {
            calls: 1,
            rows,
            total: millis,
            squares: millis * millis,
            min: millis,
            max: millis,
            round_trips: Since(costs.round_trips),
            commits: Since(costs.commits),
            distributed_commits: Since(costs.distributed_commits),
            ..StatementReport::default()
        };

        let mut recent = self.recent.local().lock();
        recent.calls += 1;
        recent.sums.entry(key).and_modify(|sum| sum.add(&call)).or_insert_with(|| {
            self.enter(key, fingerprint, sample, &call);
            StatementReport::default()
        });
        if recent.calls >= RECENT_CALLS_MAX || recent.sums.len() >= RECENT_STATEMENTS_MAX {
            self.add_recent(&mut recent);
        }
    }

    fn part(&self, key: Key) -> &Mutex<Part> {
        &self.parts[(key.2 >> 32) as usize % PARTS]
    }

    fn add_recent(&self, recent: &mut RecentCalls) {
        recent.calls = 0;
        for (key, sum) in recent.sums.drain().filter(|(_, sum)| sum.calls > 0) {
            if let Some((known, _)) = self.part(key).lock().known.get_mut(&key) {
                known.add(&sum);
            }
        }
    }

    /// Adds a call to those of the node, and the statement if it is new.
    fn enter(
        &self,
        key: Key,
        fingerprint: &Fingerprint,
        sample: Option<&str>,
        call: &StatementReport,
    ) {
        let mut part = self.part(key).lock();
        part.calls += 1;
        if part.known.len() >= STATEMENTS_MAX / PARTS && !part.known.contains_key(&key) {
            // The tenth that has been idle longest goes.
            let mut last_calls: Vec<u64> = part.known.values().map(|(_, last)| *last).collect();
            let limit = *last_calls.select_nth_unstable(STATEMENTS_MAX / PARTS / 10).1;
            part.known.retain(|_, (_, last)| *last > limit);
            self.evictions.fetch_add(1, Ordering::Relaxed);
        }

        let first = || {
            let sample = sample
                .filter(|text| text.len() <= TEXT_BYTES_MAX && !has_secret(text))
                .map(str::to_owned);
            (
                StatementReport {
                    key,
                    text: fingerprint.text.clone(),
                    sample,
                    ..StatementReport::default()
                },
                0,
            )
        };
        let number = part.calls;
        let (known, last) = part.known.entry(key).or_insert_with(first);
        known.add(call);
        *last = number;
    }

    pub(super) fn reports(&self, active: Version) -> Answer {
        self.recent.iter().for_each(|recent| self.add_recent(&mut recent.lock()));

        let readable = |mut report: StatementReport| {
            if active < Version::INTEGRITY {
                (report.round_trips, report.commits, report.distributed_commits) =
                    (Since(0), Since(0), Since(0));
            }
            report
        };
        let of_part = |part: &Mutex<Part>| {
            part.lock().known.values().map(|(report, _)| report.clone()).collect::<Vec<_>>()
        };
        Answer::Statements(
            self.parts.iter().flat_map(of_part).map(readable).collect(),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_new_statements_is_bounded_and_spares_a_busy_one() {
        let (statistics, busy) =
            (StatementStatistics::default(), Fingerprint::of("SELECT busy", true));
        for number in 0..20_000 {
            statistics.record(
                (1, 1),
                &busy,
                None,
                (f64::from(number % 2 * 2), 1, Costs::default()),
            );
            statistics.record(
                (1, 1),
                &Fingerprint::of(&format!("SELECT c{number}"), true),
                None,
                (1.0, 1, Costs::default()),
            );
        }
        let Answer::Statements(reports, evictions) = statistics.reports(Version::LATEST) else {
            panic!()
        };
        let busy = reports.iter().find(|report| report.text == busy.text).unwrap();
        assert!(reports.len() <= STATEMENTS_MAX && evictions > 0);
        assert_eq!(
            (busy.calls, busy.min, busy.max, busy.mean(), busy.deviation()),
            (20_000, 0.0, 2.0, 1.0, 1.0)
        );
    }
}
