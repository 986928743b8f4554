//! Plans for the first rows of a query: under LIMIT, in EXISTS, for `min` and `max`.
//!
//! The plan that is cheapest for all rows often has to read all of them before it gives the first. Its rival is a
//! pipeline: one table is read through an index in the wanted order, and all others are probed for its rows.
//!
//! ```text
//! Limit 20                                 Limit 20
//!   Sort (o.made)                            Lookup Join (u by its key)
//!     Hash Join (o, u)                         Index Scan (o by made)
//! ```
//!
//! The wanted order and share of the rows go down the plan, and the cheapest pipeline comes up, with a [`ScanGoal`] on
//! the table that drives it. The plan keeps its sorts, so its result never depends on what is chosen here: a sort
//! goes only when the physical plan below it proves the order ([`super::presorted`]).

use super::access_path::{AccessPath, ColumnOrder, IndexOrder, WHOLE_TABLE, index_order};
use super::cost::columns_read;
use super::hinted::{DISABLE_COST, allows_path};
use super::join::Sides;
use super::keys::Conditions;
use super::merge_join::merged_columns;
use super::probe::{Outer, POINT_ROWS};
use super::scan::best_access;
use super::set_op::union_all;
use super::skip_scan::scan_paths;
use super::{NeededColumns, PhysicalPlanner};
use crate::optimize::{estimate, groups, orders_by_start};
use plan::expr::{ColId, Expr, ExprKind};
use plan::hints::Methods;
use plan::logical::{
    Aggregation, FrameBound, Get, JoinKind, LogicalPlan, ScanGoal, SetOp, SortKey, WindowCall,
    WindowFunction,
};
use plan::volatility::is_pure;
use plan::walk::deep;
use types::SqlType;
use types::collation::Rules;

/// A plan with more joins keeps the order that it has.
const JOINS_MAX: usize = 16;

/// The rows that pass a filter may all lie at the far end of the index, so a scan that filters counts so many times.
const FILTER_RISK: f64 = 2.0;

/// A table that was never analysed may be far larger than is assumed, and a pipeline does not suffer from that.
const UNKNOWN_GAIN: f64 = 10.0;

/// The share of rows with the same value, where nothing is known.
const UNKNOWN_RUN: f64 = 0.005;

/// A smaller inner side is hashed rather than merged.
const MERGED_ROWS_MIN: f64 = 4_000.0;

/// Fewest and most rows of a first page.
const FIRST_ROWS: (f64, f64) = (8.0, 1024.0);

/// What is wanted of a plan.
#[derive(Clone, Copy)]
struct Goal<'a> {
    /// By columns; right above a full join also by their COALESCE. Empty: in any order.
    order: &'a [SortKey],
    /// A sort above has further keys, so it waits for all rows that agree in these.
    has_more_keys: bool,
    /// The share of its rows.
    fraction: f64,
    read: &'a NeededColumns,
}

/// A plan that gives its first rows early.
struct Pipeline {
    rel: LogicalPlan,
    /// Up to the last wanted row.
    cost: f64,
    /// By how many of the wanted keys it is sorted; at least one, if there are any.
    sorted: usize,
    /// The share of its rows that are made by then.
    fraction: f64,
}

impl Pipeline {
    fn under(self, above: impl FnOnce(Box<LogicalPlan>) -> LogicalPlan) -> Pipeline {
        Pipeline { rel: above(Box::new(self.rel)), ..self }
    }

    fn sorted_by(self, keys: Vec<SortKey>) -> Pipeline {
        self.under(|input| LogicalPlan::Sort { input, keys })
    }
}

/// The share of its rows that is wanted of a plan, if it is a pipeline.
pub(super) fn driven_fraction(rel: &LogicalPlan) -> Option<f64> {
    let mut found = None;
    rel.visit(&mut |rel| {
        if let LogicalPlan::Get(Get { goal: Some(goal), .. }) = rel {
            found = found.or(Some(goal.fraction));
        }
    });
    found
}

