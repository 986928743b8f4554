//! Structural equality of queries. Inputs are compared first, since they define the columns that expressions read.

use super::{
    AggregateCall, Aggregation, Frame, FunctionScan, FunctionSource, Get, LogicalPlan, SortKey,
    WindowCall, WindowFunction,
};
use crate::Relation;
use crate::expr::ColId;
use crate::expr::equal::{Matcher, pairwise};
use crate::walk::deep;
use std::mem::discriminant;

impl Matcher<'_> {
    /// A write is the same as nothing else.
    pub(crate) fn query(&mut self, a: &LogicalPlan, b: &LogicalPlan) -> bool {
        use LogicalPlan as P;

        match (a, b) {
            (P::Recursive(x), P::Recursive(y)) => self.ctes.extend([(x.cte, y.cte)]),
            (P::With { ctes: x, .. }, P::With { ctes: y, .. }) => {
                self.ctes.extend(x.iter().zip(y).map(|(x, y)| (x.cte, y.cte)));
            }
            _ if discriminant(a) != discriminant(b) => return false,
            _ => {}
        }

        let (mut left, mut right) = (Vec::new(), Vec::new());
        a.inputs(&mut |input| left.push(input));
        b.inputs(&mut |input| right.push(input));
        deep(|| pairwise(&left, &right, |x, y| self.query(x, y)) && self.operator(a, b))
    }

    /// Compares all but the inputs.
    fn operator(&mut self, a: &LogicalPlan, b: &LogicalPlan) -> bool {
        use LogicalPlan as P;

        match (a, b) {
            (P::Barrier { input: _ }, P::Barrier { .. }) => true,
            (P::Filter { input: _, predicate: x }, P::Filter { predicate: y, .. }) => {
                self.expr(x, y)
            }
            (P::Project { input: _, exprs: x }, P::Project { exprs: y, .. })
            | (P::Extend { input: _, exprs: x }, P::Extend { exprs: y, .. }) => {
                pairwise(x, y, |x, y| self.expr(&x.1, &y.1) && self.define(&[x.0], &[y.0]))
            }
            (P::Aggregate(x), P::Aggregate(y)) => self.aggregation(x, y),
            (P::Window { input: _, calls: x }, P::Window { calls: y, .. }) => {
                pairwise(x, y, |x, y| self.window(x, y) && self.define(&[x.column], &[y.column]))
            }
            (P::ProjectSet { input: _, calls: x }, P::ProjectSet { calls: y, .. }) => {
                pairwise(x, y, |x, y| {
                    same_function(&x.1, &y.1)
                        && self.exprs(&x.2, &y.2)
                        && self.define(&[x.0], &[y.0])
                })
            }
            (P::Join { kind, on: x, .. }, P::Join { kind: other, on: y, .. }) => {
                kind == other && self.expr(x, y)
            }
            (P::Sort { input: _, keys: x }, P::Sort { keys: y, .. }) => self.sort_keys(x, y),
            (
                P::Limit { input: _, limit, offset, ties },
                P::Limit { limit: l, offset: o, ties: t, .. },
            ) => {
                ties == t
                    && self.optional(limit.as_ref(), l.as_ref())
                    && self.optional(offset.as_ref(), o.as_ref())
            }
            (P::Distinct { input: _, on: x }, P::Distinct { on: y, .. }) => self.column_list(x, y),
            (P::Lock { input: _, targets: x, lock }, P::Lock { targets: y, lock: other, .. }) => {
                lock == other && pairwise(x, y, |x, y| x.0.oid == y.0.oid && self.column(x.1, y.1))
            }

            (P::SetOp(x), P::SetOp(y)) => {
                (x.kind, x.all) == (y.kind, y.all)
                    && self.column_list(&x.left_columns, &y.left_columns)
                    && self.column_list(&x.right_columns, &y.right_columns)
                    && self.define(&x.columns, &y.columns)
            }
            (P::Recursive(x), P::Recursive(y)) => {
                x.distinct == y.distinct
                    && self.column_list(&x.base_columns, &y.base_columns)
                    && self.column_list(&x.step_columns, &y.step_columns)
                    && self.define(&x.columns, &y.columns)
            }
            (P::With { ctes: x, body: _ }, P::With { ctes: y, .. }) => pairwise(x, y, |x, y| {
                x.is_materialized == y.is_materialized && self.column_list(&x.columns, &y.columns)
            }),
            _ => self.leaf(a, b) && self.define(&a.columns(), &b.columns()),
        }
    }

    fn leaf(&mut self, a: &LogicalPlan, b: &LogicalPlan) -> bool {
        use LogicalPlan as P;

        match (a, b) {
            (P::Unit, P::Unit) => true,
            (P::Get(x), P::Get(y)) => same_scan(x, y),
            (P::Rows(x), P::Rows(y)) => {
                same_relation(&x.relation, &y.relation) && same_positions(&x.columns, &y.columns)
            }
            (P::Values { columns: _, rows: x }, P::Values { rows: y, .. }) => {
                pairwise(x, y, |x, y| self.exprs(x, y))
            }
            (P::Function(x), P::Function(y)) => {
                let FunctionScan { source, args, alias, columns: _, ordinality, past: _ } = x;
                same_function(source, &y.source)
                    && (alias, ordinality.is_some()) == (&y.alias, y.ordinality.is_some())
                    && self.exprs(args, &y.args)
            }
            (
                P::CteRef { cte, columns: x, group, .. },
                P::CteRef { cte: other, columns: y, group: own, .. },
            ) => group == own && self.ctes.get(cte).unwrap_or(cte) == other && same_positions(x, y),
            _ => false,
        }
    }

    /// Pairs the columns that two equal operators produce.
    fn define(&mut self, a: &[ColId], b: &[ColId]) -> bool {
        self.columns.extend(a.iter().zip(b));
        a.len() == b.len()
    }

    fn aggregation(&mut self, a: &Aggregation, b: &Aggregation) -> bool {
        let Aggregation { input: _, groups, calls, sets, marks } = a;
        *sets == b.sets
            && pairwise(groups, &b.groups, |x, y| self.expr(&x.1, &y.1))
            && pairwise(marks, &b.marks, |x, y| x.1 == y.1)
            && self.define(&a.columns(), &b.columns())
            && pairwise(calls, &b.calls, |x, y| self.aggregate(&x.1, &y.1))
    }

    pub(crate) fn aggregate(&mut self, a: &AggregateCall, b: &AggregateCall) -> bool {
        let AggregateCall { function, args, direct, unused_sets, distinct, order, filter, ty } = a;
        std::ptr::eq(*function, b.function)
            && (*direct, unused_sets, *distinct, *ty)
                == (b.direct, &b.unused_sets, b.distinct, b.ty)
            && self.exprs(args, &b.args)
            && self.sort_keys(order, &b.order)
            && self.optional(filter.as_ref(), b.filter.as_ref())
    }

    pub(crate) fn window(&mut self, a: &WindowCall, b: &WindowCall) -> bool {
        let WindowCall {
            column: _,
            function,
            user_aggregate,
            args,
            filter,
            partition,
            order,
            frame,
            ty,
        } = a;
        let is_same_function = match (function, &b.function) {
            (WindowFunction::Aggregate(x), WindowFunction::Aggregate(y)) => std::ptr::eq(*x, *y),
            (x, y) => discriminant(x) == discriminant(y),
        };

        is_same_function
            && (user_aggregate, *ty) == (&b.user_aggregate, b.ty)
            && self.exprs(args, &b.args)
            && self.optional(filter.as_ref(), b.filter.as_ref())
            && self.exprs(partition, &b.partition)
            && self.sort_keys(order, &b.order)
            && self.frame(frame, &b.frame)
    }

    fn frame(&mut self, a: &Frame, b: &Frame) -> bool {
        let Frame { unit, start, end, exclude } = a;
        (*unit, *exclude) == (b.unit, b.exclude)
            && [(start, &b.start), (end, &b.end)].into_iter().all(|(x, y)| {
                discriminant(x) == discriminant(y) && self.optional(x.offset(), y.offset())
            })
    }

    fn sort_keys(&mut self, a: &[SortKey], b: &[SortKey]) -> bool {
        pairwise(a, b, |SortKey { expr, desc, nulls_first, rules }, y| {
            (*desc, *nulls_first, *rules) == (y.desc, y.nulls_first, y.rules)
                && self.expr(expr, &y.expr)
        })
    }
}

