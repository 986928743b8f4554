//! Subqueries that stay in their expression are decorrelated where many rows ask:
//! instead of running for each row, they run once, and their rows are looked up by value.
//!
//! ```text
//! (SELECT max(v) FROM x WHERE x.a = t.a)       runs for each row of t
//! SELECT a, max(v) FROM x GROUP BY a           runs once; each row of t looks up its own a
//! ```
//!
//! It does not hold for a subquery that depends on its surroundings in another way than by
//! equality, nor for one whose expressions could fail for values that no row asks for. It does not
//! pay for few rows.

use super::estimate::{estimate, leads_index, table_rows};
use super::leakproof::leaks;
use super::unnest::{pull, without_output};
use crate::physical::finds_one_value;
use plan::expr::{Callee, ColId, Expr, ExprKind, Subquery, SubqueryKind};
use plan::logical::{AggregateCall, Aggregation, JoinKind, LogicalPlan};
use plan::volatility::is_pure;
use plan::walk::deep;
use std::collections::{BTreeMap, BTreeSet};
use types::{Datum, Oid, Settings, SqlType, oid};

/// Looking rows up one by one pays when the subquery's rows are this many times more.
const LOOKUP_GAIN: f64 = 4.0;

/// A subquery that finds its rows through an index takes about as long as reading so many rows in their
/// order.
const ROWS_PER_RUN: f64 = 100.0;

/// The rows for which an expression is evaluated.
#[derive(Clone, Copy)]
pub(super) enum Askers<'a> {
    /// So many, before conditions and limits have their places. That may be far too many.
    Guessed(f64),
    /// Those of this plan.
    Known(&'a LogicalPlan),
}

/// Decorrelates the subqueries that an index serves, in a plan whose conditions have their places.
pub(super) fn decorrelate_indexed(rel: &mut LogicalPlan) {
    deep(|| rel.inputs_mut(&mut decorrelate_indexed));
    let mut has_subquery = false;
    rel.own_exprs(&mut |expr| has_subquery |= expr.has_subquery());
    if !has_subquery {
        return;
    }

    // Subqueries are asked behind all other conditions.
    let plain = |all: &Expr| {
        Expr::and(all.and_parts().iter().filter(|part| !part.waits()).cloned().collect())
    };
    let mut askers = LogicalPlan::Unit;
    match &*rel {
        LogicalPlan::Filter { input, predicate } => askers = input.clone().filter(plain(predicate)),
        LogicalPlan::Join { left, right, on, .. } => {
            askers =
                LogicalPlan::plain_join(JoinKind::Inner, *left.clone(), *right.clone(), plain(on));
        }
        other => other.inputs(&mut |input| askers = input.clone()),
    }
    rel.own_exprs_mut(&mut |expr| decorrelate(expr, Askers::Known(&askers)));
}

/// How often a subquery over these columns runs for the rows of a plan. It runs once for equal values, so no more
/// often than the side of a join has rows that they come from.
fn runs(askers: &LogicalPlan, columns: &BTreeSet<ColId>) -> f64 {
    let mut rows = estimate(askers);
    if let LogicalPlan::Join { left, right, lateral: false, .. } = askers {
        for side in [left, right].into_iter().filter(|side| columns.is_subset(&side.column_set())) {
            rows = rows.min(deep(|| runs(side, columns)));
        }
    }
    rows
}

/// Decorrelates the subqueries of an expression.
pub(super) fn decorrelate(expr: &mut Expr, askers: Askers<'_>) {
    deep(|| {
        expr.children_mut(&mut |child| decorrelate(child, askers));
        let ExprKind::Subquery(sub) = &expr.kind else { return };
        let freed = match sub.kind {
            SubqueryKind::Exists => decorrelate_exists(sub, askers),
            SubqueryKind::Scalar => decorrelate_aggregate(sub, askers, expr.ty),
            _ => None,
        };
        if let Some(freed) = freed {
            *expr = freed;
        }
    });
}

