//! Where a leader has written, so that garbage collection costs in proportion to the writes and not to the data.
//!
//! For each index it notes the keys while they are few, and else only their bounds. Writes are *ripe* when the safe
//! point of their table has passed them. Then single keys are collected at once, and a span once probes find enough garbage in it.

use base::layout::{INDEX_PREFIX_LEN, table_span};
use base::safe_points::Horizon;
use base::zoo::Bug;
use base::{Key, MonoTime, RowBuffer, Span, Timestamp};
use parking_lot::Mutex;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

/// A span with no more bytes is always worth reading.
pub(crate) const SMALL_BYTES: u64 = 4 << 20;

/// A larger one is due at once with this share of garbage.
pub(crate) const URGENT_SHARE: f64 = 0.25;

/// From this share on, it is due when share times age reaches [`GcThresholds::share_time`].
const SHARE_MIN: f64 = 1.0 / 32.0;

/// With less garbage it is swept, at this pace for the whole node.
const SWEEP_BYTES_PER_SECOND: u64 = 1 << 20;
/// Sweeps may be so far ahead of their pace, which is more than a round.
const SWEEP_LEAD: Duration = Duration::from_secs(60);

/// So many writes pay for another estimate.
const WRITES_PER_ESTIMATE: u64 = 1024;

/// Most bytes in all lists of keys of a node.
const LISTED_BYTES_MAX: usize = 4 << 20;

/// Most generations that wait for the safe point. An old snapshot may hold it back for long.
const GENERATIONS_MAX: usize = 64;

type Index = [u8; INDEX_PREFIX_LEN];

/// What decides between the methods of garbage collection. A simulation needs low ones to reach them all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GcThresholds {
    /// A span with no more bytes is read without probes. At least a byte for each probe.
    pub small_bytes: u64,
    /// A seek costs as much as a scan of so many bytes.
    pub seek_bytes: u64,
    /// Most written keys that are listed for one index.
    pub listed_keys_max: usize,
    /// Neighbouring dead rows with so many versions go by a range deletion. That empties the row cache of their table.
    pub run_versions_min: usize,
    /// How long a span waits, times its share of garbage.
    pub share_time: Duration,
    /// How long one with next to no garbage waits at least.
    pub sweep_age_min: Duration,
}

impl Default for GcThresholds {
    fn default() -> GcThresholds {
        GcThresholds {
            small_bytes: SMALL_BYTES,
            seek_bytes: 8 << 10,
            listed_keys_max: 4096,
            run_versions_min: 1024,
            share_time: Duration::from_secs(120),
            sweep_age_min: Duration::from_secs(3600),
        }
    }
}

/// What the replicas of a node share.
#[derive(Default)]
pub(crate) struct Budget {
    thresholds: GcThresholds,
    listed_bytes: AtomicUsize,
    /// When the sweeps so far would end at their pace.
    sweeps_end: Mutex<MonoTime>,
}

impl Budget {
    pub(crate) fn new(thresholds: GcThresholds) -> Budget {
        Budget { thresholds, ..Budget::default() }
    }

    fn admits_sweep(&self, bytes: u64, now: MonoTime) -> bool {
        let mut end = self.sweeps_end.lock();
        let admits = *end < now + SWEEP_LEAD;
        if admits {
            *end = now.max(*end) + sweep_time(bytes);
        }
        admits
    }
}

fn sweep_time(bytes: u64) -> Duration {
    Duration::from_secs(bytes / SWEEP_BYTES_PER_SECOND)
}

/// Written keys, charged to the node's budget.
pub(crate) struct KeyList {
    keys: RowBuffer,
    budget: Arc<Budget>,
}

