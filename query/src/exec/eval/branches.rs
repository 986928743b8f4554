//! AND, OR, CASE and COALESCE over a batch. What follows a decision is evaluated for the undecided rows alone:
//! it might fail for the others.

use super::Env;
use super::batch::{eval_some, filter_batch};
use crate::exec::batch::{Batch, null_column};
use crate::plan::expr::Expr;
use functions::vector::{Typed, Vector};
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// AND (decided by false) or OR (decided by true) for every row.
pub(super) fn decide(
    parts: &[Expr],
    by: bool,
    batch: &Batch,
    env: &Env<'_>,
) -> SqlResult<Typed<bool>> {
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
pub(super) fn case(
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
pub(super) fn coalesce(
    args: &[Expr],
    ty: SqlType,
    batch: &Batch,
    env: &Env<'_>,
) -> SqlResult<Vector> {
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
