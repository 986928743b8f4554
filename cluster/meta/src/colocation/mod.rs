//! Finds out what belongs in one range, and which keys are not there yet (`docs/design/placement.md#colocation`).
//!
//! ```text
//!   tables ───────────────────────► Grouping ──► Targets ──► placement::Colocation
//!   commits ──► History ──► Observations ┘          ▲
//!                           (replicated)          Layout
//! ```

mod classes;
mod cost;
mod grouping;
mod history;
mod new_indexes;
mod observation;
mod obstacle;
mod owners;
mod probes;
mod targets;

pub(crate) use grouping::Grouping;
pub use observation::{Observation, Observations};
pub use obstacle::Obstacle;
pub use probes::IndexKey;

use crate::placement::{Goal, Layout, Leftover};
use base::colocation::{ColocationReport, CommitSample, TableKeys};
use base::layout::split_key;
use base::regions::TablespaceReport;
use base::{MonoTime, Span, SpanSet, Timestamp};
use history::History;
use new_indexes::NewIndexes;
use owners::Owners;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use targets::{Memory, Targets};

/// An observation that no commit has confirmed for so many days is dropped.
const DAYS_KEPT: u64 = 30;

/// Most commits of the last window that are kept.
const RECENT_MAX: usize = 2048;

/// While the catalog keeps changing, the tables are asked for this often.
const TABLES_EVERY: Duration = Duration::from_millis(900);
/// Or after so long for each of them, since all are grouped anew. That keeps it near a hundredth of a processor.
const PAUSE_PER_TABLE: Duration = Duration::from_millis(1);

/// So long after the first report, all nodes have told their new indexes.
const REPORTS_WAIT: Duration = Duration::from_secs(3);

/// What one leader of meta knows about colocation.
#[derive(Debug, Default)]
pub struct Colocator {
    tables: Vec<TableKeys>,
    tablespaces: TablespaceReport,
    new_indexes: NewIndexes,
    first_report: Option<MonoTime>,
    /// `None` until a node has told the tables.
    catalog_version: Option<Timestamp>,
    ask_at: MonoTime,
    /// The observations from which the grouping was formed; `None` if the tables have changed since.
    grouped_by: Option<Observations>,
    grouping: Grouping,
    recent: VecDeque<(MonoTime, CommitSample)>,
    /// So many of them are not in the history yet.
    unread: usize,
    learn_at: MonoTime,
    history: History,
    memory: Memory,
    owners: Owners,
}

impl Colocator {
    /// Takes a node's report. True if that node should send its tables.
    pub fn hear(&mut self, report: ColocationReport, now: MonoTime) -> bool {
        self.first_report.get_or_insert(now);
        self.note_new_indexes(&report.new_indexes.0, now);
        for key in report.commits.iter().flat_map(|commit| &commit.written) {
            if let Some((storage, index, _)) = split_key(key) {
                self.memory.probes.note_rows((storage, index));
            }
        }

        self.unread += report.commits.len();
        self.recent.extend(report.commits.into_iter().map(|commit| (now, commit)));
        self.recent.drain(..self.recent.len().saturating_sub(RECENT_MAX));
        if self.catalog_version >= Some(report.catalog_version) {
            return false;
        }

        let is_wanted = report.tables.is_none() && self.ask_at <= now;
        if is_wanted {
            self.ask_at = now + TABLES_EVERY.max(PAUSE_PER_TABLE * self.tables.len() as u32);
        }
        if let Some(tables) = report.tables {
            self.grouped_by.take_if(|_| tables != self.tables);
            (self.tables, self.catalog_version) = (tables, Some(report.catalog_version));
            self.tablespaces = report.tablespaces.0;
        }
        is_wanted
    }

    /// Up to here it knows the catalog.
    pub(crate) fn catalog_version(&self) -> Option<Timestamp> {
        self.catalog_version
    }

    /// The latest catalog that a node has told, with its version.
    pub(crate) fn catalog(&self) -> Option<(Timestamp, &[TableKeys], &TablespaceReport)> {
        Some((self.catalog_version?, &self.tables, &self.tablespaces))
    }

