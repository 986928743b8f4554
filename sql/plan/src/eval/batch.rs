//! Evaluation over a batch: column by column where that gives the same as row by row.

use super::invoke::{call_each, invoke_batch};
use super::row::{convert, eval_row, eval_scalar, is_null, is_true};
use super::{BatchRow, Env, kernel, members};
use crate::batch::{Batch, null_column};
use crate::expr::{Callee, Expr, ExprKind};
use crate::volatility::has_volatile;
use functions::vector::{Typed, Vector};
use functions::{cast_code, is_small_throughout};
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType, oid};

/// Fewer rows are evaluated one by one: columns of operands would cost more than they save.
const ROWS_MIN: usize = 8;

/// Evaluates an expression for every row.
pub fn eval_batch(expr: &Expr, batch: &Batch, env: &Env<'_>) -> SqlResult<Arc<Vector>> {
    // Without rows nothing is computed, so nothing can fail.
    if batch.rows == 0 {
        return Ok(null_column(0));
    }

    // These need no loop: the column exists, or one value serves all rows.
    match &expr.kind {
        ExprKind::Slot(at) => return Ok(batch.columns[*at].clone()),
        ExprKind::Const(value) => return Ok(Arc::new(Vector::Const(value.clone(), batch.rows))),
        ExprKind::Param(_) | ExprKind::Outer(_) | ExprKind::Awaited { once: true, .. } => {
            return computed_once(expr, batch.rows, env);
        }
        ExprKind::Cast { arg, .. } if is_relabelling(arg, expr) => {
            return eval_batch(arg, batch, env);
        }
        _ => {}
    }

    // Where each row has a value of its own each time, the order of evaluation shows.
    if batch.rows >= ROWS_MIN && !has_volatile(expr) {
        // `to_char('2020-01-01'::date, 'Dy')` is no constant, but it is the same for all rows.
        if !expr.any(&|part| matches!(part.kind, ExprKind::Slot(_))) {
            return computed_once(expr, batch.rows, env);
        }
        if let Some(out) = by_column(expr, batch, env)? {
            return Ok(Arc::new(out));
        }
    }

    each(expr.ty, batch, env, |row| eval_row(expr, &BatchRow { batch, row }, env)).map(Arc::new)
}

/// Evaluates several expressions for every row.
pub fn eval_columns(exprs: &[Expr], batch: &Batch, env: &Env<'_>) -> SqlResult<Vec<Arc<Vector>>> {
    let mut columns = Vec::with_capacity(exprs.len());
    for expr in exprs {
        columns.push(eval_batch(expr, batch, env)?);
    }
    Ok(columns)
}

/// The column of an expression that has the same value for all rows.
fn computed_once(expr: &Expr, rows: usize, env: &Env<'_>) -> SqlResult<Arc<Vector>> {
    Ok(Arc::new(Vector::Const(eval_scalar(expr, env)?, rows)))
}

/// Evaluates the operands for all rows first; `None` for kinds that are evaluated row by row.
fn by_column(expr: &Expr, batch: &Batch, env: &Env<'_>) -> SqlResult<Option<Vector>> {
    Ok(Some(match &expr.kind {
        ExprKind::Call(callee, args) => called(callee, args, expr.ty, batch, env)?,
        ExprKind::Cast { arg, explicit } => converted(arg, expr.ty, *explicit, batch, env)?,
        ExprKind::And(parts) => Vector::Bool(decide(parts, false, batch, env)?),
        ExprKind::Or(parts) => Vector::Bool(decide(parts, true, batch, env)?),
        ExprKind::Not(arg) => match eval_batch(arg, batch, env)?.as_ref() {
            Vector::Bool(Typed { values, nulls }) => {
                // NOT NULL is NULL, so the marks of NULLs stay as they are.
                let values = values.iter().map(|value| !value).collect();
                Vector::Bool(Typed { values, nulls: nulls.clone() })
            }
            _ => return Ok(None),
        },
        ExprKind::IsNull(arg, negated) => are_null(arg, *negated, batch, env)?,
        ExprKind::Case { whens, otherwise } => {
            case(whens, otherwise.as_deref(), expr.ty, batch, env)?
        }
        ExprKind::Coalesce(args) => coalesce(args, expr.ty, batch, env)?,
        ExprKind::InList { eq, arg, list, negated } => {
            let column = eval_batch(arg, batch, env)?;
            return members::listed(eq, &column, list, *negated, batch.rows);
        }
        ExprKind::AnyAll { op, arg, array, all } => {
            // Only an array that is the same for all rows is searched by column.
            let ExprKind::Const(Datum::Array(array)) = &array.kind else { return Ok(None) };
            let column = eval_batch(arg, batch, env)?;
            return members::search(op, &column, array, *all, batch.rows, env);
        }
        _ => return Ok(None),
    }))
}

