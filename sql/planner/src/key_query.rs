//! Key queries: parts of a statement that run ahead of it, so that their values prune partitions as parameters do.
//!
//! ```text
//! t.day = (SELECT max(day) FROM days)        t.day = $2
//! t JOIN s ON t.day = s.day                  also t.day = ANY ($2), from SELECT day FROM s
//! ```
//!
//! **A key query has no effects, and at one snapshot gives every value that its part of the statement can give.**

use crate::PlanContext;
use crate::optimize::{estimate, push_filters};
use crate::physical::plan_optimized;
use plan::bounds::key_compatible;
use plan::expr::{Expr, ExprKind, SubqueryKind};
use plan::logical::{FunctionSource, JoinKind, LogicalPlan};
use plan::physical::Op;
use plan::statement::add_column;
use plan::volatility::is_pure;
use plan::walk::{deep, each_rel};
use plan::{BoundStatement, ColumnMeta, Command, OutputColumn, Plan};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::collation::Rules;
use types::{Array, Datum, Oid, SqlResult, SqlType};

pub struct KeyQuery {
    /// It has one column.
    pub plan: Arc<Plan>,
    /// The parameter that stands for its result.
    pub param: usize,
    is_scalar: bool,
}

impl KeyQuery {
    /// Its work is done twice, so it neither gives more rows, nor reads a whole table with more.
    pub const ROWS_MAX: usize = 10_000;

    /// The value of the parameter; `None` if there are too many rows.
    pub fn value(&self, mut rows: Vec<Datum>) -> Option<Datum> {
        if self.is_scalar {
            return (rows.len() < 2).then(|| rows.pop().unwrap_or(Datum::Null));
        }
        let element = types::base_oid(self.plan.output[0].ty.oid);
        (rows.len() <= KeyQuery::ROWS_MAX)
            .then(|| Datum::Array(Arc::new(Array::one_dimensional(element, rows))))
    }
}

/// A key query that may turn out to prune nothing.
pub(crate) struct Candidate {
    pub(crate) param: usize,
    rel: LogicalPlan,
    value: Expr,
    is_scalar: bool,
}

impl Candidate {
    /// `None` if it reads a large table as a whole.
    pub(crate) fn plan(
        self,
        params: &[SqlType],
        mut columns: Vec<ColumnMeta>,
        context: &PlanContext<'_>,
    ) -> SqlResult<Option<KeyQuery>> {
        let Candidate { param, rel, value, is_scalar } = self;
        let mut large = BTreeSet::new();
        rel.visit(&mut |rel| {
            if let LogicalPlan::Get(get) = rel
                && !is_small(rel)
            {
                large.insert(get.table.oid);
            }
        });

        let id = add_column(&mut columns, "key", value.ty);
        let bound = BoundStatement {
            output: vec![(id, OutputColumn::computed("key".to_owned(), value.ty))],
            rel: LogicalPlan::Project { input: Box::new(rel), exprs: vec![(id, value)] },
            params: params.to_vec(),
            command: Command::Select,
            columns,
            explain: None,
            is_cursor: false,
            options: None,
            accesses: Vec::new(),
            functions: Vec::new(),
        };
        let plan = plan_optimized(bound, context)?;

        let is_costly = plan.root.descendants().any(|node| match &node.op {
            Op::Scan(scan) => {
                large.contains(&scan.table.oid) && scan.keys.is_full() && scan.limit.is_none()
            }
            _ => false,
        });
        Ok((!is_costly).then(|| KeyQuery { plan: Arc::new(plan), param, is_scalar }))
    }
}

/// Adds conditions over new parameters, from `first` on, to an optimised statement that has `params` of its own.
pub(crate) fn add_key_conditions(
    rel: &mut LogicalPlan,
    params: usize,
    first: usize,
) -> Vec<Candidate> {
    let (mut changing, mut has_rules) = (BTreeSet::new(), false);
    each_rel(rel, &mut |rel| match &*rel {
        LogicalPlan::Steps { .. } => has_rules = true,
        LogicalPlan::Lock { targets, .. } => {
            changing.extend(targets.iter().map(|(table, _)| table.oid))
        }
        other => changing.extend(other.targets().iter().map(|target| target.table.oid)),
    });

    // The actions of rules see each other's writes.
    let mut search = Search { params, first, changing, found: Vec::new() };
    each_rel(rel, &mut |rel| match rel {
        _ if has_rules => {}
        LogicalPlan::Filter { input, predicate } if is_unexpanded(input) => {
            search.replace_subqueries(predicate)
        }
        LogicalPlan::Join { kind, left, right, on, .. } => {
            for part in on.and_parts() {
                if kind.starts_from_left_rows() {
                    search.restrict(part, left, right);
                }
                if matches!(kind, JoinKind::Inner | JoinKind::Semi) {
                    search.restrict(part, right, left);
                }
            }
        }
        _ => {}
    });
    search.found
}