    /// Revises the observations by the new commits, twice a window.
    pub fn learn(
        &mut self,
        observations: &mut Observations,
        (now, window): (MonoTime, Duration),
        day: u64,
    ) {
        // The window may have been shortened.
        self.learn_at = self.learn_at.min(now + window / 2);
        if self.unread == 0 || now < self.learn_at || self.catalog_version.is_none() {
            return;
        }
        self.learn_at = now + window / 2;

        self.group(observations);
        let read = self.recent.len().saturating_sub(std::mem::take(&mut self.unread));
        let commits: Vec<&CommitSample> =
            self.recent.range(read..).map(|(_, commit)| commit).collect();
        self.history.admit(&commits, &self.grouping);
        let large = history::large_values(&commits, &self.grouping);
        observations.extend(large.into_iter().map(|observation| (observation, day)));

        // Keys first: commits that they explain are no reason for an affinity.
        self.history.find_keys(&self.grouping, observations, day);
        self.group(observations);
        self.history.find_affinities(&self.grouping, observations, day);
        observations.retain(|_, seen| seen.abs_diff(day) <= DAYS_KEPT);
    }

    /// Drops the observations of tables that are gone.
    pub(crate) fn prune(&self, observations: &mut Observations) {
        let tables: BTreeSet<u32> = self.tables.iter().map(|table| table.oid).collect();
        observations.retain(|observation, _| {
            observation.tables().iter().all(|table| tables.contains(table))
        });
    }

    /// Adds to a layout what belongs together, and the zones that its ranges prefer.
    pub fn annotate(
        &mut self,
        layout: &mut Layout,
        goal: &Goal,
        observations: &Observations,
        (now, window): (MonoTime, Duration),
    ) {
        self.group(observations);
        let old = self
            .recent
            .partition_point(|(at, _)| now.since(*at) > window.max(Duration::from_secs(2)));
        self.recent.drain(..old.min(self.recent.len().saturating_sub(self.unread)));

        self.owners.update(layout);
        let memory = std::mem::take(&mut self.memory);
        let (mut colocation, memory) = Targets::new(self, layout, goal, (now, window)).find(memory);
        self.memory = memory;
        for at in colocation.set_ranges.iter().flatten() {
            layout.ranges[*at].demand.holds_set = true;
        }

        let knows_unused = !colocation.is_incomplete
            && self.first_report.is_some_and(|first| now.since(first) >= REPORTS_WAIT);
        for (at, range) in layout.ranges.iter_mut().enumerate() {
            let Some(contents) = self.owners.contents(range.range, &self.grouping) else {
                continue;
            };
            range.leader_zone.clone_from(&contents.zone);
            if knows_unused && !contents.unused.is_empty() {
                let keys = contents.unused.clone();
                colocation.unused.push(self.leftover(at, keys));
            }
            if range.is_small_and_quiet(goal) && !colocation.is_incomplete {
                let successors = self.owners.successors(range.range);
                colocation.neighbours.extend(successors.into_iter().map(|next| (at, next)));
            }
        }
        layout.colocation = colocation;
    }

    fn leftover(&self, range: usize, keys: SpanSet) -> Leftover {
        let known = &self.grouping.known;
        let home = |span: &Span| {
            let before = known[..known.partition_point(|own| own.end <= span.start)].last();
            before.and_then(|own| self.owners.before(&own.end)).unwrap_or(range)
        };
        Leftover { range, homes: keys.iter().map(home).collect(), keys }
    }

    /// The indexes to probe for rows now.
    pub fn begin_probes(&mut self, now: MonoTime) -> Vec<IndexKey> {
        self.memory.probes.begin(now)
    }

    /// Takes the outcome of a probe.
    pub fn end_probe(&mut self, index: IndexKey, is_empty: bool, time: (MonoTime, Duration)) {
        match is_empty {
            true => self.memory.probes.note_empty(index, time),
            false => self.memory.probes.note_rows(index),
        }
    }

    /// A range with these keys is about to be split for its load, which its parts do not show at once.
    pub fn note_busy(&mut self, keys: &SpanSet, (now, window): (MonoTime, Duration)) {
        self.memory.note_busy(&self.grouping, keys, now, window);
    }

    fn group(&mut self, observations: &Observations) {
        if !self.grouped_by.as_ref().is_some_and(|known| known.keys().eq(observations.keys())) {
            let tables = self.new_indexes.add_to(&self.tables);
            let old = std::mem::replace(&mut self.grouping, Grouping::of(&tables, observations));
            self.owners.invalidate(&old, &self.grouping);
            self.grouped_by = Some(observations.clone());
        }
    }
}