/// The other fields follow from the table, or only choose the way to its rows.
fn same_scan(a: &Get, b: &Get) -> bool {
    (a.table.oid, &a.alias, a.lock, a.acts_for) == (b.table.oid, &b.alias, b.lock, b.acts_for)
        && a.unexpanded.is_some() == b.unexpanded.is_some()
        && same_positions(&a.columns, &b.columns)
}

fn same_positions(a: &[(ColId, usize)], b: &[(ColId, usize)]) -> bool {
    pairwise(a, b, |x, y| x.1 == y.1)
}

fn same_relation(a: &Relation, b: &Relation) -> bool {
    match (a, b) {
        // The transition tables of a trigger differ only in their names.
        (Relation::Table(x), Relation::Table(y)) => (x.oid, &x.name) == (y.oid, &y.name),
        (Relation::Sequence(x), Relation::Sequence(y)) => x.oid == y.oid,
        (Relation::View(x), Relation::View(y)) => x.oid == y.oid,
        _ => false,
    }
}

fn same_function(a: &FunctionSource, b: &FunctionSource) -> bool {
    match (a, b) {
        (FunctionSource::Scalar, FunctionSource::Scalar) => true,
        (FunctionSource::Set(x), FunctionSource::Set(y)) => std::ptr::eq(*x, *y),
        (FunctionSource::Host(x), FunctionSource::Host(y)) => x == y,
        _ => false,
    }
}