/// `EXISTS (SELECT … FROM x WHERE x.a = t.a AND x.b > 0)` is `t.a IN (SELECT a FROM x WHERE b > 0)`,
/// and false instead of NULL.
fn decorrelate_exists(sub: &Subquery, askers: Askers<'_>) -> Option<Expr> {
    let (rel, ties) = uncorrelated(without_output(sub.rel.clone()), askers)?;
    let (columns, test) = (rel.columns(), Box::new(Expr::and(ties)));
    let any = Subquery { kind: SubqueryKind::Any(test), rel, columns };
    let any = Expr::new(ExprKind::Subquery(Box::new(any)), SqlType::BOOL);
    let kind = ExprKind::IsBool { arg: Box::new(any), value: true, negated: false };
    Some(Expr::new(kind, SqlType::BOOL))
}

/// `(SELECT avg(x.v) FROM x WHERE x.a = t.a)` looks `t.a` up in `SELECT a, avg(v) FROM x GROUP BY a`.
fn decorrelate_aggregate(sub: &Subquery, askers: Askers<'_>, ty: SqlType) -> Option<Expr> {
    let LogicalPlan::Project { input, exprs } = &sub.rel else { return None };
    let source = input;
    let ([(output, value)], LogicalPlan::Aggregate(whole)) = (exprs.as_slice(), source.as_ref())
    else {
        return None;
    };
    let Aggregation { input, groups, calls, sets: None, .. } = whole else { return None };
    let made: BTreeSet<ColId> = calls.iter().map(|(column, _)| *column).collect();

    // Without GROUP BY there is one row for each outer value.
    let is_simple = groups.is_empty()
        && !value.waits()
        && value.columns().is_subset(&made)
        && calls.iter().all(|(_, call)| cannot_fail(call));
    if !is_simple {
        return None;
    }

    // `100 / max(v)` is computed above, for the maxima that are asked for.
    if value.any(&may_fail) {
        return decorrelate_value(sub, source, value, askers);
    }

    // The columns that have to equal an outer value become the groups.
    let outer = sub.rel.free_columns();
    let (rel, ties) = uncorrelated(input.as_ref().clone(), askers)?;

    // It runs for values that no row asks for, too, and must not fail there.
    let mut is_safe = true;
    rel.visit_exprs(&mut |e| is_safe &= !may_fail(e));
    if !is_safe {
        return None;
    }
    let huge: Vec<Expr> =
        calls.iter().filter_map(|(_, call)| huge_values(call)).flatten().collect();
    let summed = (!huge.is_empty()).then(|| rel.clone());

    let mut keys: BTreeMap<ColId, Expr> = BTreeMap::new();
    for tie in &ties {
        let column = tied_column(tie, &outer)?;
        keys.insert(column.0, Expr::column(column.0, column.1));
    }

    let (calls, input) = (calls.clone(), Box::new(rel));
    let groups = keys.clone().into_iter().collect();
    let grouped = Aggregation { input, groups, calls, sets: None, marks: Vec::new() };
    let exprs = std::iter::once((*output, value.clone())).chain(keys).collect();
    let rel = LogicalPlan::Project { input: Box::new(LogicalPlan::Aggregate(grouped)), exprs };

    let columns = rel.columns();

    // An outer value may have no row in the groups. Then `count(*)` is 0, and other aggregates are
    // NULL.
    let (test, otherwise) = (Box::new(Expr::and(ties)), Box::new(over_no_rows(value, whole)));
    let kind = SubqueryKind::Match { test, otherwise };
    let found = Expr::new(ExprKind::Subquery(Box::new(Subquery { kind, rel, columns })), ty);
    Some(match summed {
        Some(rows) => unless_any(rows, huge, sub, found),
        None => found,
    })
}