impl KeyList {
    /// False if there is no room.
    fn push(&mut self, key: &[u8]) -> bool {
        let listed = &self.budget.listed_bytes;
        let has_room = self.keys.len() < self.budget.thresholds.listed_keys_max
            && listed.load(Relaxed) < LISTED_BYTES_MAX;
        if has_room {
            listed.fetch_add(key.len(), Relaxed);
            self.keys.push(key, &[]);
        }
        has_room
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    /// In order, each once.
    pub(crate) fn points(&self) -> Vec<Span> {
        let mut keys: Vec<&[u8]> = self.keys.iter().map(|(key, _)| key).collect();
        keys.sort_unstable();
        keys.dedup();
        keys.into_iter().map(|key| Span::point(Key::copy_from(key))).collect()
    }
}

impl Drop for KeyList {
    fn drop(&mut self) {
        self.budget.listed_bytes.fetch_sub(self.keys.bytes(), Relaxed);
    }
}

/// A piece of a round.
pub(crate) enum Task {
    /// Collect these keys, which lie in the span.
    Keys(Span, KeyList),
    /// Estimate the garbage of a backlog.
    Probe(Span),
    /// Collect it unless it has next to no garbage.
    Vacuum(Span),
    Scan(Span),
}

impl Task {
    pub(crate) fn span(&self) -> &Span {
        let (Task::Keys(span, _) | Task::Probe(span) | Task::Vacuum(span) | Task::Scan(span)) =
            self;
        span
    }
}

/// What probes tell of a span.
#[derive(Clone, Copy, Default)]
pub(crate) struct Estimate {
    pub(crate) bytes: u64,
    /// The share of them that is garbage.
    pub(crate) share: f64,
    /// The mean size of a dead version.
    pub(crate) version_bytes: u64,
}

/// The writes of one replica that were not collected yet.
pub(crate) struct Garbage {
    state: Mutex<State>,
    budget: Arc<Budget>,
}

#[derive(Default)]
struct State {
    young: Generation,
    /// The oldest first.
    waiting: VecDeque<Generation>,
    backlogs: BTreeMap<Index, Backlog>,
    /// What VACUUM has asked for since the last round: the end for each start.
    expedited: BTreeMap<Key, Key>,
    tasks: VecDeque<Arc<Task>>,
    /// The timestamp of [`Garbage::suspect_all`], until it is ripe or divided among tables.
    suspected: Option<Timestamp>,
}

/// The writes between two rounds.
#[derive(Default)]
struct Generation {
    indexes: BTreeMap<Index, Writes>,
    max_ts: Timestamp,
}

impl Generation {
    fn add(&mut self, index: Index, writes: Writes, ts: Timestamp) {
        self.max_ts = self.max_ts.max(ts);
        match self.indexes.entry(index) {
            Entry::Occupied(known) => known.into_mut().merge(&writes),
            Entry::Vacant(free) => {
                free.insert(writes);
            }
        }
    }
}

/// Writes to one index.
struct Writes {
    first: Vec<u8>,
    last: Vec<u8>,
    count: u64,
    /// All of their keys, or none.
    keys: Option<KeyList>,
}

impl Writes {
    fn span(&self) -> Span {
        Span::new(Key::copy_from(&self.first), Key::copy_from(&self.last).after())
    }

    fn widen(&mut self, key: &[u8]) {
        if key > &self.last[..] {
            key.clone_into(&mut self.last);
        } else if key < &self.first[..] {
            key.clone_into(&mut self.first);
        }
    }

    fn merge(&mut self, other: &Writes) {
        self.widen(&other.first);
        self.widen(&other.last);
        self.count = self.count.saturating_add(other.count);
        self.keys.take_if(|own| {
            other.keys.as_ref().is_none_or(|other| !other.keys.iter().all(|(key, _)| own.push(key)))
        });
    }
}

/// Ripe writes whose keys are unknown.
struct Backlog {
    writes: Writes,
    since: MonoTime,
    estimate: Option<Estimate>,
    /// The writes since that estimate.
    unprobed: u64,
}

impl Backlog {
    /// Probes overrate hot rows, but a write leaves two dead versions at most.
    fn share(&self) -> f64 {
        let Estimate { bytes, share, version_bytes } = self.estimate.unwrap_or_default();
        share.min(2.0 * self.writes.count as f64 * version_bytes as f64 / bytes.max(1) as f64)
    }

