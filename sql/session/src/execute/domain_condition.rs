//! Conditions of domains that call functions of users.
//!
//! A value becomes one of a domain in the middle of a computation, which cannot wait. So the functions run
//! to their end at once, in a transaction of their own: that is enough to compute. If they ask for a table, the value passes
//! for now, and [`settle`] checks it in the session's transaction. **No statement or exception block ends before that.**

use super::query;
use crate::access::ServerQuery;
use crate::common::values::first_value;
use crate::prepare::planning::{CachedPlan, plan_server_query};
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::state::acting_owner::acting_for;
use crate::state::domain_checks::PendingCheck;
use crate::state::session_state::{PAUSING_DEPTH_MAX, SessionState};
use crate::transaction::Transaction;
use crate::transaction::info::Pins;
use base::BoxFuture;
use futures::FutureExt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use txn::Isolation;
use types::{Datum, SqlError, SqlResult, SqlType};

/// Evaluates a condition for a value; NULL if that has to wait.
pub(crate) fn holds(
    view: &StatementContext,
    base: SqlType,
    condition: &str,
    value: &Datum,
    violation: &dyn Fn() -> SqlError,
) -> SqlResult<Datum> {
    let (shared, role) = (&view.shared, view.lent.unwrap_or(view.role));
    if shared.domain_checks.is_in_trial.load(Ordering::Relaxed) {
        return Err(SqlError::internal("a trial calls no function of a domain"));
    }

    let code_depth = shared.code_depth.load(Ordering::Relaxed);
    let entry = || [(types::tuple::encode([(1, value)].into_iter()), value.clone())];
    let is_same = |own: &&mut PendingCheck| {
        (own.code_depth, own.role, own.base, &*own.condition) == (code_depth, role, base, condition)
            && own.violation.message == violation().message
    };
    if let Some(known) = shared.domain_checks.checks.lock().iter_mut().find(is_same) {
        known.values.extend(entry());
        return Ok(Datum::Null);
    }

    if let Some(answer) = compute(view, base, condition, value)? {
        return Ok(answer);
    }
    shared.require_gateway()?;
    let (condition, violation, values) = (condition.to_owned(), violation(), entry().into());
    shared.domain_checks.add(vec![PendingCheck {
        code_depth,
        role,
        base,
        condition,
        violation,
        values,
    }]);
    Ok(Datum::Null)
}

/// Checks the values that have had to wait.
#[inline(never)]
pub(crate) fn settle<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let mut checks = shared.domain_checks.take(shared.code_depth.load(Ordering::Relaxed));
        while let Some(check) = checks.first() {
            if let Err(error) = run_check(shared, transaction, check).await {
                // The statement may run again, with parameters that are not read again.
                shared.domain_checks.add(checks);
                return Err(error);
            }
            checks.remove(0);
        }
        Ok(())
    })
}

async fn run_check(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    check: &PendingCheck,
) -> SqlResult<()> {
    // The value may be one that a referential action has written for the owner of a table.
    let _acting = acting_for(&make_view(shared, Some(transaction)), check.role);
    let view = make_view(shared, Some(transaction));

    let _nested = shared.domain_checks.enter()?;
    let planned = plan(&view, check.base, &check.condition)?;
    for value in check.values.values() {
        let mut run = planned.start(Arc::new([value.clone()]), shared.settings())?;
        while let Some(rows) = super::internal::next_rows(shared, transaction, &mut run).await? {
            if matches!(first_value(rows), Datum::Bool(false)) {
                return Err(check.violation.clone());
            }
        }
    }
    Ok(())
}

fn plan(view: &StatementContext, base: SqlType, condition: &str) -> SqlResult<Arc<CachedPlan>> {
    // The condition is written with VALUE, which is a column here.
    let condition = grammar::expression_reference(condition);
    let sql = format!("SELECT {condition} FROM (SELECT $1 AS value) AS given");
    let params = [base.oid];
    let query = ServerQuery::new(&sql, &[]).with_params(&params);
    let plans = &view.constraint_plans.domains;
    let kept = plans.get_or_plan(view, query, || Ok(Arc::new(plan_server_query(view, query)?)))?;
    kept.downcast().map_err(|_| SqlError::internal("the plan of a domain is of another type"))
}

/// `None` if a function asks for a table.
fn compute(
    view: &StatementContext,
    base: SqlType,
    condition: &str,
    value: &Datum,
) -> SqlResult<Option<Datum>> {
    let shared = &view.shared;
    let mut run =
        plan(view, base, condition)?.start(Arc::new([value.clone()]), shared.settings())?;

    // The functions must not let others run first: nothing would wake them again.
    let _going_on = NoYieldGuard::new(shared);
    let mut transaction = beside(shared);
    let answer = query::next_rows(shared, &mut transaction, &mut run).now_or_never();
    match answer {
        Some(_) if transaction.wants_tables == Some(true) => Ok(None),
        Some(rows) => Ok(Some(rows?.map_or(Datum::Null, first_value))),
        None => Err(SqlError::not_supported(
            "functions in conditions of domains can wait only for tables",
        )),
    }
}

/// A transaction that takes nothing of the session's own.
fn beside(shared: &Arc<SessionState>) -> Transaction {
    let (isolation, started) = (Isolation::ReadCommitted, shared.transaction.began());
    let txn = shared.engine.client().begin(isolation, true);
    let mut transaction = Transaction::new(shared, txn, isolation, true, started);
    transaction.wants_tables = Some(false);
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