impl PhysicalPlanner<'_> {
    /// The cheapest plan for so many of the first rows.
    pub(super) fn for_first_rows(
        &self,
        rel: LogicalPlan,
        rows: f64,
        needed: &NeededColumns,
    ) -> LogicalPlan {
        self.pipeline_for(&rel, rows, needed).map_or(rel, |(pipeline, _)| pipeline)
    }

    /// A pipeline with its cost, if that is less than all rows cost.
    pub(super) fn pipeline_for(
        &self,
        rel: &LogicalPlan,
        rows: f64,
        needed: &NeededColumns,
    ) -> Option<(LogicalPlan, f64)> {
        self.pipeline_within(1.0, rel, rows, needed)
    }

    /// The same if it costs less than so many times that.
    pub(super) fn pipeline_within(
        &self,
        factor: f64,
        rel: &LogicalPlan,
        rows: f64,
        needed: &NeededColumns,
    ) -> Option<(LogicalPlan, f64)> {
        let mut joins = 0;
        rel.visit(&mut |rel| joins += usize::from(matches!(rel, LogicalPlan::Join { .. })));
        if joins > JOINS_MAX {
            return None;
        }

        let (read, fraction) =
            (&columns_read(rel, needed), (rows.max(1.0) / estimate(rel)).min(1.0));
        let found = self.pursue(rel, Goal { order: &[], has_more_keys: false, fraction, read })?;
        (found.cost < factor * self.cost(rel, read)).then_some((found.rel, found.cost))
    }

    fn pursue(&self, rel: &LogicalPlan, goal: Goal<'_>) -> Option<Pipeline> {
        if let (LogicalPlan::Get(get), filter) = rel.below_filter() {
            let apart =
                nulls_apart(rel, get, filter, goal.order).and_then(|both| self.pursue(&both, goal));
            return cheapest(self.pursue_table(rel, get, filter, goal).into_iter().chain(apart));
        }

        deep(|| match rel {
            LogicalPlan::Filter { input, predicate } => {
                Some(self.pursue(input, goal)?.under(|input| input.filter(predicate.clone())))
            }
            LogicalPlan::Project { input, exprs } => {
                let found =
                    self.pursue_computed(input, exprs, goal, &|id| sorted_source(exprs, id))?;
                Some(found.under(|input| LogicalPlan::Project { input, exprs: exprs.clone() }))
            }
            LogicalPlan::Extend { input, exprs } => {
                let is_own = |id: ColId| exprs.iter().any(|(own, _)| *own == id);
                let found = self.pursue_computed(input, exprs, goal, &|id| {
                    if is_own(id) { sorted_source(exprs, id) } else { Some(id) }
                })?;
                Some(found.under(|input| LogicalPlan::Extend { input, exprs: exprs.clone() }))
            }
            LogicalPlan::Lock { input, targets, lock } if goal.order.is_empty() => {
                let (targets, lock) = (targets.clone(), *lock);
                Some(self.pursue(input, goal)?.under(|input| LogicalPlan::Lock {
                    input,
                    targets,
                    lock,
                }))
            }
            LogicalPlan::With { ctes, body } => Some(
                self.pursue(body, goal)?
                    .under(|body| LogicalPlan::With { ctes: ctes.clone(), body }),
            ),
            LogicalPlan::Sort { input, keys } => self.pursue_sorted(input, keys.clone(), goal),
            LogicalPlan::Join { kind: JoinKind::Inner, lateral: false, .. } => {
                let first = goal.order.first().and_then(|key| key.expr.as_column());
                let orders = orders_by_start(rel, &|input| {
                    first.is_none_or(|id| input.columns().contains(&id))
                });
                cheapest(orders.iter().filter_map(|joins| self.pursue_joins(joins, goal)))
            }
            LogicalPlan::Join { .. } => self.pursue_joins(rel, goal),
            LogicalPlan::SetOp(op) if op.is_union_all() => self.pursue_append(op, goal),
            LogicalPlan::Aggregate(aggregation) => self.pursue_groups(aggregation, goal),
            LogicalPlan::Distinct { input, on } => Some(
                self.pursue_distinct(input, on, goal)?
                    .under(|input| LogicalPlan::Distinct { input, on: on.clone() }),
            ),
            LogicalPlan::Window { input, calls } => {
                let found = match counting_order(calls) {
                    Some(keys) => self.pursue_sorted(input, keys, goal)?,
                    None if let Some(keys) = streaming_order(input, calls) => {
                        self.pursue_sorted(input, keys, Goal { has_more_keys: true, ..goal })?
                    }
                    None => self.pursue_sorted(
                        input,
                        vec![partition_key(calls)?],
                        Goal { has_more_keys: true, ..goal },
                    )?,
                };
                Some(found.under(|input| LogicalPlan::Window { input, calls: calls.clone() }))
            }
            LogicalPlan::ProjectSet { input, calls } => {
                let found = self.pursue_below(input, goal, &|id| {
                    calls.iter().all(|call| call.0 != id).then_some(id)
                })?;
                Some(found.under(|input| LogicalPlan::ProjectSet { input, calls: calls.clone() }))
            }
            _ => None,
        })
    }

    /// The input of a projection. A full join can be sorted by the columns that USING has merged.
    fn pursue_computed(
        &self,
        input: &LogicalPlan,
        exprs: &[(ColId, Expr)],
        goal: Goal<'_>,
        column: &dyn Fn(ColId) -> Option<ColId>,
    ) -> Option<Pipeline> {
        let merged = |key: &SortKey| {
            let (_, expr) = exprs.iter().find(|(id, _)| key.expr.as_column() == Some(*id))?;
            coalesced(expr).map(|_| SortKey { expr: expr.clone(), ..*key })
        };
        let order: Vec<SortKey> = goal.order.iter().map_while(merged).collect();

        match input.below_filter().0 {
            LogicalPlan::Join { kind: JoinKind::Full, .. } if !order.is_empty() => {
                self.pursue(input, Goal { order: &order, ..goal })
            }
            _ => self.pursue_below(input, goal, column),
        }
    }

    /// Hands the goal on to an input, as far as it has the columns of the order.
    fn pursue_below(
        &self,
        input: &LogicalPlan,
        goal: Goal<'_>,
        column: &dyn Fn(ColId) -> Option<ColId>,
    ) -> Option<Pipeline> {
        let order = renamed(goal.order, column);
        if order.is_empty() && !goal.order.is_empty() {
            return None;
        }
        let has_more_keys = goal.has_more_keys || order.len() < goal.order.len();
        self.pursue(input, Goal { order: &order, has_more_keys, ..goal })
    }

    /// The input under a sort by these keys.
    fn pursue_sorted(
        &self,
        input: &LogicalPlan,
        keys: Vec<SortKey>,
        goal: Goal<'_>,
    ) -> Option<Pipeline> {
        let sorted = common_keys(goal.order, &keys);
        if keys.is_empty() || (sorted == 0 && !goal.order.is_empty()) {
            return None;
        }

        // A window of a lateral subquery may be ordered by a column of the outer row.
        let columns = input.columns();
        if keys.iter().filter_map(|key| key.expr.as_column()).any(|id| !columns.contains(&id)) {
            return None;
        }

        let has_more_keys = goal.has_more_keys || sorted < goal.order.len();
        let found = self.pursue(input, Goal { order: &keys, has_more_keys, ..goal })?;
        let sorting = if found.sorted < keys.len() {
            estimate(input) * found.fraction + self.penalty(Methods::INCREMENTAL_SORT)
        } else {
            0.0
        };
        Some(Pipeline { cost: found.cost + sorting, sorted, ..found.sorted_by(keys) })
    }

    /// Joins in the order in which they stand, driven by their first input.
    fn pursue_joins(&self, rel: &LogicalPlan, goal: Goal<'_>) -> Option<Pipeline> {
        let (kind, left, right, on, lateral) = match rel {
            LogicalPlan::Join { kind: JoinKind::Full, left, right, on, .. } => {
                return is_pure(rel).then(|| self.pursue_full(left, right, on, goal))?;
            }
            LogicalPlan::Join { kind, left, right, on, lateral } => {
                (*kind, left, right, on, *lateral)
            }
            // Conditions on no input stand above the joins.
            LogicalPlan::Filter { input, predicate }
                if matches!(**input, LogicalPlan::Join { .. }) =>
            {
                return Some(
                    self.pursue_joins(input, goal)?.under(|input| input.filter(predicate.clone())),
                );
            }
            _ => return self.pursue(rel, goal),
        };

        let own = left.column_set();
        let order = renamed(goal.order, &|id| own.contains(&id).then_some(id));
        if !kind.starts_from_left_rows() || (order.is_empty() && !goal.order.is_empty()) {
            return None;
        }
        let below = Goal {
            order: &order,
            has_more_keys: goal.has_more_keys || order.len() < goal.order.len(),
            ..goal
        };
        let found = match kind == JoinKind::Inner && !lateral {
            true => deep(|| self.pursue_joins(left, below))?,
            false => self.pursue(left, below)?,
        };

        let outer = Outer { rel: left, rows: estimate(left) * found.fraction, kind };
        let mut cost = found.cost + self.inner_cost(outer, right, on, lateral, goal.read);

        // In place of a disabled hash join, both sides would be sorted.
        let options = self.join_options(left, right);
        if !lateral
            && !options.allows(Methods::HASH_JOIN)
            && options.allows(Methods::MERGE_JOIN)
            && self.probe(outer, right, on.and_parts(), goal.read).is_none()
        {
            cost += DISABLE_COST;
        }
        if !lateral
            && let Some((keys, inner)) = self.merged_inner(
                outer,
                right,
                on,
                &order[..found.sorted.min(order.len())],
                goal.read,
            )
            && found.cost + inner.cost < cost
            && is_pure(rel)
        {
            let cost = found.cost + inner.cost;
            let join = |left: Box<LogicalPlan>| {
                LogicalPlan::plain_join(kind, *left, inner.rel, on.clone())
            };
            return Some(Pipeline { cost, ..found.sorted_by(keys).under(join) });
        }

        let (right, on) = (right.clone(), on.clone());
        Some(Pipeline {
            cost,
            ..found.under(|left| LogicalPlan::Join { kind, left, right, on, lateral })
        })
    }

    /// In place of a large hash table: the leading keys of the left side's order that the join equates, and the right side
    /// in that order. All of it counts, as the partners may lie at its far end.
    fn merged_inner(
        &self,
        outer: Outer<'_>,
        right: &LogicalPlan,
        on: &Expr,
        order: &[SortKey],
        read: &NeededColumns,
    ) -> Option<(Vec<SortKey>, Pipeline)> {
        if order.is_empty() || estimate(right) < MERGED_ROWS_MIN {
            return None;
        }
        let ([left_keys, keys], wanted) = self.merge_keys(outer.rel, right, on, order)?;
        if wanted < keys.len() || self.probe(outer, right, on.and_parts(), read).is_some() {
            return None;
        }

        let found =
            self.pursue(right, Goal { order: &keys, has_more_keys: false, fraction: 1.0, read })?;
        (found.sorted == keys.len()).then(|| (left_keys, found.sorted_by(keys)))
    }

    /// A full join gives rows early only as a merge join.
    fn pursue_full(
        &self,
        left: &LogicalPlan,
        right: &LogicalPlan,
        on: &Expr,
        goal: Goal<'_>,
    ) -> Option<Pipeline> {
        let column = goal.order.first().and_then(|key| key.expr.as_column());
        let is_turned = column.is_some_and(|id| right.columns().contains(&id));
        let (left, right) = if is_turned { (right, left) } else { (left, right) };

        // The column of one side is NULL for the unmatched rows of the other, and these are known last.
        let order = if column.is_some() { &goal.order[..1] } else { goal.order };
        let ([left_keys, right_keys], sorted) = self.merge_keys(left, right, on, order)?;
        if sorted == 0 && !order.is_empty() || column.is_some() && order[0].nulls_first {
            return None;
        }

        let side = |rel: &LogicalPlan, keys: Vec<SortKey>| {
            let found = self.pursue(rel, Goal { order: &keys, has_more_keys: true, ..goal });
            let whole = || Pipeline {
                rel: rel.clone(),
                cost: self.cost(rel, goal.read) + estimate(rel),
                sorted: 0,
                fraction: 0.0,
            };
            found.unwrap_or_else(whole).sorted_by(keys)
        };
        let (left, right) = (side(left, left_keys), side(right, right_keys));
        let (cost, fraction) = (left.cost + right.cost, left.fraction.max(right.fraction));
        let rel = LogicalPlan::plain_join(JoinKind::Full, left.rel, right.rel, on.clone());
        (fraction > 0.0).then_some(Pipeline { rel, cost, sorted, fraction })
    }

    /// By what the sides of a merge join are sorted, and how many leading keys are those of the wanted order. `None` unless
    /// they take in all equalities.
    fn merge_keys(
        &self,
        left: &LogicalPlan,
        right: &LogicalPlan,
        on: &Expr,
        order: &[SortKey],
    ) -> Option<([Vec<SortKey>; 2], usize)> {
        let sides = Sides::new(left, right);
        let equalities = on.and_parts().iter().filter(|part| sides.is_equality(part));
        let mut pairs: Vec<_> =
            equalities.map(|part| merged_columns(&sides, part)).collect::<Option<_>>()?;

        let (mut keys, column) =
            ([Vec::new(), Vec::new()], |id: ColId| Expr::column(id, self.ty(id)));
        for key in order.iter().take_while(|key| key.rules.is_none_or(Rules::is_deterministic)) {
            let is_key = |&(a, b): &(ColId, ColId)| {
                key.expr.as_column() == Some(a)
                    || [Some((a, b)), Some((b, a))].contains(&coalesced(&key.expr))
            };
            let Some(at) = pairs.iter().position(is_key) else { break };
            let (a, b) = pairs.remove(at);
            keys[0].push(SortKey { expr: column(a), ..*key });
            keys[1].push(SortKey { expr: column(b), ..*key });
        }

        let wanted = keys[0].len();
        for (a, b) in pairs {
            keys[0].push(ascending(column(a)));
            keys[1].push(ascending(column(b)));
        }
        let is_allowed = self.join_options(left, right).allows(Methods::MERGE_JOIN);
        (is_allowed && !keys[0].is_empty() && !on.waits()).then_some((keys, wanted))
    }

    /// UNION ALL. A side that has no pipeline is read as a whole.
    fn pursue_append(&self, op: &SetOp, goal: Goal<'_>) -> Option<Pipeline> {
        let side = |rel: &LogicalPlan, columns: &[ColId]| {
            let order = renamed(goal.order, &|id| {
                Some(columns[op.columns.iter().position(|own| *own == id)?])
            });
            let whole = self.cost(rel, goal.read);
            let found = self.pursue(rel, Goal { order: &order, ..goal });
            found.filter(|found| found.cost <= whole + estimate(rel)).unwrap_or_else(|| {
                let all =
                    Pipeline { rel: rel.clone(), cost: whole, sorted: order.len(), fraction: 0.0 };
                if order.is_empty() { all } else { all.sorted_by(order) }
            })
        };
        let (left, right) = (side(&op.left, &op.left_columns), side(&op.right, &op.right_columns));

        let (cost, sorted) = (left.cost + right.cost, left.sorted.min(right.sorted));
        let fraction = left.fraction.max(right.fraction);
        let rel = plan::logical::union_all(
            (left.rel, op.left_columns.clone()),
            (right.rel, op.right_columns.clone()),
            op.columns.clone(),
        );
        (fraction > 0.0).then_some(Pipeline { rel, cost, sorted, fraction })
    }

    /// Groups are complete early if the rows are sorted by some of their columns.
    fn pursue_groups(&self, aggregation: &Aggregation, goal: Goal<'_>) -> Option<Pipeline> {
        let Aggregation { input, groups, sets: None, .. } = aggregation else { return None };
        let mut order = match goal.order {
            [] => groups.iter().map(|(_, group)| ascending(group.clone())).take(1).collect(),
            wanted => renamed(wanted, &|id| source(groups, id)),
        };
        order.first()?.expr.as_column()?;

        let found = self.pursue(input, Goal { order: &order, has_more_keys: true, ..goal })?;
        order.truncate(found.sorted);
        let cost = found.cost + estimate(input) * found.fraction;
        let found =
            Pipeline { cost, sorted: found.sorted.min(goal.order.len()), ..found }.sorted_by(order);
        Some(
            found.under(|input| {
                LogicalPlan::Aggregate(Aggregation { input, ..aggregation.clone() })
            }),
        )
    }

    /// The input of DISTINCT, which keeps an order if equal rows stand together.
    fn pursue_distinct(
        &self,
        input: &LogicalPlan,
        on: &[ColId],
        goal: Goal<'_>,
    ) -> Option<Pipeline> {
        if goal.order.is_empty() || super::order::is_grouped(input, on) {
            return self.pursue(input, goal);
        }

        // DISTINCT ON must not meet the rows in another order than it has asked for.
        let mut keys = renamed(goal.order, &|id| on.contains(&id).then_some(id));
        if input.columns().iter().any(|id| !on.contains(id)) {
            return None;
        }
        for id in on {
            if keys.iter().all(|key| key.expr.as_column() != Some(*id)) {
                keys.push(ascending(Expr::column(*id, self.ty(*id))));
            }
        }
        self.pursue_sorted(input, keys, goal)
    }

    fn pursue_table(
        &self,
        rel: &LogicalPlan,
        get: &Get,
        filter: Option<&Expr>,
        goal: Goal<'_>,
    ) -> Option<Pipeline> {
        let (mut usable, parts) = (get.clone(), filter.map_or(&[][..], Expr::and_parts));
        if self.is_pruned(get, parts) {
            return Some(Pipeline {
                rel: rel.clone(),
                cost: 0.0,
                sorted: goal.order.len(),
                fraction: goal.fraction,
            });
        }
        self.keep_usable(&mut usable, parts);
        let (usual, search) = best_access(&usable, parts, goal.read);
        let is_counted = get.rows().is_some();
        if search.is_some() && (!is_counted || goal.order.is_empty()) {
            return None;
        }

        let (rows, is_usually_whole) = (estimate(rel), usual.is_whole && search.is_none());
        let table = DrivingTable {
            rel,
            get: &usable,
            facts: Conditions::new(&usable, parts).facts(),
            rows,
        };
        let paths =
            scan_paths(&usable, parts, goal.read).into_iter().filter(|path| match goal.order {
                [] => {
                    path.index == usual.index
                        && allows_path(get, path, false) == allows_path(get, &usual, false)
                }
                _ if !allows_path(get, path, true) => false,
                // Without statistics, no condition that an index serves is given up for an order.
                _ => is_counted || path.found.score() >= usual.found.score(),
            });

        cheapest(paths.filter_map(|path| {
            let (sorted, fraction) = table.order_of(&path, goal)?;
            let entries = path.entries * fraction;
            let risk = if path.entries > FILTER_RISK * rows && !goal.order.is_empty() {
                FILTER_RISK
            } else {
                1.0
            };
            let start = if path.is_whole && !is_usually_whole { WHOLE_TABLE } else { 0.0 };
            let cost = (start + entries * path.cost_of_entry() * risk)
                / if is_counted { 1.0 } else { UNKNOWN_GAIN };

            let goal = Some(ScanGoal {
                index: path.index,
                fraction,
                rows: entries.clamp(FIRST_ROWS.0, FIRST_ROWS.1),
            });
            let rel =
                LogicalPlan::Get(Get { goal, ..get.clone() }).filter(Expr::and(parts.to_vec()));
            Some(Pipeline { rel, cost: POINT_ROWS + cost, sorted, fraction })
        }))
    }
}