/// An expression over a single aggregate, which alone is looked up.
fn decorrelate_value(
    sub: &Subquery,
    source: &LogicalPlan,
    value: &Expr,
    askers: Askers<'_>,
) -> Option<Expr> {
    let [(id, ty)] = value.typed_columns()[..] else { return None };

    let mut plain = sub.clone();
    let exprs = vec![(id, Expr::column(id, ty))];
    plain.rel = LogicalPlan::Project { input: Box::new(source.clone()), exprs };
    plain.columns = vec![id];
    let found = decorrelate_aggregate(&plain, askers, ty)?;

    let mut value = value.clone();
    value.rewrite(&mut |e| {
        if matches!(e.kind, ExprKind::Column(..)) {
            *e = found.clone();
        }
    });
    Some(value)
}

/// What could fail for a row that no outer row asks for.
fn may_fail(e: &Expr) -> bool {
    let ExprKind::Call(Callee::Operator(op), _) = &e.kind else { return leaks(e) };
    match op.symbol {
        "=" | "<>" | "<" | "<=" | ">" | ">=" | "~~" | "!~~" | "||" => false,
        // Other numbers may overflow.
        "+" | "-" | "*" => e.ty.oid != oid::NUMERIC,
        _ => true,
    }
}

/// Takes the conditions out of a subquery that tie it to its surroundings. `None` when some remain,
/// when values cannot be looked up, or when so few rows ask that it does not pay.
fn uncorrelated(rel: LogicalPlan, askers: Askers<'_>) -> Option<(LogicalPlan, Vec<Expr>)> {
    let outer = rel.free_columns();
    // What is volatile runs only for the rows that belong to the outer one.
    if outer.is_empty() || !is_pure(&rel) {
        return None;
    }

    let mut ties = Vec::new();
    let rel = pull(rel, &outer, &mut ties);

    // The subquery must run without the outer row, and an equality must find the rows of each outer
    // value.
    let is_free = rel.free_columns().is_empty()
        && ties.iter().any(|tie| is_equality(tie, &outer))
        && ties.iter().all(|tie| may_join(tie, &outer));

    // With an index, each run of the subquery reads few rows, so a single run pays only for many of
    // them.
    let pays = match (has_index(&rel, &ties), askers) {
        (true, Askers::Known(askers)) => runs(askers, &outer) * ROWS_PER_RUN > read_rows(&rel),
        (false, Askers::Guessed(rows)) => rows * LOOKUP_GAIN > estimate(&rel),
        _ => false,
    };
    (is_free && pays).then_some((rel, ties))
}

/// Whether an index leads to the rows of one outer value.
fn has_index(rel: &LogicalPlan, ties: &[Expr]) -> bool {
    if let LogicalPlan::Get(get) = rel {
        let is_tied = |id: &ColId| ties.iter().any(|tie| tie.columns().contains(id));
        return get.columns.iter().any(|(id, position)| {
            is_tied(id) && leads_index(&get.table, get.table.columns[*position].id)
        });
    }
    let mut found = false;
    rel.inputs(&mut |input| found |= has_index(input, ties));
    found
}

/// Rows of all tables that a plan reads.
fn read_rows(rel: &LogicalPlan) -> f64 {
    let mut rows = if let LogicalPlan::Get(get) = rel { table_rows(get.rows()) } else { 0.0 };
    rel.inputs(&mut |input| rows += read_rows(input));
    rows
}

/// False if a condition would wait for each pair of rows. The calls in an equality are made for the rows of one side.
pub(super) fn may_join(part: &Expr, outer: &BTreeSet<ColId>) -> bool {
    !part.waits() || is_equality(part, outer) && !part.has_subquery() && !part.has_volatile()
}

/// `outer value = inner value`.
fn is_equality(part: &Expr, outer: &BTreeSet<ColId>) -> bool {
    let apart = |a: &Expr, b: &Expr| a.reads_only(outer) && reads_only_others(b, outer);
    part.as_equality().is_some_and(|(a, b)| apart(a, b) || apart(b, a))
}

/// True when an expression reads some columns, but none of these.
fn reads_only_others(expr: &Expr, columns: &BTreeSet<ColId>) -> bool {
    let used = expr.columns();
    !used.is_empty() && used.is_disjoint(columns)
}

