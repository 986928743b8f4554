//! ORDER BY, DISTINCT and LIMIT.

use super::goal::ascending;
use super::goal::driven_fraction;
use super::presorted::presort;
use super::pushdown::{push_distinct, push_limit, push_top};
use super::{NeededColumns, PhysicalPlanner, place, with_read};
use crate::hints::first_table;
use crate::optimize::expected_rows;
use plan::expr::{ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::{LogicalPlan, SortKey};
use plan::physical::{LimitExprs, Op, PhysicalPlan, SortSlot};
use plan::volatility::is_volatile;
use types::collation::Rules;
use types::{SqlError, SqlResult};

impl PhysicalPlanner<'_> {
    pub(super) fn sort(
        &mut self,
        input: LogicalPlan,
        keys: Vec<SortKey>,
        limit: Option<LimitExprs>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let below = with_read(needed, keys.iter().map(|key| &key.expr));
        let input = if limit.is_none() { self.in_index_order(input, &keys, needed) } else { input };
        let is_pipeline = driven_fraction(&input).is_some();
        let reads_all = has_calls_in_from(&input)
            || !is_pipeline
                && first_table(&input).is_some_and(|get| !get.allows(Methods::INDEX_SCAN));
        let mut node = self.rel(input, &below)?;
        let keys = sort_slots(&keys, &node.columns)?;
        let columns = node.columns.clone();

        // An index in this order saves the sort, or leaves only short runs of rows to sort.
        let presorted = if reads_all { 0 } else { presort(&mut node, &keys, is_pipeline) };
        if presorted == 0 {
            // Shards need to send only the first rows of each stretch.
            if let Some(limit) = &limit
                && self.allows(Methods::GATHER_MERGE)
            {
                push_top(&mut node, &keys, limit);
            }
            let (input, limit) = (Box::new(node), limit.map(Box::new));
            return Ok(self.node(Op::Sort { input, keys, presorted, limit }, columns, rows));
        }

        if presorted < keys.len() {
            let all = node.rows;
            node = self.node(
                Op::Sort { input: Box::new(node), keys, presorted, limit: None },
                columns,
                all,
            );
        }
        Ok(match limit {
            None => node,
            Some(bounds) => self.limited(node, bounds, None, rows),
        })
    }

    /// One row for each combination of these columns.
    pub(super) fn distinct(
        &mut self,
        input: LogicalPlan,
        on: Vec<ColId>,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        // The compared columns are needed below, even if nothing above reads them.
        let mut below = needed.clone();
        below.extend(on.iter().copied());

        // DISTINCT ON has the order that it needs.
        let sorts = !self.allows(Methods::HASH_AGGREGATE)
            && !on.is_empty()
            && may_sort(&input)
            && input.columns().iter().all(|id| on.contains(id));
        let keys = on.iter().map(|id| ascending(Expr::column(*id, self.ty(*id))));
        let input = if sorts {
            LogicalPlan::Sort { input: Box::new(input), keys: keys.collect() }
        } else {
            input
        };

        let (is_grouped, is_pipeline) =
            (is_grouped(&input, &on), driven_fraction(&input).is_some());
        let mut input = self.rel(input, &below)?;
        let slots: Vec<usize> = on.iter().filter_map(|c| place(&input.columns, *c)).collect();

        // Shards can leave out rows that they have seen before.
        if !is_pipeline {
            push_distinct(&mut input, &slots);
        }
        super::host_rows::ignore_duplicates(&mut input);
        let columns = input.columns.clone();
        let distinct = Op::Distinct { input: Box::new(input), on: slots, is_grouped };
        Ok(self.node(distinct, columns, rows))
    }

    pub(super) fn limit(
        &mut self,
        input: LogicalPlan,
        limit: Option<Expr>,
        offset: Option<Expr>,
        ties: usize,
        needed: &NeededColumns,
        rows: f64,
    ) -> SqlResult<PhysicalPlan> {
        let mut input = input;
        let is_approximate = self.find_nearest(&mut input, limit.as_ref(), offset.as_ref());
        if ties == 0
            && !is_approximate
            && let Some(wanted) = expected_rows(limit.as_ref(), offset.as_ref())
            && let Some((test, pipeline)) = self.dynamic_pipeline(&input, wanted, needed)
            && driven_fraction(&input).is_none()
            && self.pipeline_for(&input, wanted, needed).is_none()
        {
            let both = [pipeline, input].map(|input| LogicalPlan::Limit {
                input: Box::new(input),
                limit: limit.clone(),
                offset: offset.clone(),
                ties,
            });
            return self.dynamic_plan(test, both, needed);
        }

        let limit = self.optional_expr(limit, &[])?;
        let offset = self.optional_expr(offset, &[])?;
        let bounds = LimitExprs { limit, offset };

        let mut input = match expected_rows(bounds.limit.as_ref(), bounds.offset.as_ref()) {
            Some(wanted) if !is_approximate && driven_fraction(&input).is_none() => {
                self.for_first_rows(input, wanted, needed)
            }
            _ => input,
        };
        let compared = if ties > 0 { sorted_by(&mut input) } else { None };
        match (input, compared) {
            // With a limit, the sort keeps only the first rows.
            (LogicalPlan::Sort { input, keys }, None) if ties == 0 && bounds.limit.is_some() => {
                self.sort(*input, keys, Some(bounds), needed, rows)
            }
            // WITH TIES compares rows by the sort keys, so these columns have to reach the limit.
            (input, Some(mut keys)) => {
                // DISTINCT ON sorts by more than ORDER BY names.
                keys.truncate(ties);
                let below = with_read(needed, keys.iter().map(|key| &key.expr));
                let node = self.rel(input, &below)?;
                let slots = sort_slots(&keys, &node.columns)?;
                Ok(self.limited(node, bounds, Some(slots), rows))
            }
            (input, None) => {
                let node = self.rel(input, needed)?;
                Ok(self.limited(node, bounds, None, rows))
            }
        }
    }

    fn has_effect(&self, exprs: &[Expr]) -> bool {
        let is_effect = |e: &Expr| match &e.kind {
            ExprKind::Awaited { at, .. } => self.awaited[*at - self.first_awaited].is_volatile(),
            _ => is_volatile(e),
        };
        exprs.iter().any(|expr| expr.any(&is_effect))
    }

    fn limited(
        &mut self,
        mut node: PhysicalPlan,
        bounds: LimitExprs,
        ties: Option<Vec<SortSlot>>,
        rows: f64,
    ) -> PhysicalPlan {
        // A projection computes only what is wanted. Effects also happen for the rows that OFFSET passes.
        if let (None, Op::Project { input, exprs }) = (&ties, &mut node.op)
            && (bounds.offset.is_none() || !self.has_effect(exprs))
        {
            let below = std::mem::replace(input.as_mut(), PhysicalPlan::empty());
            **input = self.limited(below, bounds, None, rows);
            node.rows = rows;
            return node;
        }

        // With ties, rows behind the limit may belong to the result.
        if ties.is_none() {
            push_limit(&mut node, &bounds);
        }
        let columns = node.columns.clone();
        self.node(Op::Limit { input: Box::new(node), bounds, ties }, columns, rows)
    }
}

