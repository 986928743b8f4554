//! Guesses about sizes: table statistics where ANALYZE left some, fixed fractions elsewhere.

use super::distinct::{self, distinct_values};
use super::ors::restriction;
use super::selectivity::selectivity;
use crate::hints::{aliases, corrected_rows, options_of};
use crate::physical::nearest::is_search;
use plan::Relation;
use plan::eval::values::integer;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::{
    Aggregation, FunctionScan, FunctionSource, Get, HostRows, JoinKind, LogicalPlan, SetOpKind,
};
use schema::{ColumnId, IndexColumn, Table};
use std::collections::BTreeSet;
use std::slice::from_ref;
use types::{Datum, SqlType};

/// Rows of a table that was never analysed.
const UNKNOWN_ROWS: f64 = 1000.0;

/// Rows of a WITH query whose size is not known.
pub(super) const UNKNOWN_CTE_ROWS: f64 = 100.0;

/// The candidates that are expected of a search for nearest vectors.
const NEAREST_ROWS: f64 = 30.0;

/// The share of rows that a search operator of an extension finds, as in PostgreSQL.
const UNKNOWN_MATCH: f64 = 0.01;

/// The share of pairs that one joins, as in PostGIS.
const UNKNOWN_PAIRS: f64 = 0.001;

/// Expected number of rows.
pub fn estimate(rel: &LogicalPlan) -> f64 {
    plan::walk::deep(|| match rel {
        LogicalPlan::Unit => 1.0,
        LogicalPlan::Get(get) => table_rows(get.rows()),
        LogicalPlan::Rows(host) => (host.rows as f64).max(1.0),
        LogicalPlan::Values { rows, .. } => rows.len() as f64,
        LogicalPlan::Function(FunctionScan { past: Some(past), .. }) => {
            table_rows(past.statistics.as_ref().map(|own| own.rows))
        }
        // These sizes are known only when the statement runs, so they are guessed.
        LogicalPlan::Function(scan) => function_rows(scan).unwrap_or(100.0).max(1.0),
        LogicalPlan::CteRef { rows, .. } => rows.unwrap_or(UNKNOWN_CTE_ROWS),
        LogicalPlan::Filter { input, predicate } if predicate.and_parts().iter().any(is_search) => {
            filtered(input, predicate).min(NEAREST_ROWS)
        }
        LogicalPlan::Filter { input, predicate } => filtered(input, predicate),
        LogicalPlan::Project { input, .. }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::Window { input, .. }
        | LogicalPlan::Sort { input, .. }
        | LogicalPlan::Barrier { input }
        | LogicalPlan::Lock { input, .. } => estimate(input),
        LogicalPlan::ProjectSet { input, .. } => estimate(input) * 10.0,
        // Without GROUP BY there is always one row.
        LogicalPlan::Aggregate(a) if a.groups.is_empty() => 1.0,
        LogicalPlan::Aggregate(a) => aggregated(a),
        LogicalPlan::Distinct { input, on } => {
            let rows = estimate(input);
            let columns = on.iter().map(|id| Expr::column(*id, SqlType::UNKNOWN));
            let known = distinct::groups(input, rows, columns).filter(|_| !on.is_empty());
            known.unwrap_or((rows / 5.0).max(1.0))
        }
        LogicalPlan::Limit { input, limit, .. } => limited(input, limit.as_ref()),
        LogicalPlan::Join { kind, left, right, on, .. } => {
            let rows = joined(*kind, left, right, on);
            let options = options_of([&**right, &**left]).filter(|own| !own.hints.is_empty());
            options.map_or(rows, |options| corrected_rows(options, &aliases(rel), rows))
        }
        LogicalPlan::SetOp(op) => match op.kind {
            SetOpKind::Union => estimate(&op.left) + estimate(&op.right),
            // INTERSECT and EXCEPT return only rows of the left side.
            _ => estimate(&op.left),
        },
        LogicalPlan::Recursive(r) => estimate(&r.base) * 10.0,
        LogicalPlan::With { body, .. } => estimate(body),
        LogicalPlan::Steps { steps, shown, .. } => {
            shown.and_then(|at| steps.get(at)).map_or(0.0, estimate)
        }
        LogicalPlan::Insert(i) => estimate(&i.input),
        LogicalPlan::Update(u) => estimate(&u.input),
        LogicalPlan::Delete(d) => estimate(&d.input),
        LogicalPlan::Merge(m) => estimate(&m.input),
        LogicalPlan::InheritedWrite(s) => estimate(&s.input),
    })
}