/// IS [NOT] NULL.
fn are_null(arg: &Expr, negated: bool, batch: &Batch, env: &Env<'_>) -> SqlResult<Vector> {
    let column = eval_batch(arg, batch, env)?;
    let is_null = |row| is_null(&column.get(row), negated);
    Ok(Vector::Bool(Typed::dense(match column.as_ref() {
        // Only these can hold records, and for a record its fields decide.
        Vector::Any(_) | Vector::Const(..) => (0..batch.rows).map(is_null).collect(),
        typed => match typed.nulls() {
            Some(nulls) => nulls.iter().map(|is_null| *is_null != negated).collect(),
            None => vec![negated; batch.rows],
        },
    })))
}

/// Calls a function or operator for every row.
fn called(
    callee: &Callee,
    args: &[Expr],
    ty: SqlType,
    batch: &Batch,
    env: &Env<'_>,
) -> SqlResult<Vector> {
    let columns = eval_columns(args, batch, env)?;

    // The most common operators have a loop over plain values, without a datum for each row.
    if let (Callee::Operator(op), [a, b]) = (callee, columns.as_slice())
        && let Some(out) = kernel::binary(op, a, b, batch.rows)?
    {
        return Ok(out);
    }

    let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
    invoke_batch(callee, &columns, &types, (ty, batch.rows), env)
}

/// Casts a value for every row.
fn converted(
    arg: &Expr,
    ty: SqlType,
    explicit: bool,
    batch: &Batch,
    env: &Env<'_>,
) -> SqlResult<Vector> {
    let columns = [eval_batch(arg, batch, env)?];
    if let Some(out) = kernel::cast(&columns[0], ty) {
        return Ok(out);
    }

    match cast_code(arg.ty, ty).filter(|_| is_small_throughout("", &columns)) {
        Some(code) => call_each(code, true, &columns, &[arg.ty], (ty, batch.rows), env),
        None => each(ty, batch, env, |row| convert(columns[0].get(row), arg.ty, ty, explicit, env)),
    }
}

/// One value a row.
fn each(
    ty: SqlType,
    batch: &Batch,
    env: &Env<'_>,
    mut value: impl FnMut(usize) -> SqlResult<Datum>,
) -> SqlResult<Vector> {
    let mut out = Vector::for_type(ty.oid, batch.rows);
    for row in 0..batch.rows {
        env.go_on(row)?;
        out.push(value(row)?);
    }
    Ok(out)
}

/// Evaluates an expression for some of the rows alone.
fn eval_some(expr: &Expr, batch: &Batch, rows: &[u32], env: &Env<'_>) -> SqlResult<Arc<Vector>> {
    if rows.len() == batch.rows {
        return eval_batch(expr, batch, env);
    }

    // Only the columns that the expression reads are copied.
    eval_batch(expr, &batch.gather_for(expr, rows), env)
}

/// A cast that leaves every value as it is: from varchar to text, from `numeric(5,2)` to `numeric`.
fn is_relabelling(from: &Expr, to: &Expr) -> bool {
    (from.ty.oid == oid::VARCHAR && to.ty == SqlType::TEXT)
        || (from.ty.oid == to.ty.oid && to.ty.typmod < 0)
}

/// The rows for which a condition is true; `None` when all are.
pub fn filter_batch(predicate: &Expr, batch: &Batch, env: &Env<'_>) -> SqlResult<Option<Vec<u32>>> {
    // Conjuncts run one after the other, each only over what the former ones left.
    if let ExprKind::And(parts) = &predicate.kind {
        return filter_by_all(parts, batch, env);
    }

    let result = eval_batch(predicate, batch, env)?;

    // WHERE keeps a row only if its condition is true: NULL counts as false.
    let rows: Vec<u32> = match result.as_ref() {
        Vector::Bool(Typed { values, nulls: None }) => {
            (0..batch.rows as u32).filter(|&i| values[i as usize]).collect()
        }
        Vector::Const(value, _) => {
            if is_true(value) {
                return Ok(None);
            }
            Vec::new()
        }
        other => (0..batch.rows as u32).filter(|&i| is_true(&other.get(i as usize))).collect(),
    };
    Ok((rows.len() < batch.rows).then_some(rows))
}

/// The same for several conditions.
fn filter_by_all(parts: &[Expr], batch: &Batch, env: &Env<'_>) -> SqlResult<Option<Vec<u32>>> {
    let mut kept: Option<Vec<u32>> = None;
    for part in parts {
        let next = match &kept {
            None => filter_batch(part, batch, env)?,
            Some(rows) => {
                // Only the columns that the condition reads are copied.
                let inner = filter_batch(part, &batch.gather_for(part, rows), env)?;
                inner.map(|i| i.into_iter().map(|at| rows[at as usize]).collect())
            }
        };

        // `None` means that the condition holds for all rows that were left.
        kept = next.or(kept);
        if kept.as_ref().is_some_and(Vec::is_empty) {
            break;
        }
    }
    Ok(kept)
}

