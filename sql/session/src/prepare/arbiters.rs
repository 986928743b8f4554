//! Upserts whose parameters choose the index, as query builders write them:
//!
//! ```text
//! INSERT INTO users … ON CONFLICT (mail) WHERE deleted = $2 …
//! ```
//!
//! Only with the value of `$2` does the WHERE imply the predicate of a partial index. So the cached plan describes the statement,
//! and a run binds it again with the values of such parameters. They hardly ever change, so the last plan is kept.

use super::cached_plan::{CachedPlan, PlannedStatement};
use super::planning::{naming, plan_with_partitions};
use super::unbound::UnboundStatement;
use crate::resolve::statement_context::StatementContext;
use base::memory::Meter;
use parking_lot::Mutex;
use plan::BoundStatement;
use plan::hints::PlanOptions;
use plan::logical::LogicalPlan;
use plan::walk::deep;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Settings, SqlResult};

pub(super) struct OpenArbiters {
    unbound: UnboundStatement<'static>,
    /// The parameters that choose.
    params: BTreeSet<usize>,
    options: Option<Arc<PlanOptions>>,
    /// Those under which its literals were read.
    settings: Settings,
    /// The last plan, and the encoded values that it is for.
    last: Mutex<Option<(Vec<u8>, Arc<PlannedStatement>)>>,
}

impl OpenArbiters {
    /// `None` if no parameter of the statement has a say in its arbiters.
    pub(super) fn of(
        bound: &BoundStatement,
        unbound: &UnboundStatement<'_>,
        settings: &Settings,
    ) -> Option<Box<OpenArbiters>> {
        let mut params = BTreeSet::new();
        bound.rel.visit(&mut |rel| {
            if let LogicalPlan::Insert(insert) = rel {
                params.extend(insert.conflict.iter().flat_map(|own| &own.deciding_params));
            }
        });

        (!params.is_empty()).then(|| {
            Box::new(OpenArbiters {
                unbound: deep(|| unbound.clone().into_owned()),
                params,
                options: bound.options.clone(),
                settings: Settings { names: None, ..settings.clone() },
                last: Mutex::default(),
            })
        })
    }

    /// The plan for a run with these values, or with the arguments of EXPLAIN EXECUTE.
    #[inline(never)]
    pub(super) fn choose(
        &self,
        view: &Arc<StatementContext>,
        arguments: Option<&Arc<[Datum]>>,
        params: &[Datum],
    ) -> SqlResult<Arc<CachedPlan>> {
        // The plan serves other runs too, so it gets no value that does not choose.
        let params = arguments.map_or(params, |own| own).iter().enumerate();
        let values: Vec<Datum> = params
            .map(|(at, value)| if self.params.contains(&at) { value.clone() } else { Datum::Null })
            .collect();
        let key = types::tuple::encode((1..).zip(&values));
        let known = self.last.lock().clone().filter(|(own, _)| *own == key);
        if let Some(planned) = known.and_then(|(_, known)| known.for_view(view)) {
            return Ok(Arc::new(planned));
        }

        let (meter, noting, settings) =
            (Meter::start(), view.noting(), naming(view, &self.settings));
        let unbound = deep(|| self.unbound.clone()).with_values(values);
        let mut bound = unbound.bind(None, &noting, &settings)?;
        bound.options.clone_from(&self.options);
        let planned = plan_with_partitions(bound, Some(unbound), &meter, &noting, &settings)?;

        let statement = Arc::new(PlannedStatement { arguments: arguments.cloned(), ..planned });
        if statement.is_cacheable() {
            *self.last.lock() = Some((key, statement.clone()));
        }
        Ok(Arc::new(CachedPlan { statement, view: view.clone() }))
    }
}
