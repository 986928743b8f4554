//! What the shards are asked to run for a scan.

use super::limit::bounds;
use super::scan::needs_key;
use crate::pushdown::{Fragment, Output, PartialCall};
use plan::eval::{Env, eval_scalar};
use plan::expr::{Expr, ExprKind};
use plan::is_known_before;
use plan::physical::{AggregateSlot, PartialAggregate, Scan};
use types::SqlResult;

/// The fragment that the shards run for a scan.
pub(super) fn fragment(scan: &Scan, env: &Env<'_>, left: Option<u64>) -> SqlResult<Fragment> {
    let mut left = left;
    let with_key = needs_key(scan);

    let output = match &scan.partial {
        Some(partial) => groups(partial, env)?,
        // The rows are looked at again after the fragment, so all columns come back.
        None if is_checked_again(scan) => {
            Output::Emit((0..scan.columns.len() + usize::from(with_key)).collect())
        }
        None => match first_rows(scan, env)? {
            // `ORDER BY a LIMIT 5`: each shard sends only its first five rows.
            Some((keys, limit)) => {
                left = Some(limit);
                Output::Top { emit: scan.emit.clone(), keys }
            }
            None => Output::Emit(scan.emit.clone()),
        },
    };

    // A locking scan gets its deferred values from the locks.
    let deferred =
        (0..scan.columns.len()).filter(|at| scan.lock.is_none() && scan.columns[*at].is_deferred);

    // A limit would be too early for rows that may still fall out.
    let limited = !is_checked_again(scan);
    Ok(Fragment {
        columns: scan.columns.iter().map(|c| (c.id, c.ty, c.missing.clone())).collect(),
        with_key,
        filter: filter_with_values(scan.filter.as_ref(), env)?,
        limit: left.filter(|_| limited).unwrap_or(0),
        output,
        runtime_filters: Vec::new(),
        deferred: deferred.collect(),
    })
}

/// Whether rows that the shards have sent may still fall out.
fn is_checked_again(scan: &Scan) -> bool {
    scan.lock.is_some() || scan.local_filter.is_some()
}

/// Groups and aggregates that the shards compute as far as they can.
fn groups(partial: &PartialAggregate, env: &Env<'_>) -> SqlResult<Output> {
    let groups = all_with_values(&partial.groups, env)?;
    let calls = partial.calls.iter().map(|call| partial_call(call, env));
    Ok(Output::Partial { groups, calls: calls.collect::<SqlResult<_>>()? })
}

fn partial_call(call: &AggregateSlot, env: &Env<'_>) -> SqlResult<PartialCall> {
    let args = all_with_values(&call.args, env)?;
    let filter = filter_with_values(call.filter.as_ref(), env)?;
    Ok(PartialCall { function: call.function, args, filter, ty: call.ty })
}

/// Sort keys and the number of rows, when only the first rows are needed.
type FirstRows = (Vec<(Expr, bool, bool)>, u64);

fn first_rows(scan: &Scan, env: &Env<'_>) -> SqlResult<Option<FirstRows>> {
    let Some(top) = &scan.top else { return Ok(None) };
    let Some(limit) = bounds(&top.limit, env)?.wanted() else { return Ok(None) };
    let known = |(key, desc, nulls_first): &(Expr, bool, bool)| {
        Ok((with_values(key, env)?, *desc, *nulls_first))
    };
    let keys: SqlResult<_> = top.keys.iter().map(known).collect();
    // A sort that wants no row does not ask.
    Ok(Some((keys?, limit.max(1))))
}

/// The expression with everything put in that is known before the scan.
pub(super) fn with_values(expr: &Expr, env: &Env<'_>) -> SqlResult<Expr> {
    let mut expr = expr.clone();
    let mut failed = None;
    expr.rewrite(&mut |e| {
        // Shards know neither parameters nor the rows around a subquery, nor the session.
        if failed.is_none() && (is_from_outside(e) || is_known_before(e)) {
            match eval_scalar(e, env) {
                Ok(value) => e.kind = ExprKind::Const(value),
                Err(error) => failed = Some(error),
            }
        }
    });
    failed.map_or(Ok(expr), Err)
}

pub(super) fn all_with_values(exprs: &[Expr], env: &Env<'_>) -> SqlResult<Vec<Expr>> {
    exprs.iter().map(|expr| with_values(expr, env)).collect()
}

pub(super) fn filter_with_values(filter: Option<&Expr>, env: &Env<'_>) -> SqlResult<Option<Expr>> {
    filter.map(|filter| with_values(filter, env)).transpose()
}

/// Whether an expression names a value that the run of the statement provides.
fn is_from_outside(expr: &Expr) -> bool {
    matches!(expr.kind, ExprKind::Param(_) | ExprKind::Outer(_) | ExprKind::Awaited { .. })
}