    fn task(&self, now: MonoTime, store_bytes: u64, budget: &Budget) -> Option<Task> {
        let (share, age) = (self.share(), now.since(self.since));
        let Some(estimate) = self.estimate else { return Some(Task::Probe(self.writes.span())) };

        // No span has its second sweep before all others could have their first.
        let is_old = age >= budget.thresholds.sweep_age_min.max(sweep_time(store_bytes));
        if (share >= SHARE_MIN && age.mul_f64(share) >= budget.thresholds.share_time)
            || (is_old && budget.admits_sweep(estimate.bytes, now))
        {
            return Some(Task::Scan(self.writes.span()));
        }
        (self.unprobed >= WRITES_PER_ESTIMATE).then(|| Task::Probe(self.writes.span()))
    }
}

impl Garbage {
    pub(crate) fn new(budget: Arc<Budget>) -> Garbage {
        Garbage { state: Mutex::default(), budget }
    }

    /// Notes the rows to which a command adds versions.
    pub(crate) fn note<'a>(&self, rows: impl Iterator<Item = &'a [u8]>, ts: Timestamp) {
        let (young, mut rows) = (&mut self.state.lock().young, rows.peekable());
        while let Some(&first) = rows.peek() {
            let index = index_of(first);
            young.max_ts = young.max_ts.max(ts);
            let writes = young.indexes.entry(index).or_insert_with(|| {
                let keys =
                    Some(KeyList { keys: RowBuffer::default(), budget: self.budget.clone() });
                Writes { first: first.to_vec(), last: first.to_vec(), count: 0, keys }
            });

            // The versions of one index mostly follow each other.
            while let Some(row) = rows.next_if(|row| index_of(row) == index) {
                writes.widen(row);
                writes.count += 1;
                writes.keys.take_if(|keys| !keys.push(row));
            }
        }
    }

    /// Any key may have garbage up to this timestamp: an earlier leader has not told what it has left.
    pub(crate) fn suspect_all(&self, ts: Timestamp) {
        let all =
            Writes { first: Vec::new(), last: Key::max().to_vec(), count: u64::MAX, keys: None };
        let mut state = self.state.lock();
        state.young.add([0xff; INDEX_PREFIX_LEN], all, ts);
        state.suspected = Some(ts);
    }

    /// That suspicion ripens with the lowest safe point. These tables are ahead, and need not wait for it.
    pub(crate) fn suspect_tables(&self, tables: impl Iterator<Item = u32>) {
        let mut state = self.state.lock();
        let Some(ts) = state.suspected.take() else { return };
        for table in tables {
            // No index has such a prefix, so the bounds stay those of the table.
            let ([a, b, c, d], prefix) = (table.to_be_bytes(), table_span(table).start.to_vec());
            let whole = Writes { first: prefix.clone(), last: prefix, count: u64::MAX, keys: None };
            state.young.add([0xfe, a, b, c, d, 0, 0], whole, ts);
        }
    }

    /// For a replica that leads no more.
    pub(crate) fn clear(&self) {
        *self.state.lock() = State::default();
    }

    /// For VACUUM.
    pub(crate) fn expedite(&self, span: &Span) {
        self.state.lock().expedited.insert(span.start.clone(), span.end.clone());
    }

    /// True if there are tasks. Those of the last round come first.
    pub(crate) fn begin_round(&self, horizon: &Horizon, now: MonoTime, store_bytes: u64) -> bool {
        let state = &mut *self.state.lock();
        if state.tasks.is_empty() {
            state.ripen(horizon, now);
            let due = state
                .backlogs
                .values()
                .filter_map(|backlog| backlog.task(now, store_bytes, &self.budget));
            state.tasks.extend(due.map(Arc::new));
            state.plan_vacuums();
        }

        // Writes are noted before they are applied, so they ripen a round later at the earliest.
        state.end_generation();
        !state.tasks.is_empty()
    }

    /// It stays the next one until it is finished.
    pub(crate) fn next_task(&self) -> Option<Arc<Task>> {
        self.state.lock().tasks.front().cloned()
    }