/// The rows of `generate_series` and `unnest` over constants.
fn function_rows(scan: &FunctionScan) -> Option<f64> {
    let FunctionSource::Set(function) = &scan.source else { return None };
    let args: Vec<&Datum> = scan.args.iter().map(Expr::as_const).collect::<Option<_>>()?;
    match (function.name, &args[..]) {
        ("generate_series", [first, last, step @ ..]) => {
            let step =
                step.first().map_or(Some(1), |step| integer(step)).filter(|step| *step != 0)?;
            Some(((integer(last)? as f64 - integer(first)? as f64) / step as f64).floor() + 1.0)
        }
        ("unnest", [Datum::Array(array)]) => Some(array.values.len() as f64),
        _ => None,
    }
}

/// LIMIT.
fn limited(input: &LogicalPlan, limit: Option<&Expr>) -> f64 {
    let rows = estimate(input);
    match limit.map(|l| &l.kind) {
        Some(ExprKind::Const(Datum::Int8(n))) => rows.min(*n as f64),
        // The value of a parameter is not known yet.
        _ => rows,
    }
}

/// The rows that are expected of a LIMIT whose value is not known.
const USUAL_LIMIT: f64 = 100.0;

/// How many of the first rows LIMIT and OFFSET look at; `None` is all.
pub fn expected_rows(limit: Option<&Expr>, offset: Option<&Expr>) -> Option<f64> {
    let rows = |count: &Expr| match count.as_const() {
        Some(Datum::Int8(rows)) => Some(*rows as f64),
        Some(_) => None,
        None => Some(USUAL_LIMIT),
    };
    Some(rows(limit?)? + offset.and_then(rows).unwrap_or(0.0))
}

/// The rows of all grouping sets.
fn aggregated(aggregation: &Aggregation) -> f64 {
    let input = &aggregation.input;
    let rows = estimate(input);
    let all: Vec<usize> = (0..aggregation.groups.len()).collect();
    let sets = aggregation.sets.as_deref().unwrap_or(std::slice::from_ref(&all));
    let of_set = |set: &Vec<usize>| {
        let by = set.iter().map(|at| aggregation.groups[*at].1.clone());
        distinct::groups(input, rows, by).unwrap_or((rows / 10.0).max(1.0))
    };
    sets.iter().map(of_set).sum()
}

/// Whether ANALYZE has seen all tables of a plan.
pub(crate) fn is_analyzed(rel: &LogicalPlan) -> bool {
    let mut all = true;
    rel.visit(&mut |rel| all &= !matches!(rel, LogicalPlan::Get(get) if get.rows().is_none()));
    all
}

/// Rows of a table by its statistics.
pub fn table_rows(counted: Option<u64>) -> f64 {
    counted.map_or(UNKNOWN_ROWS, |rows| (rows as f64).max(1.0))
}

fn filtered(input: &LogicalPlan, predicate: &Expr) -> f64 {
    if let LogicalPlan::Function(scan) = input
        && let Some(get) = scan.as_present()
    {
        return filtered(&LogicalPlan::Get(get), predicate);
    }

    // Equalities on a whole unique key leave one row.
    if let LogicalPlan::Get(get) = input
        && pins_all(&get.table, &get.table.key, &get.columns, predicate)
    {
        return 1.0;
    }
    if let LogicalPlan::Rows(HostRows { relation: Relation::Table(table), columns, .. }) = input {
        let mut unique = table.indexes.iter().filter(|index| index.is_unique);
        if unique.any(|index| pins_all(table, &index.columns, columns, predicate)) {
            return 1.0;
        }
    }

    // Statistics tell how the values are spread. Without them, fixed shares have to do.
    let fraction = match input {
        LogicalPlan::Get(get) if get.rows().is_some() => selectivity(get, predicate.and_parts()),
        _ => predicate.and_parts().iter().map(|part| selectivity_above(input, part)).product(),
    };
    whole_rows(estimate(input) * fraction)
}