/// A scan that merges hash buckets cannot move NULLs to its other end. So they get a scan of their own.
fn nulls_apart(
    rel: &LogicalPlan,
    get: &Get,
    filter: Option<&Expr>,
    order: &[SortKey],
) -> Option<LogicalPlan> {
    let key = order.iter().find(|key| key.desc != key.nulls_first)?;
    let id = key.expr.as_column()?;
    let column = get.table_column(id).filter(|column| !column.is_not_null)?;
    let indexes = get.table.ordered_indexes().filter(|index| index.buckets > 0);
    indexes
        .flat_map(|index| &index.columns)
        .find(|own| own.column == column.id && own.has_nulls_apart)?;

    let parts = filter.map_or(&[][..], Expr::and_parts);
    let is_test =
        |part: &Expr| matches!(&part.kind, ExprKind::IsNull(arg, _) if arg.as_column() == Some(id));
    let is_row = types::is_row_type(types::base_oid(column.ty.oid));
    if get.row_key.is_some()
        || get.lock.is_some()
        || is_row
        || parts.iter().any(is_test)
        || !is_pure(rel)
    {
        return None;
    }

    let [nulls, values] = [false, true].map(|negated| {
        let test = ExprKind::IsNull(Box::new(Expr::column(id, column.ty)), negated);
        let parts = parts.iter().cloned().chain([Expr::new(test, SqlType::BOOL)]);
        LogicalPlan::Get(get.clone()).filter(Expr::and(parts.collect()))
    });
    Some(union_all(nulls, values, &rel.columns()))
}