    pub(crate) fn finish_task(&self, task: &Arc<Task>) {
        let tasks = &mut self.state.lock().tasks;
        if tasks.front().is_some_and(|front| Arc::ptr_eq(front, task)) {
            tasks.pop_front();
        }
    }

    /// Takes the result of [`Task::Probe`]. True if the span is due at once.
    pub(crate) fn set_estimate(&self, span: &Span, estimate: Estimate) -> bool {
        let mut state = self.state.lock();
        let Some(backlog) = state.backlog_of(span) else { return false };
        (backlog.estimate, backlog.unprobed) = (Some(estimate), 0);
        backlog.share() >= URGENT_SHARE
    }

    /// Takes a part of the garbage out of that estimate, to be collected now. False if too few writes are left to pay
    /// for it. The next round probes the rest.
    pub(crate) fn deduct(&self, span: &Span, part: Estimate) -> bool {
        let mut state = self.state.lock();
        let writes =
            (URGENT_SHARE * part.share * part.bytes as f64) as u64 / part.version_bytes.max(1) + 1;
        let Some(backlog) = state.backlog_of(span).filter(|own| own.writes.count >= writes) else {
            return false;
        };
        backlog.writes.count -= writes;
        backlog.estimate = None;
        true
    }

    /// The span has no garbage below its safe point any more. A table within it may have a higher one.
    pub(crate) fn note_collected(&self, span: &Span, horizon: &Horizon) {
        let is_done = |own: Span| {
            span.contains(&own.start) && own.end <= span.end && horizon.of(&own) <= horizon.of(span)
        };
        self.state.lock().backlogs.retain(|_, backlog| !is_done(backlog.writes.span()));
    }
}

impl State {
    fn backlog_of(&mut self, span: &Span) -> Option<&mut Backlog> {
        self.backlogs.values_mut().find(|own| own.writes.first == span.start[..])
    }

    fn end_generation(&mut self) {
        let young = std::mem::take(&mut self.young);
        if !young.indexes.is_empty() {
            self.waiting.push_back(young);
        }
        if self.waiting.len() <= GENERATIONS_MAX {
            return;
        }

        // The two that cover the shortest time become one, so that garbage ripens as evenly as it was made.
        let end = |at: usize| self.waiting[at].max_ts.0;
        let closest = (1..GENERATIONS_MAX).min_by_key(|at| end(at + 1).saturating_sub(end(at - 1)));
        if let Some(at) = closest
            && let Some(later) = self.waiting.remove(at + 1)
        {
            for (index, writes) in later.indexes {
                self.waiting[at].add(index, writes, later.max_ts);
            }
        }
    }

    fn ripen(&mut self, horizon: &Horizon, now: MonoTime) {
        self.suspected.take_if(|ts| *ts <= horizon.safe_point);

        let mut ripe = Vec::new();
        for Generation { indexes, max_ts } in &mut self.waiting {
            if *max_ts <= horizon.safe_point || Bug::GarbageRipensEarly.is_planted() {
                ripe.extend(std::mem::take(indexes));
            } else if !horizon.tables.is_empty() {
                ripe.extend(indexes.extract_if(.., |_, own| *max_ts <= horizon.of(&own.span())));
            }
        }
        self.waiting.retain(|old| !old.indexes.is_empty());

        for (index, mut writes) in ripe {
            if let Some(keys) = writes.keys.take() {
                self.tasks.push_back(Arc::new(Task::Keys(writes.span(), keys)));
            } else if let Some(backlog) = self.backlogs.get_mut(&index) {
                backlog.writes.merge(&writes);
                backlog.unprobed = backlog.unprobed.saturating_add(writes.count);
            } else {
                self.backlogs
                    .insert(index, Backlog { writes, since: now, estimate: None, unprobed: 0 });
            }
        }
    }

