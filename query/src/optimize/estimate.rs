//! Guesses about sizes: table statistics where ANALYZE left some, fixed fractions elsewhere.

use super::groups;
use super::join_size::share_of_pairs;
use super::selectivity::share_of_rows;
use crate::bind::Relation;
use crate::plan::expr::{Callee, ColId, Expr, ExprKind};
use crate::plan::rel::{Aggregation, HostRows, JoinKind, Rel, SetOpKind};
use catalog::{ColumnId, IndexColumn, Table};
use types::{Datum, SqlType};

/// Rows of a table that was never analysed.
const UNKNOWN_ROWS: f64 = 1000.0;

/// Expected number of rows.
pub fn estimate(rel: &Rel) -> f64 {
    crate::plan::walk::deep(|| match rel {
        Rel::Unit => 1.0,
        Rel::Get(get) => table_rows(get.rows()),
        Rel::Rows(host) => (host.rows as f64).max(1.0),
        Rel::Values { rows, .. } => rows.len() as f64,
        // These sizes are known only when the statement runs, so they are guessed.
        Rel::Function(_) => 100.0,
        Rel::CteRef { .. } => 100.0,
        Rel::Filter { input, predicate } => filtered(input, predicate),
        Rel::Project { input, .. }
        | Rel::Extend { input, .. }
        | Rel::Window { input, .. }
        | Rel::Sort { input, .. }
        | Rel::Barrier { input }
        | Rel::Lock { input, .. } => estimate(input),
        Rel::ProjectSet { input, .. } => estimate(input) * 10.0,
        // Without GROUP BY there is always one row.
        Rel::Aggregate(a) if a.groups.is_empty() => 1.0,
        Rel::Aggregate(a) => aggregated(a),
        Rel::Distinct { input, on } => {
            let rows = estimate(input);
            let columns = on.iter().map(|id| Expr::column(*id, SqlType::UNKNOWN));
            let known = groups::groups(input, rows, columns).filter(|_| !on.is_empty());
            known.unwrap_or((rows / 5.0).max(1.0))
        }
        Rel::Limit { input, limit, .. } => limited(input, limit.as_ref()),
        Rel::Join { kind, left, right, on, .. } => joined(*kind, left, right, on),
        Rel::SetOp(op) => match op.kind {
            SetOpKind::Union => estimate(&op.left) + estimate(&op.right),
            // INTERSECT and EXCEPT return only rows of the left side.
            _ => estimate(&op.left),
        },
        Rel::Recursive(r) => estimate(&r.base) * 10.0,
        Rel::With { body, .. } => estimate(body),
        Rel::Steps { steps, shown, .. } => shown.and_then(|at| steps.get(at)).map_or(0.0, estimate),
        Rel::Insert(i) => estimate(&i.input),
        Rel::Update(u) => estimate(&u.input),
        Rel::Delete(d) => estimate(&d.input),
        Rel::Merge(m) => estimate(&m.input),
        Rel::Spread(s) => estimate(&s.input),
    })
}

/// LIMIT.
fn limited(input: &Rel, limit: Option<&Expr>) -> f64 {
    let rows = estimate(input);
    match limit.map(|l| &l.kind) {
        Some(ExprKind::Const(Datum::Int8(n))) => rows.min(*n as f64),
        // The value of a parameter is not known yet.
        _ => rows,
    }
}

/// The rows of all grouping sets.
fn aggregated(aggregation: &Aggregation) -> f64 {
    let input = &aggregation.input;
    let rows = estimate(input);
    let all: Vec<usize> = (0..aggregation.groups.len()).collect();
    let sets = aggregation.sets.as_deref().unwrap_or(std::slice::from_ref(&all));
    let of_set = |set: &Vec<usize>| {
        let by = set.iter().map(|at| aggregation.groups[*at].1.clone());
        groups::groups(input, rows, by).unwrap_or((rows / 10.0).max(1.0))
    };
    sets.iter().map(of_set).sum()
}

/// Rows of a table by its statistics.
pub fn table_rows(counted: Option<u64>) -> f64 {
    counted.map_or(UNKNOWN_ROWS, |rows| (rows as f64).max(1.0))
}

fn filtered(input: &Rel, predicate: &Expr) -> f64 {
    // Equalities on a whole unique key leave one row.
    if let Rel::Get(get) = input
        && pins_all(&get.table, &get.table.key, &get.columns, predicate)
    {
        return 1.0;
    }
    if let Rel::Rows(HostRows { relation: Relation::Table(table), columns, .. }) = input {
        let mut unique = table.indexes.iter().filter(|index| index.is_unique);
        if unique.any(|index| pins_all(table, &index.columns, columns, predicate)) {
            return 1.0;
        }
    }

    // Statistics tell how the values are spread. Without them, fixed shares have to do.
    let fraction = match input {
        Rel::Get(get) if get.rows().is_some() => share_of_rows(get, predicate.and_parts()),
        _ => selectivity(predicate),
    };
    whole_rows(estimate(input) * fraction)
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
pub fn selectivity(predicate: &Expr) -> f64 {
    match &predicate.kind {
        ExprKind::And(parts) => parts.iter().map(selectivity).product(),
        ExprKind::Or(parts) => parts.iter().map(selectivity).sum::<f64>().min(1.0),
        ExprKind::Not(arg) => 1.0 - selectivity(arg),
        ExprKind::Const(Datum::Bool(true)) => 1.0,
        ExprKind::Const(_) => 0.0,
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

/// `x IN (…)` with so many elements.
fn in_list(elements: usize) -> f64 {
    (elements as f64 * 0.005).min(0.5)
}

fn joined(kind: JoinKind, left: &Rel, right: &Rel, on: &Expr) -> f64 {
    let (l, r) = (estimate(left), estimate(right));
    let inner = l * r * share_of_pairs((left, l), (right, r), on);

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