/// A table with the conditions on it.
struct DrivingTable<'a> {
    rel: &'a LogicalPlan,
    get: &'a Get,
    facts: plan::physical::ColumnFacts,
    rows: f64,
}

impl DrivingTable<'_> {
    /// By how many of the wanted keys a path is sorted, and which share of it is read. `None` if its order is of no use.
    fn order_of(&self, path: &AccessPath, goal: Goal<'_>) -> Option<(usize, f64)> {
        let column = |key: &SortKey| {
            Some((
                self.get.table_column(key.expr.as_column()?)?.id,
                key.desc,
                key.nulls_first,
                key.rules,
            ))
        };
        let wanted: Vec<ColumnOrder> = goal.order.iter().map_while(column).collect();
        let IndexOrder { sorted, reverse: direction, .. } =
            index_order(&self.get.table, path.index, &self.facts, &wanted);
        if sorted == goal.order.len() && !goal.has_more_keys {
            return Some((sorted, goal.fraction));
        }

        // The rows that agree with the last wanted one in the sorted keys are read, too.
        direction?;
        let keys = goal.order[..sorted]
            .iter()
            .zip(&wanted)
            .filter(|(_, key)| !self.facts.constant.contains(&key.0));
        let runs = groups(self.rel, self.rows, keys.map(|(key, _)| key.expr.clone()));
        Some((sorted, (goal.fraction + runs.map_or(UNKNOWN_RUN, f64::recip)).min(1.0)))
    }
}

