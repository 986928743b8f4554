//! Computes the indexed expressions that stored rows lack, so that their entries are found.

use super::changes::is_untouched;
use super::fragment::is_transient;
use crate::errors::ExecResult;
use crate::state::Cx;
use plan::eval::{Env, eval_row};
use plan::expr::Expr;
use plan::physical::WriteTarget;
use std::borrow::Cow;
use types::{Datum, SqlResult};

/// The positions and expressions of the unstored columns.
pub(super) fn columns(target: &WriteTarget) -> impl Iterator<Item = &(usize, Expr)> {
    target.generated.iter().filter(|(at, _)| target.table.columns[*at].is_unstored)
}

/// A stored row with them. Those that it has already are kept.
pub(super) fn filled<'r>(
    target: &WriteTarget,
    row: &'r [Datum],
    env: &Env<'_>,
) -> SqlResult<Cow<'r, [Datum]>> {
    let mut out = Cow::Borrowed(row);
    for (at, expr) in columns(target).filter(|(at, _)| matches!(row[*at], Datum::Null)) {
        match eval_row(expr, row, env) {
            Ok(value) => out.to_mut()[*at] = value,
            // A concurrent build has not reached the row, and would fail at it. So it has no entry.
            Err(error)
                if target.table.is_unfilled(&target.table.columns[*at])
                    && env.answers.asked().is_none()
                    && !is_transient(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(out)
}

/// The same in place. An expression may call a user-defined function.
pub(super) async fn fill(
    target: &WriteTarget,
    row: &mut Vec<Datum>,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if columns(target).next().is_some() {
        *row = Box::pin(cx.evaluate(|env| filled(target, row, env).map(Cow::into_owned))).await?;
    }
    Ok(())
}

/// Spares an old row the expressions that read the same values in its complete successor.
pub(super) fn copy_unchanged(target: &WriteTarget, old: &mut [Datum], new: &[Datum]) {
    for (at, expr) in columns(target) {
        if reads_the_same(expr, old, new) {
            old[*at] = new[*at].clone();
        }
    }
}

pub(super) fn reads_the_same(expr: &Expr, old: &[Datum], new: &[Datum]) -> bool {
    !expr.any(&|own| own.as_slot().is_some_and(|slot| !is_untouched(&old[slot], &new[slot])))
}