/// The column in `column = outer value`, if its rows for one outer value make one group.
fn tied_column(tie: &Expr, outer: &BTreeSet<ColId>) -> Option<(ColId, SqlType)> {
    let (a, b) = tie.as_equality().filter(|_| is_equality(tie, outer))?;
    let (column, value) = if a.reads_only(outer) { (b, a) } else { (a, b) };
    finds_one_value(column.ty, value.ty).then_some((column.as_column()?, column.ty))
}

/// Aggregates of plain columns: computing them for groups that no row asks for raises no error, unless
/// [`huge_values`] finds some.
fn cannot_fail(call: &AggregateCall) -> bool {
    let is_plain = |e: &Expr| matches!(e.kind, ExprKind::Column(..) | ExprKind::Const(_));
    let name = call.function.name;
    matches!(name, "count" | "min" | "max" | "sum" | "avg" | "bool_and" | "bool_or")
        && call.args.iter().all(is_plain)
        && call.filter.is_none()
        && call.order.is_empty()
        && !matches!(summed_type(call), Some(oid::MONEY | oid::INTERVAL))
}

/// The type of the values that an aggregate adds up, if their sum may not fit.
fn summed_type(call: &AggregateCall) -> Option<Oid> {
    let SqlType { oid: ty, typmod } = types::base_type(call.args.first()?.ty);
    let is_bounded = matches!(ty, oid::FLOAT4 | oid::FLOAT8 | oid::MONEY | oid::INTERVAL)
        || ty == oid::NUMERIC && typmod < 0;
    (is_bounded && !matches!(call.function.name, "count" | "min" | "max")).then_some(ty)
}

/// The conditions for numbers that are so large that a sum of them, or of their squares, may overflow.
fn huge_values(call: &AggregateCall) -> Option<[Expr; 2]> {
    let ty = summed_type(call)?;
    let limit = if ty == oid::FLOAT4 { 1e25 } else { 1e140 };
    let compared = |symbol: &str, bound: f64| {
        let of_bound = SqlType::new(if ty == oid::NUMERIC { ty } else { oid::FLOAT8 });
        let op = functions::operator(symbol, ty, of_bound.oid)?;
        let bound = types::text::parse(of_bound, &format!("{bound:e}"), &Settings::default());
        let bound = Expr::constant(bound.ok()?, of_bound);
        let args = vec![call.args[0].clone(), bound];
        Some(Expr::new(ExprKind::Call(Callee::Operator(op), args), SqlType::BOOL))
    };

    // NaN and the infinities raise no error.
    let between = |low, high| Some(Expr::and(vec![compared(">", low)?, compared("<", high)?]));
    Some([between(limit, f64::INFINITY)?, between(f64::NEG_INFINITY, -limit)?])
}

/// The value that is looked up, or that of the subquery as it was written if one of `rows` passes a test.
fn unless_any(rows: LogicalPlan, tests: Vec<Expr>, written: &Subquery, found: Expr) -> Expr {
    let ty = found.ty;
    let subquery = |sub, ty| Expr::new(ExprKind::Subquery(Box::new(sub)), ty);
    let rel = rows.filter(Expr::new(ExprKind::Or(tests), SqlType::BOOL));
    let exists = Subquery { kind: SubqueryKind::Exists, rel, columns: Vec::new() };
    let whens = vec![(subquery(exists, SqlType::BOOL), subquery(written.clone(), ty))];
    Expr::new(ExprKind::Case { whens, otherwise: Some(Box::new(found)) }, ty)
}

/// The value of an expression over aggregates of no rows.
fn over_no_rows(value: &Expr, aggregation: &Aggregation) -> Expr {
    let mut value = value.clone();
    value.rewrite(&mut |e| {
        let ExprKind::Column(id, _) = e.kind else { return };
        let Some((_, call)) = aggregation.calls.iter().find(|(c, _)| *c == id) else { return };
        e.kind = ExprKind::Const(match call.function.name {
            // Of all aggregates that come here, only `count` has a value for no rows.
            "count" => Datum::Int8(0),
            _ => Datum::Null,
        });
    });
    value
}