/// The cheapest one; of equally cheap ones that which is sorted by most keys.
fn cheapest(pipelines: impl Iterator<Item = Pipeline>) -> Option<Pipeline> {
    pipelines.min_by(|a, b| a.cost.total_cmp(&b.cost).then(b.sorted.cmp(&a.sorted)))
}

/// The column of which a computed one is a copy.
fn source(exprs: &[(ColId, Expr)], column: ColId) -> Option<ColId> {
    exprs.iter().find(|(id, _)| *id == column)?.1.as_column()
}

/// The same behind casts that keep its order.
fn sorted_source(exprs: &[(ColId, Expr)], column: ColId) -> Option<ColId> {
    exprs.iter().find(|(id, _)| *id == column)?.1.uncast().as_column()
}

/// The columns of `COALESCE(a, b)`.
fn coalesced(expr: &Expr) -> Option<(ColId, ColId)> {
    let ExprKind::Coalesce(args) = &expr.kind else { return None };
    let [a, b] = &args[..] else { return None };
    a.as_column().zip(b.as_column())
}

/// The leading keys that have a counterpart.
fn renamed(keys: &[SortKey], column: &dyn Fn(ColId) -> Option<ColId>) -> Vec<SortKey> {
    let key = |key: &SortKey| {
        Some(SortKey { expr: Expr::column(column(key.expr.as_column()?)?, key.expr.ty), ..*key })
    };
    keys.iter().map_while(key).collect()
}

