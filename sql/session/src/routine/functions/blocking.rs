//! Who keeps whom waiting: `pg_blocking_pids` and its kin.

use super::int_arg;
use crate::monitor::sessions;
use crate::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Array, Datum, SqlResult, oid};

/// `pg_blocking_pids(pid)`.
pub(super) async fn pids(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let pids = of(view, args).await?.into_iter().map(Datum::Int4).collect();
    Ok(Datum::Array(Arc::new(Array::one_dimensional(oid::INT4, pids))))
}

/// `pg_isolation_test_session_is_blocked(pid, pids)`: true if one of these blocks the session.
pub(super) async fn is_blocked(view: &StatementContext, args: &[Datum]) -> SqlResult<Datum> {
    let Some(Datum::Array(others)) = args.get(1) else { return Ok(Datum::Null) };
    let pids = of(view, args).await?;
    let is_blocked = pids.into_iter().any(|pid| others.values.contains(&Datum::Int4(pid)));
    Ok(Datum::Bool(is_blocked))
}

async fn of(view: &StatementContext, args: &[Datum]) -> SqlResult<Vec<i32>> {
    let (pid, all) = (int_arg(args, 0)?, sessions::of_statement(&view.shared, true).await);
    let catalog = view.shared.engine.catalog().current();
    Ok(all.with_pid(pid).map(|waiter| all.blockers(waiter, &catalog)).unwrap_or_default())
}