    /// Listed keys are collected anyway, and a span without writes has no garbage.
    fn plan_vacuums(&mut self) {
        for (start, end) in std::mem::take(&mut self.expedited) {
            let unripe =
                self.waiting.iter().chain([&self.young]).flat_map(|own| own.indexes.values());
            let mut all = unripe.chain(self.backlogs.values().map(|backlog| &backlog.writes));
            if all.any(|own| {
                own.keys.is_none() && own.first[..] < end[..] && start[..] <= own.last[..]
            }) {
                self.tasks.push_back(Arc::new(Task::Vacuum(Span::new(start, end))));
            }
        }
    }
}

fn index_of(row: &[u8]) -> Index {
    row.first_chunk().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::layout::index_prefix;

    fn row(table: u32, number: u32) -> Key {
        [&index_prefix(table, 1)[..], &number.to_be_bytes()].concat().into()
    }

    fn written(rows: &[Key]) -> Garbage {
        let garbage = Garbage::new(Arc::default());
        garbage.note(rows.iter().map(|row| &row[..]), Timestamp(10));
        assert!(round(&garbage, 10, 0, 0).is_empty());
        garbage
    }

    fn round(garbage: &Garbage, safe_point: u64, seconds: u64, store_bytes: u64) -> Vec<Arc<Task>> {
        garbage.begin_round(
            &Timestamp(safe_point).into(),
            MonoTime(seconds * 1_000_000_000),
            store_bytes,
        );
        std::iter::from_fn(|| garbage.next_task().inspect(|task| garbage.finish_task(task)))
            .collect()
    }

    #[test]
    fn few_keys_are_collected_singly_and_only_once() {
        let garbage = written(&[row(1, 5), row(1, 3), row(1, 5), row(9, 1)]);
        assert!(round(&garbage, 9, 0, 0).is_empty());
        let points = round(&garbage, 10, 0, 0).into_iter().flat_map(|task| match &*task {
            Task::Keys(_, keys) => keys.points(),
            _ => panic!("the keys are known"),
        });
        assert_eq!(points.collect::<Vec<_>>(), [row(1, 3), row(1, 5), row(9, 1)].map(Span::point));

        garbage.expedite(&table_span(1));
        assert!(round(&garbage, 99, 0, 0).is_empty());
        assert_eq!(garbage.budget.listed_bytes.load(Relaxed), 0);
    }

    #[test]
    fn a_span_waits_the_longer_the_less_garbage_it_has() {
        let rows: Vec<Key> = (0..5_000).map(|number| row(1, number)).collect();
        for (share, store_bytes, seconds) in
            [(0.125, 0, 960), (0.0, 0, 3_600), (0.03, 10_000 << 20, 10_000)]
        {
            let garbage = written(&rows);
            let tasks = round(&garbage, 10, 0, 0);
            let Task::Probe(span) = &*tasks[0] else { panic!("the keys are too many") };
            assert!(
                !garbage
                    .set_estimate(span, Estimate { bytes: 10 << 20, share, version_bytes: 1_000 })
            );

            let is_due = |seconds| !round(&garbage, 10, seconds, store_bytes).is_empty();
            assert_eq!([is_due(seconds - 1), is_due(seconds)], [false, true]);
            garbage.note_collected(span, &Horizon::default());
            assert!(!is_due(seconds));
        }
    }

    #[test]
    fn garbage_ripens_evenly_under_a_long_retention() {
        let garbage = Garbage::new(Arc::default());
        let mut most = 0;
        for now in 1..2_000 {
            garbage.note([&row(1, now)[..]].into_iter(), Timestamp(now.into()));
            let tasks = round(&garbage, now.saturating_sub(640).into(), 0, 0);
            let keys =
                |task: &Arc<Task>| if let Task::Keys(_, keys) = &**task { keys.len() } else { 0 };
            most = most.max(tasks.iter().map(keys).sum());
        }
        assert!((10..=32).contains(&most), "{most}");
    }

    #[test]
    fn sweeps_keep_their_pace() {
        let budget = Budget::default();
        let admits =
            |second: &u64| budget.admits_sweep(100 << 20, MonoTime(second * 1_000_000_000));
        assert_eq!((0..1_000).filter(admits).count(), 11);
    }
}