/// False if something above may count on the order that the rows have.
pub(super) fn may_sort(rel: &LogicalPlan) -> bool {
    let mut has_order = super::nearest::has_open_search(rel);
    rel.visit(&mut |rel| has_order |= matches!(rel, LogicalPlan::Sort { .. }));
    !has_order
}

/// Whether a subquery without an order makes volatile calls. A sort around it gets all of its rows, as in PostgreSQL.
fn has_calls_in_from(mut rel: &LogicalPlan) -> bool {
    let is_call = |e: &Expr| matches!(e.kind, ExprKind::Host(..)) && is_volatile(e);
    let mut found = false;
    while let LogicalPlan::Project { input, .. }
    | LogicalPlan::Extend { input, .. }
    | LogicalPlan::Filter { input, .. } = rel
    {
        rel = input;
        if let LogicalPlan::Project { exprs, .. } = rel {
            found |= exprs.iter().any(|(_, expr)| expr.any(&is_call));
        }
    }
    found && !matches!(rel, LogicalPlan::Sort { .. })
}

pub(super) fn sort_slots(keys: &[SortKey], layout: &[ColId]) -> SqlResult<Vec<SortSlot>> {
    keys.iter().map(|key| sort_slot(key, layout)).collect()
}

/// A sort key as a slot of the input.
fn sort_slot(key: &SortKey, layout: &[ColId]) -> SqlResult<SortSlot> {
    let id = key.expr.as_column().ok_or_else(|| SqlError::internal("sort key is not a column"))?;
    let slot =
        place(layout, id).ok_or_else(|| SqlError::internal("sort column is not in the input"))?;
    Ok(SortSlot {
        slot,
        desc: key.desc,
        nulls_first: key.nulls_first,
        ty: key.rules.map_or(key.expr.ty, Rules::sql_type),
    })
}

/// The keys of the sort below. Projections in between hand on the columns of these keys.
fn sorted_by(rel: &mut LogicalPlan) -> Option<Vec<SortKey>> {
    match rel {
        LogicalPlan::Sort { keys, .. } => Some(keys.clone()),
        LogicalPlan::Lock { input, .. }
        | LogicalPlan::Distinct { input, .. }
        | LogicalPlan::ProjectSet { input, .. }
        | LogicalPlan::Extend { input, .. } => sorted_by(input),
        LogicalPlan::Project { input, exprs } => {
            let keys = sorted_by(input)?;

            // The comparison above needs all of them.
            for key in &keys {
                if let ExprKind::Column(id, _) = key.expr.kind
                    && !exprs.iter().any(|(column, _)| *column == id)
                {
                    exprs.push((id, key.expr.clone()));
                }
            }
            Some(keys)
        }
        _ => None,
    }
}

/// Whether rows with the same values in these columns stand together, because they are sorted by them
/// before anything else.
pub(super) fn is_grouped(input: &LogicalPlan, on: &[ColId]) -> bool {
    // What is volatile is computed above the sort.
    let input = if let LogicalPlan::Project { input, .. } = input { input } else { input };
    let LogicalPlan::Sort { keys, .. } = input else { return false };
    let sorted = keys.iter().map_while(|key| {
        key.expr
            .as_column()
            .filter(|id| on.contains(id) && key.rules.is_none_or(Rules::is_deterministic))
    });
    let sorted: Vec<ColId> = sorted.collect();
    on.iter().all(|id| sorted.contains(id))
}