/// A condition with a subquery stays above joins, although it may concern a single table.
fn selectivity_above(input: &LogicalPlan, part: &Expr) -> f64 {
    let table = part.waits().then(|| only_table(input, &part.columns())).flatten();
    table.map_or_else(|| default_selectivity(part), |get| selectivity(get, from_ref(part)))
}

/// The analysed table that has all these columns, unless an outer join may fill them with NULLs.
fn only_table<'p>(rel: &'p LogicalPlan, columns: &BTreeSet<ColId>) -> Option<&'p Get> {
    plan::walk::deep(|| match rel {
        LogicalPlan::Get(get) if get.rows().is_some() && !columns.is_empty() => {
            columns.iter().all(|id| get.has_column(*id)).then_some(get)
        }
        LogicalPlan::Filter { input, .. } => only_table(input, columns),
        LogicalPlan::Join { kind: JoinKind::Inner, left, right, .. } => {
            only_table(left, columns).or_else(|| only_table(right, columns))
        }
        LogicalPlan::Join {
            kind: JoinKind::Left | JoinKind::Semi | JoinKind::Anti, left, ..
        } => only_table(left, columns),
        _ => None,
    })
}

/// A number of rows is a whole one, and never 0.
pub fn whole_rows(rows: f64) -> f64 {
    rows.round_ties_even().max(1.0)
}

/// True for the first column of the row's key or of an index.
pub(super) fn leads_index(table: &Table, column: ColumnId) -> bool {
    let firsts = table.indexes.iter().filter_map(|index| index.columns.first());
    firsts.chain(table.key.first()).any(|first| first.column == column)
}

/// Equalities on every column of a key.
fn pins_all(
    table: &Table,
    key: &[IndexColumn],
    columns: &[(ColId, usize)],
    predicate: &Expr,
) -> bool {
    let parts = predicate.and_parts();

    // A column of the key without an equality leaves several rows.
    key.iter().all(|key| {
        let column = columns.iter().find(|(_, p)| table.columns[*p].id == key.column);
        column.is_some_and(|(id, _)| parts.iter().any(|part| equates(part, *id)))
    })
}

/// True for `column = …` and `… = column`.
fn equates(condition: &Expr, column: ColId) -> bool {
    let is_column = |operand: &Expr| operand.as_column() == Some(column);
    condition.as_equality().is_some_and(|(a, b)| is_column(a) || is_column(b))
}

/// The fraction of rows that a condition lets pass.
pub fn default_selectivity(predicate: &Expr) -> f64 {
    match &predicate.kind {
        ExprKind::And(parts) => parts.iter().map(default_selectivity).product(),
        ExprKind::Or(parts) => parts.iter().map(default_selectivity).sum::<f64>().min(1.0),
        ExprKind::Not(arg) => 1.0 - default_selectivity(arg),
        ExprKind::Const(Datum::Bool(true)) => 1.0,
        ExprKind::Const(_) => 0.0,
        _ if is_extension_match(predicate) => UNKNOWN_MATCH,
        // Most columns have few NULLs.
        ExprKind::IsNull(_, false) => 0.01,
        ExprKind::IsNull(_, true) => 0.99,
        ExprKind::InList { list, .. } => in_list(list.len()),
        ExprKind::AnyAll { array, .. } => match &array.kind {
            ExprKind::Const(Datum::Array(array)) => in_list(array.values.len()),
            _ => 0.33,
        },
        // These are PostgreSQL's defaults for columns without statistics.
        ExprKind::Call(Callee::Operator(o), _) => match o.symbol {
            "=" => 0.005,
            "<>" => 0.995,
            "<" | ">" | "<=" | ">=" => 0.33,
            _ => 0.1,
        },
        _ => 0.33,
    }
}

