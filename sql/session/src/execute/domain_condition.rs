//! Conditions of domains that call functions of users.
//!
//! A value becomes one of a domain in the middle of a computation, which cannot wait. So the functions run
//! to their end at once, in a transaction of their own: they can compute whatever they want, but not read
//! tables.

use super::query;
use crate::common::values::first_value;
use crate::prepare::planning::plan_single;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::{PAUSING_DEPTH_MAX, SessionState};
use crate::transaction::Transaction;
use crate::transaction::info::Pins;
use catalog::PG_CATALOG;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};
use txn::Isolation;
use types::{Datum, SqlError, SqlResult, SqlType};

/// Evaluates a condition for a value.
pub(crate) fn holds(
    view: &StatementContext,
    base: SqlType,
    condition: &str,
    value: &Datum,
) -> SqlResult<Datum> {
    let (mut view, shared) = (view.noting(), &view.shared);

    // The condition was checked when it was made: its operators are found wherever they are.
    view.path = view.path_with_all_schemas();

    // Functions of users are named by their OIDs, and other names mean built-in ones.
    view.path.retain(|schema| *schema != PG_CATALOG);
    view.path.insert(0, PG_CATALOG);
    let view = Arc::new(view);

    // The condition is written with VALUE, which is a column here.
    let sql = format!("SELECT ({condition}) FROM (SELECT $1 AS value) AS given");
    let statement = grammar::parse_statement(&sql)?;
    let settings = shared.settings();
    let planned = Arc::new(plan_single(&view, &statement, &sql, &[base.oid], &settings)?);
    let mut run = planned.start_unchecked(Arc::new([value.clone()]), settings)?;

    // The functions must not let others run first: nothing would wake them again.
    let _going_on = NoYieldGuard::new(shared);
    let mut transaction = beside(shared);
    let answer = pin!(query::next_rows(shared, &mut transaction, &mut run));

    // The future is polled once. If it is not ready then, it waits for data, and the caller cannot
    // wait.
    match answer.poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(rows) => Ok(rows?.map_or(Datum::Null, first_value)),
        Poll::Pending => {
            let message = "functions in conditions of domains cannot read tables";
            Err(SqlError::not_supported(message))
        }
    }
}

/// A transaction that takes nothing of the session's own.
fn beside(shared: &Arc<SessionState>) -> Transaction {
    let (isolation, started) = (Isolation::ReadCommitted, shared.transaction.began());
    let txn = shared.engine.client().begin(isolation, true);
    let mut transaction = Transaction::new(shared, txn, isolation, true, started);
    transaction.pins = Pins::new(Arc::default());
    transaction
}

/// While it lives, the session's statements do not let others run first.
struct NoYieldGuard<'a>(&'a SessionState);

impl NoYieldGuard<'_> {
    fn new(shared: &SessionState) -> NoYieldGuard<'_> {
        shared.code_depth.fetch_add(PAUSING_DEPTH_MAX, Ordering::Relaxed);
        NoYieldGuard(shared)
    }
}

impl Drop for NoYieldGuard<'_> {
    fn drop(&mut self) {
        self.0.code_depth.fetch_sub(PAUSING_DEPTH_MAX, Ordering::Relaxed);
    }
}