fn is_unexpanded(rel: &LogicalPlan) -> bool {
    matches!(rel, LogicalPlan::Get(get) if get.unexpanded.is_some())
}

fn is_small(rel: &LogicalPlan) -> bool {
    estimate(rel) <= KeyQuery::ROWS_MAX as f64
}

struct Search {
    params: usize,
    first: usize,
    /// Tables that the statement writes or locks. It may meet versions of their rows that the snapshot lacks.
    changing: BTreeSet<Oid>,
    found: Vec<Candidate>,
}

impl Search {
    fn add(&mut self, rel: &LogicalPlan, value: Expr, is_scalar: bool) -> ExprKind {
        let param = self.first + self.found.len();
        self.found.push(Candidate { param, rel: deep(|| rel.clone()), value, is_scalar });
        ExprKind::Param(param)
    }

    fn replace_subqueries(&mut self, expr: &mut Expr) {
        if let ExprKind::Subquery(sub) = &expr.kind
            && let (SubqueryKind::Scalar, [column]) = (&sub.kind, &sub.columns[..])
            && self.is_repeatable(&sub.rel)
        {
            expr.kind = self.add(&sub.rel, Expr::column(*column, expr.ty), true);
        }
        deep(|| expr.children_mut(&mut |child| self.replace_subqueries(child)));
    }

    /// Restricts one side of an equality to the values of the other.
    fn restrict(&mut self, condition: &Expr, source: &LogicalPlan, target: &mut LogicalPlan) {
        let Some((op, a, b)) = condition.as_binary().filter(|(op, ..)| op.symbol == "=") else {
            return;
        };
        let (own, mut has_partitions) = (target.column_set(), false);
        target.visit(&mut |rel| has_partitions |= is_unexpanded(rel));

        let (to, from) = if a.reads_only(&own) { (a, b) } else { (b, a) };
        if has_partitions
            && to.reads_only(&own)
            && key_compatible(from.ty.oid, to.ty.oid)
            && Rules::of(from.ty.oid).is_none()
            && !from.any(&|part| self.varies(part))
            && let Some(ty) = types::array_of(types::base_oid(from.ty.oid))
            && let Some(source) = self.source_of(from, source)
        {
            let array =
                Box::new(Expr::new(self.add(source, from.clone(), false), SqlType::new(ty)));
            let any = ExprKind::AnyAll { op, arg: Box::new(to.clone()), array, all: false };
            *target = push_filters(target.take(), vec![Expr::new(any, SqlType::BOOL)]);
        }
    }

    /// The largest part of a plan that may run ahead and has all values of an expression but NULL.
    fn source_of<'r>(&self, value: &Expr, rel: &'r LogicalPlan) -> Option<&'r LogicalPlan> {
        deep(|| match rel {
            _ if !value.reads_only(&rel.column_set()) => None,
            _ if self.is_repeatable(rel) && is_small(rel) => Some(rel),
            // Another expression may make something of the NULLs of an outer join.
            LogicalPlan::Join { left, right, .. } if value.uncast().as_column().is_some() => {
                self.source_of(value, left).or_else(|| self.source_of(value, right))
            }
            LogicalPlan::Filter { input, .. } | LogicalPlan::Distinct { input, .. } => {
                self.source_of(value, input)
            }
            _ => None,
        })
    }

    /// True if the snapshot and the parameters decide about its rows, whatever plan finds them.
    fn is_repeatable(&self, rel: &LogicalPlan) -> bool {
        let is_built_in = |source: &FunctionSource| !matches!(source, FunctionSource::Host(_));
        let mut holds = is_pure(rel) && rel.free_columns().is_empty();
        rel.visit_exprs(&mut |expr| holds &= !self.varies(expr));

        rel.visit(&mut |rel| {
            holds &= match rel {
                LogicalPlan::Get(get) => {
                    get.unexpanded.is_none()
                        && get.lock.is_none()
                        && !self.changing.contains(&get.table.oid)
                }
                LogicalPlan::Function(scan) => is_built_in(&scan.source),
                LogicalPlan::ProjectSet { calls, .. } => {
                    calls.iter().all(|call| is_built_in(&call.1))
                }
                LogicalPlan::Aggregate(own) => own
                    .calls
                    .iter()
                    .all(|(_, call)| matches!(call.function.name, "min" | "max" | "count")),
                LogicalPlan::Unit
                | LogicalPlan::Values { .. }
                | LogicalPlan::Filter { .. }
                | LogicalPlan::Project { .. }
                | LogicalPlan::Extend { .. }
                | LogicalPlan::Barrier { .. }
                | LogicalPlan::Sort { .. }
                | LogicalPlan::Join { .. } => true,
                _ => false,
            };
        });
        holds
    }

    fn varies(&self, expr: &Expr) -> bool {
        match expr.kind {
            ExprKind::Param(at) => at >= self.params,
            ExprKind::Subquery(_) | ExprKind::Host(..) => true,
            _ => plan::volatility::is_volatile(expr),
        }
    }
}
