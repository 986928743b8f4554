//! Statements over partitioned tables. If parameters decide which partitions one needs, its cached plan is a *template* that
//! never runs. Each run takes an *instance*: an ordinary plan for the partitions that pruning leaves.

use super::cached_plan::{CachedPlan, PlannedStatement};
use super::planning::{naming, plan_expanded};
use super::unbound::UnboundStatement;
use crate::resolve::statement_context::StatementContext;
use base::memory::Meter;
use catalog::{Oid, TableLock};
use plan::BoundStatement;
use plan::eval::Env;
use plan::partition_tree::Selection;
use plan::walk::deep;
use planner::{KeyQuery, PlanContext, Pruning};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use types::{Datum, Settings, SqlResult};

/// Instances that overlap plan the same partitions again and again, as for lists of values. Once they have planned so many more
/// than there are, a run that needs one partition in [`WIDE_SHARE`] takes the plan for all, whose scans prune themselves.
const REPEATED_MAX: usize = 256;
const WIDE_SHARE: usize = 16;

pub(super) struct Template {
    id: u64,
    bound: BoundStatement,
    expansion: Expansion<'static>,
    /// Those under which its literals were read.
    settings: Settings,
    /// The partitions of all its instances that may overlap.
    planned: AtomicUsize,
    /// What its names stand for.
    objects: Vec<Oid>,
}

struct Expansion<'a> {
    pruning: Pruning,
    /// Set for an UPDATE or DELETE of a partitioned table, which is bound once for each partition.
    unbound: Option<UnboundStatement<'a>>,
}

/// Plans a statement for the partitions that its constants leave, or makes it a template.
pub(super) fn plan_pruned(
    bound: BoundStatement,
    unbound: Option<UnboundStatement<'_>>,
    meter: &Meter,
    noting: &StatementContext,
    settings: &Settings,
) -> SqlResult<PlannedStatement> {
    let context = PlanContext { settings, catalog: noting };
    let pruning = functions::with_waiter(noting.shared.clone(), || Pruning::new(&bound, &context))?;
    let unbound = unbound.filter(|_| pruning.tables().any(|(_, is_target)| is_target));
    if !pruning.is_variable() {
        let selection = pruning.select(&Env::bare(settings), false);
        return Expansion { pruning, unbound }.plan(bound, &selection, meter, noting, settings);
    }

    static NEXT_ID: AtomicU64 = AtomicU64::new(0);
    let mut template = deep(|| Template {
        id: NEXT_ID.fetch_add(1, Relaxed),
        bound: bound.clone(),
        expansion: Expansion { pruning, unbound: unbound.map(UnboundStatement::into_owned) },
        settings: Settings { names: None, ..settings.clone() },
        planned: AtomicUsize::new(0),
        objects: Vec::new(),
    });
    let mut own = plan_expanded(bound, meter, noting, settings)?;
    template.objects = own.uses.objects().collect();
    (own.template, own.bound) = (Some(Box::new(template)), None);
    Ok(own)
}

impl Expansion<'_> {
    fn plan(
        &self,
        mut bound: BoundStatement,
        selection: &Selection,
        meter: &Meter,
        noting: &StatementContext,
        settings: &Settings,
    ) -> SqlResult<PlannedStatement> {
        if let Some(unbound) = &self.unbound {
            let BoundStatement { rel, columns, output, functions, .. } =
                unbound.bind(Some(selection), noting, settings)?;
            bound.output.iter_mut().zip(output).for_each(|((id, _), (new, _))| *id = new);

            // Partitions have checks and triggers of their own.
            (bound.rel, bound.columns, bound.functions) = (rel, columns, functions);
        }
        planner::share_between_writes(&mut bound);
        binder::expand_partitions(&mut bound, selection, &noting.bind_context("", settings))?;

        // A partitioned table is pinned before its partitions, in the order in which DDL fences them.
        let mut own = plan_expanded(bound, meter, noting, settings)?;
        for (table, is_target) in self.pruning.tables().rev() {
            if is_target && !own.written.is_empty() {
                own.written.insert(0, table);
            } else if own.read.iter().all(|(read, _)| *read != table) {
                own.read.insert(0, (table, TableLock::AccessShare));
            }
        }
        Ok(own)
    }
}

impl Template {
    pub(super) fn key_queries(&self) -> &[KeyQuery] {
        self.expansion.pruning.key_queries()
    }

    /// The plan for a run with these values, or with the arguments of EXPLAIN EXECUTE, under a view that the template fits.
    /// `has_keys`: the results of the key queries follow the values.
    #[inline(never)]
    pub(super) fn instance(
        &self,
        view: &Arc<StatementContext>,
        arguments: Option<&Arc<[Datum]>>,
        (params, has_keys): (&[Datum], bool),
        settings: &Settings,
    ) -> SqlResult<Arc<CachedPlan>> {
        let (cache, pruning) = (&view.shared.engine.partitions.instances, &self.expansion.pruning);
        let (host, params) = (view.for_functions(), arguments.map_or(params, |own| own));

        let mut selection = pruning.select(
            &Env { params, functions: &*host, ..Env::bare(&naming(&host, settings)) },
            has_keys,
        );

        // The plan for all would wait for DDL on any of them.
        let may_overlap = pruning.sizes(&selection).any(|size| size > 1);
        let [needed, all] =
            [&selection, Selection::ALL].map(|own| pruning.sizes(own).sum::<usize>());
        if may_overlap
            && self.planned.load(Relaxed) >= all + REPEATED_MAX
            && needed * WIDE_SHARE >= all
            && view.catalog.fences().is_empty()
        {
            selection = Selection::default();
        }

        let key = (self.id, selection);
        let known = cache.get(&key);
        if let Some(planned) = known.as_ref().and_then(|known| known.for_view(view)) {
            return Ok(Arc::new(planned));
        }
        if may_overlap && known.is_none() {
            self.planned.fetch_add(needed, Relaxed);
        }

        let (meter, noting, settings) =
            (Meter::start(), view.noting(), naming(view, &self.settings));
        let mut planned =
            deep(|| self.expansion.plan(self.bound.clone(), &key.1, &meter, &noting, &settings))?;
        planned.uses.inherited.clone_from(&self.objects);
        let statement = Arc::new(PlannedStatement { arguments: arguments.cloned(), ..planned });
        cache.insert(key, statement.clone(), statement.bytes);
        Ok(Arc::new(CachedPlan { statement, view: view.clone() }))
    }
}
