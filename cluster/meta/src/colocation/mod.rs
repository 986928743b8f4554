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
mod observation;
mod targets;

pub(crate) use grouping::Grouping;
pub use observation::{Observation, Observations};

use crate::placement::{Goal, Layout};
use base::colocation::{ColocationReport, CommitSample, TableKeys};
use base::{MonoTime, SpanSet, Timestamp};
use history::History;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use targets::{Memory, Targets};

/// An observation that no commit has confirmed for so many days is dropped.
const DAYS_KEPT: u64 = 30;

/// Most commits of the last window that are kept.
const RECENT_MAX: usize = 2048;

/// While the catalog keeps changing, the tables are asked for this often.
const TABLES_EVERY: Duration = Duration::from_millis(900);

/// What one leader of meta knows about colocation.
#[derive(Debug, Default)]
pub struct Colocator {
    tables: Vec<TableKeys>,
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
}

impl Colocator {
    /// Takes a node's report. True if that node should send its tables.
    pub fn hear(&mut self, report: ColocationReport, now: MonoTime) -> bool {
        self.unread += report.commits.len();
        self.recent.extend(report.commits.into_iter().map(|commit| (now, commit)));
        self.recent.drain(..self.recent.len().saturating_sub(RECENT_MAX));
        if self.catalog_version >= Some(report.catalog_version) {
            return false;
        }

        let is_wanted = report.tables.is_none() && self.ask_at <= now;
        if is_wanted {
            self.ask_at = now + TABLES_EVERY;
        }
        if let Some(tables) = report.tables {
            self.grouped_by.take_if(|_| tables != self.tables);
            (self.tables, self.catalog_version) = (tables, Some(report.catalog_version));
        }
        is_wanted
    }

    /// Up to here it knows the catalog.
    pub(crate) fn catalog_version(&self) -> Option<Timestamp> {
        self.catalog_version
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

        let memory = std::mem::take(&mut self.memory);
        let (colocation, memory) = Targets::new(self, layout, goal, (now, window)).find(memory);
        self.memory = memory;
        for at in colocation.set_ranges.iter().flatten() {
            layout.ranges[*at].demand.holds_set = true;
        }

        for (zone, spans) in &colocation.zones {
            for range in layout.ranges.iter_mut().filter(|range| !range.spans.is_disjoint(spans)) {
                let known = range.spans.intersect(&colocation.known);
                if !known.is_empty() && spans.is_superset(&known) {
                    range.leader_zone = Some(zone.clone());
                }
            }
        }
        layout.colocation = Some(colocation);
    }

    /// A range with these keys is about to be split for its load, which its parts do not show at once.
    pub fn note_busy(&mut self, keys: &SpanSet, (now, window): (MonoTime, Duration)) {
        self.memory.note_busy(&self.grouping, keys, now, window);
    }

    fn group(&mut self, observations: &Observations) {
        if !self.grouped_by.as_ref().is_some_and(|known| known.keys().eq(observations.keys())) {
            self.grouping = Grouping::of(&self.tables, observations);
            self.grouped_by = Some(observations.clone());
        }
    }
}