pub(super) fn ascending(expr: Expr) -> SortKey {
    SortKey { expr, desc: false, nulls_first: false, rules: None }
}

/// How many leading keys two orders by columns have in common.
pub(super) fn common_keys(a: &[SortKey], b: &[SortKey]) -> usize {
    let plain = |key: &SortKey| Some((key.expr.as_column()?, key.desc, key.nulls_first, key.rules));
    a.iter().zip(b).take_while(|(a, b)| plain(a).is_some() && plain(a) == plain(b)).count()
}

/// The order in which window functions number their rows, if they do nothing else and all have the same columns.
pub(super) fn counting_order(calls: &[WindowCall]) -> Option<Vec<SortKey>> {
    use WindowFunction::{DenseRank, Rank, RowNumber};
    shared_order(calls)
        .filter(|_| calls.iter().all(|call| matches!(call.function, RowNumber | Rank | DenseRank)))
}

/// The same for calls that know their values before the partition ends. They read ahead, which must not show.
pub(super) fn streaming_order(input: &LogicalPlan, calls: &[WindowCall]) -> Option<Vec<SortKey>> {
    use WindowFunction::{CumeDist, Ntile, PercentRank};
    let streams = |call: &WindowCall| {
        let offsets = call.frame.start.offset().into_iter().chain(call.frame.end.offset());
        !matches!(call.function, CumeDist | Ntile | PercentRank)
            && !matches!(call.frame.end, FrameBound::UnboundedFollowing)
            && !call.order.is_empty()
            && !call.operands().chain(offsets).any(Expr::has_volatile)
    };
    shared_order(calls).filter(|_| calls.iter().all(streams) && is_pure(input))
}

/// The columns of PARTITION BY and ORDER BY, if all calls have the same.
fn shared_order(calls: &[WindowCall]) -> Option<Vec<SortKey>> {
    let order = |call: &WindowCall| -> Vec<SortKey> {
        call.partition.iter().cloned().map(ascending).chain(call.order.iter().cloned()).collect()
    };
    let (first, keys) = (calls.first()?, order(calls.first()?));
    let is_same = |call: &WindowCall| {
        (call.partition.len(), call.order.len()) == (first.partition.len(), first.order.len())
            && common_keys(&keys, &order(call)) == keys.len()
    };
    calls.iter().all(is_same).then_some(keys)
}

/// The column by which all of these windows are partitioned first. Their rows come out in its order.
pub(super) fn partition_key(calls: &[WindowCall]) -> Option<SortKey> {
    let first = calls.first()?.partition.first()?;
    let is_first =
        |call: &WindowCall| call.partition.first().and_then(Expr::as_column) == first.as_column();
    (first.as_column().is_some() && calls.iter().all(is_first)).then(|| ascending(first.clone()))
}