// AND, OR, CASE and COALESCE over a batch. What follows a decision is evaluated for the undecided rows alone:
// it might fail for the others.

/// AND (decided by false) or OR (decided by true) for every row.
fn decide(parts: &[Expr], by: bool, batch: &Batch, env: &Env<'_>) -> SqlResult<Typed<bool>> {
    // Without a part that decides, AND is true and OR is false.
    let mut values = vec![!by; batch.rows];
    let mut is_unknown = vec![false; batch.rows];

    // The rows that no part has decided yet.
    let mut open: Vec<u32> = (0..batch.rows as u32).collect();
    for part in parts {
        if open.is_empty() {
            break;
        }
        let column = eval_some(part, batch, &open, env)?;
        let mut at = 0;
        open.retain(|row| {
            let truth = truth(&column, at);
            at += 1;
            let row = *row as usize;

            // This decides whatever came before, unknown or not.
            if truth == Some(by) {
                values[row] = by;
                is_unknown[row] = false;
                return false;
            }
            is_unknown[row] |= truth.is_none();
            true
        });
    }

    let nulls = is_unknown.contains(&true).then_some(is_unknown);
    Ok(Typed { values, nulls })
}

/// True, false or unknown.
pub(super) fn truth(column: &Vector, row: usize) -> Option<bool> {
    match column {
        Vector::Bool(column) => column.get(row),
        other => match other.get(row) {
            Datum::Bool(value) => Some(value),
            _ => None,
        },
    }
}

/// CASE for every row.
fn case(
    whens: &[(Expr, Expr)],
    otherwise: Option<&Expr>,
    ty: SqlType,
    batch: &Batch,
    env: &Env<'_>,
) -> SqlResult<Vector> {
    // Results, and for each row in which of them its value stands, and where.
    let mut results: Vec<Arc<Vector>> = vec![null_column(1)];
    let mut places = vec![(0, 0); batch.rows];
    let mut open: Vec<u32> = (0..batch.rows as u32).collect();
    let mut take = |then: &Expr, rows: &[u32]| -> SqlResult<()> {
        if !rows.is_empty() {
            results.push(eval_some(then, batch, rows, env)?);
            for (at, row) in rows.iter().enumerate() {
                places[*row as usize] = (results.len() - 1, at);
            }
        }
        Ok(())
    };

    for (when, then) in whens {
        if open.is_empty() {
            break;
        }

        // `None` means that all open rows satisfy the condition: later branches have no rows.
        let Some(found) = filter_some(when, batch, &open, env)? else {
            take(then, &open)?;
            open.clear();
            continue;
        };
        let chosen: Vec<u32> = found.iter().map(|at| open[*at as usize]).collect();
        take(then, &chosen)?;

        // `chosen` ascends as `open` does.
        open.retain(|row| chosen.binary_search(row).is_err());
    }

    // Without ELSE, the rows that are left keep the place (0, 0), where the NULL stands.
    if let Some(otherwise) = otherwise {
        take(otherwise, &open)?;
    }

    Ok(collected(&results, &places, ty))
}

/// COALESCE for every row: a value is computed for the rows alone for which those before it are NULL.
fn coalesce(args: &[Expr], ty: SqlType, batch: &Batch, env: &Env<'_>) -> SqlResult<Vector> {
    // Where all values are NULL, the place (0, 0) stays, where a NULL stands.
    let mut results: Vec<Arc<Vector>> = vec![null_column(1)];
    let mut places = vec![(0, 0); batch.rows];
    let mut open: Vec<u32> = (0..batch.rows as u32).collect();

    for arg in args {
        if open.is_empty() {
            break;
        }
        let column = eval_some(arg, batch, &open, env)?;
        let mut at = 0;
        open.retain(|row| {
            let is_null = column.is_null(at);
            if !is_null {
                places[*row as usize] = (results.len(), at);
            }
            at += 1;
            is_null
        });
        results.push(column);
    }
    Ok(collected(&results, &places, ty))
}

/// The values at some places of several columns.
fn collected(results: &[Arc<Vector>], places: &[(usize, usize)], ty: SqlType) -> Vector {
    let mut out = Vector::for_type(ty.oid, places.len());
    for (result, at) in places {
        out.push_from(&results[*result], *at);
    }
    out
}

/// Which of some rows satisfy a condition, by their places among them; `None` when all do.
fn filter_some(
    condition: &Expr,
    batch: &Batch,
    rows: &[u32],
    env: &Env<'_>,
) -> SqlResult<Option<Vec<u32>>> {
    if rows.len() == batch.rows {
        return filter_batch(condition, batch, env);
    }
    filter_batch(condition, &batch.gather_for(condition, rows), env)
}
