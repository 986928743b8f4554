//! Colocation on the leader of meta: the reports of nodes, the stored observations, and the view.

use super::MetaService;
use crate::colocation::{Colocator, Grouping, Observation, Observations};
use crate::command::Command;
use crate::placement::{Goal, Layout, Pending, Reason, plan};
use base::colocation::{ColocationReport, NewIndex, TableKeys};
use base::layout::index_span;
use base::meta_api::MetaResponse;
use base::placement::{Action, PlacementMode, Step};
use base::{BoxFuture, KvResult, Span};
use futures::future::try_join_all;
use parking_lot::MutexGuard;

const DAY_MILLIS: u64 = 24 * 3600 * 1000;

/// It has a lock of its own, since timestamps and leases must not wait for it.
#[derive(Default)]
pub(super) struct ColocationTerm {
    term: u64,
    pub(super) colocator: Colocator,
    pub(super) storages: super::regions::Storages,
}

impl MetaService {
    pub(super) fn hear_colocation(&self, term: u64, report: ColocationReport) -> MetaResponse {
        let (mut own, now) = (self.colocation_of(term), self.clock.now());
        own.storages.note_named(report.new_storages.0.iter().copied(), now);
        match own.colocator.hear(report, now) {
            true => MetaResponse::TablesWanted,
            false => MetaResponse::Done,
        }
    }

    /// The groups of these tables. The asker brings them, so it sees its own DDL at once.
    pub(super) fn memberships(&self, tables: &[TableKeys]) -> MetaResponse {
        MetaResponse::Memberships(Grouping::of(tables, &self.observations()).memberships())
    }

    /// Stores what the latest commits have shown, if this process leads.
    pub(super) async fn observe_commits(&self) -> KvResult<()> {
        let now = self.clock.now();
        let Ok(term) = self.group.lead(now) else { return Ok(()) };
        let stored = self.observations();
        let mut revised = stored.clone();
        {
            let (window, announced) =
                (self.load_window(), self.view.read(|state| state.catalog_version()));
            let mut own = self.colocation_of(term);
            own.colocator.learn(&mut revised, (now, window), self.clock.wall_millis() / DAY_MILLIS);
            // An older catalog may lack a table because it is new.
            if !revised.is_empty()
                && own.colocator.catalog_version().is_some_and(|known| known.0 >= announced)
            {
                own.colocator.prune(&mut revised);
            }
        }

        let mut proposals = Vec::new();
        for observation in
            stored.keys().chain(revised.keys().filter(|new| !stored.contains_key(*new)))
        {
            let day = revised.get(observation);
            if day != stored.get(observation) {
                let value = day.map(|day| day.to_string().into_bytes().into());
                proposals
                    .push(self.propose(Command::SetSetting { name: observation.name(), value }));
            }
        }
        try_join_all(proposals).await.map(drop)
    }

    /// Plans with regard to what belongs together.
    pub(super) fn plan_colocated(
        &self,
        mut layout: Layout,
        goal: &Goal,
        pending: &Pending,
    ) -> Vec<(Step, Reason)> {
        let (time, observations) = ((self.clock.now(), self.load_window()), self.observations());
        let Ok(term) = self.group.lead(time.0) else { return Vec::new() };
        let has_catalog = self.view.read(|state| state.catalog_version() > 0);
        let mut own = self.colocation_of(term);
        own.colocator.annotate(&mut layout, goal, &observations, time);

        let awaits_tables = has_catalog && own.colocator.catalog_version().is_none();
        layout.colocation.is_incomplete |= awaits_tables;

        let steps = plan(&layout, goal, pending);
        for (step, _) in steps
            .iter()
            .filter(|(step, _)| matches!(&step.action, Action::Divide(cut) if cut.is_busy))
        {
            if let Some(range) = layout.ranges.iter().find(|range| range.range == step.range) {
                own.colocator.note_busy(&range.spans, time);
            }
        }
        steps
    }

    /// In the background, as a range may not answer.
    pub(super) fn begin_probes(&self, is_empty: &impl Fn(Span) -> BoxFuture<'static, bool>) {
        let now = self.clock.now();
        let Ok(term) = self.group.lead(now) else { return };
        if self.goal().mode < PlacementMode::Balance {
            return;
        }

        let due = self.colocation_of(term).colocator.begin_probes(now);
        for index in due {
            let (this, answer) = (self.this.clone(), is_empty(index_span(index.0, index.1)));
            self.clock.spawn(Box::pin(async move {
                let answer = answer.await;
                let Some(this) = this.upgrade() else { return };
                let time = (this.clock.now(), this.load_window());
                this.colocation_of(term).colocator.end_probe(index, answer, time);
            }));
        }
    }

    pub(super) fn place_index(&self, term: u64, index: NewIndex) -> MetaResponse {
        if self.goal().mode < PlacementMode::Balance {
            return MetaResponse::Slices(Vec::new());
        }
        let (mut own, now) = (self.colocation_of(term), self.clock.now());
        let slices = self.view.read(|state| own.colocator.place_index(index, &state.ranges, now));
        MetaResponse::Slices(slices)
    }

    fn observations(&self) -> Observations {
        self.view.read(|state| Observation::stored(&state.settings))
    }

    pub(super) fn colocation_of(&self, term: u64) -> MutexGuard<'_, ColocationTerm> {
        let mut own = self.colocation.lock();
        if own.term < term {
            *own = ColocationTerm { term, ..ColocationTerm::default() };
        }
        own
    }
}