/// True for what operators such as `%` of `pg_trgm` and `<@` of `ltree` become when they are inlined.
pub(super) fn is_extension_match(condition: &Expr) -> bool {
    let calls = |expr: &Expr, extensions: &[&str]| match &expr.kind {
        ExprKind::Call(Callee::Function(function), _) => {
            function.name.split_once('.').is_some_and(|(own, _)| extensions.contains(&own))
                || types::extension::spatial::is_searched(function.name)
        }
        _ => false,
    };
    match condition.as_binary() {
        Some((op, similarity, _)) => op.symbol == ">=" && calls(similarity, &["pg_trgm"]),
        None => calls(condition, &["hstore", "intarray", "ltree"]),
    }
}

/// `x IN (…)` with so many elements.
fn in_list(elements: usize) -> f64 {
    (elements as f64 * 0.005).min(0.5)
}

fn joined(kind: JoinKind, left: &LogicalPlan, right: &LogicalPlan, on: &Expr) -> f64 {
    let (l, r) = (estimate(left), estimate(right));
    let inner = l * r * join_selectivity((left, l), (right, r), on);

    // An outer join returns each row of the side that it preserves at least once.
    match kind {
        JoinKind::Inner => inner.max(1.0),
        JoinKind::Left => inner.max(l),
        JoinKind::Right => inner.max(r),
        JoinKind::Full => inner.max(l + r),
        // With LIMIT 0, there are less rows than one.
        JoinKind::Semi => inner.min(l).max(1.0),
        JoinKind::Anti => (l - inner).max(l * 0.1).max(1.0),
    }
}

// How many rows joins have.

/// An input of a join, and how many rows it has.
pub(super) type Side<'a> = (&'a LogicalPlan, f64);

/// The fraction of all pairs of rows that a join's condition lets pass.
///
/// Of several equalities only the most selective one counts: mostly they are the columns of one key.
fn join_selectivity(left: Side<'_>, right: Side<'_>, on: &Expr) -> f64 {
    let (mut equal, mut others) = (1.0f64, 1.0f64);
    for part in on.and_parts() {
        match equality_selectivity(left, right, part) {
            Some(share) => equal = equal.min(share),
            None => others *= other_selectivity(part, &[left.0.column_set(), right.0.column_set()]),
        }
    }
    equal * others
}

/// How many right rows the equalities among these conditions leave for each left row.
pub(crate) fn partners(left: &LogicalPlan, right: &LogicalPlan, on: &[Expr]) -> f64 {
    let (left, right) = ((left, estimate(left)), (right, estimate(right)));
    right.1
        * on.iter().filter_map(|part| equality_selectivity(left, right, part)).fold(1.0, f64::min)
}

/// The selectivity of a condition that is no equality, over inputs with these columns. What it says of the rows of
/// one input alone has become a condition on that input, so all pairs satisfy that much.
///
/// `(a.n = 'x' AND b.n = 'y') OR (a.n = 'y' AND b.n = 'x')`: half of the pairs whose `n` are x and y.
pub(super) fn other_selectivity(part: &Expr, inputs: &[BTreeSet<ColId>]) -> f64 {
    if is_extension_match(part) {
        return UNKNOWN_PAIRS;
    }
    let known = inputs.iter().filter_map(|own| restriction(part, &|arm| arm.reads_only(own)));
    let known: f64 = known.map(|restriction| default_selectivity(&restriction)).product();
    (default_selectivity(part) / known.max(f64::MIN_POSITIVE)).min(1.0)
}

/// The same for `left value = right value`; `None` for other conditions. Each value of the side with
/// fewer different ones is expected to be on the other side, too.
pub(super) fn equality_selectivity(left: Side<'_>, right: Side<'_>, part: &Expr) -> Option<f64> {
    let (a, b) = part.as_equality()?;
    if a.columns().is_empty() || b.columns().is_empty() {
        return None;
    }

    // Each operand may belong to either input.
    let values = |e: &Expr| distinct_values(left.0, e).or_else(|| distinct_values(right.0, e));
    let different = match (values(a), values(b)) {
        (Some(a), Some(b)) => a.max(b),
        (Some(known), None) | (None, Some(known)) => known,
        (None, None) => left.1.min(right.1),
    };
    Some(1.0 / different.max(1.0))
}
