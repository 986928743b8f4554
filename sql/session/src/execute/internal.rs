//! Queries that the server itself runs inside a session's transaction.

use super::query;
use crate::access::ServerQuery;
use crate::common::values::first_value;
use crate::prepare::planning::{Run, plan_server_query};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use std::collections::VecDeque;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// Runs a statement in the transaction and keeps its rows.
pub async fn query(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    view: &Arc<StatementContext>,
    query: ServerQuery<'_>,
) -> SqlResult<Vec<Vec<Datum>>> {
    let mut out = Vec::new();
    each_row(shared, transaction, view, query, &mut |row| out.push(row)).await?;
    Ok(out)
}

/// Runs a query in the transaction until it has a row.
#[inline(never)]
pub fn first_row<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    view: &'a Arc<StatementContext>,
    query: ServerQuery<'a>,
) -> BoxFuture<'a, SqlResult<Option<Vec<Datum>>>> {
    Box::pin(async move {
        let mut run = start(view, query)?;
        while let Some(mut rows) = next_rows(shared, transaction, &mut run).await? {
            if let Some(row) = rows.pop_front() {
                return Ok(Some(row));
            }
        }
        Ok(None)
    })
}

/// [`query::next_rows`] for DDL, which would otherwise compile it again.
#[inline(never)]
pub fn next_rows<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    run: &'a mut Run,
) -> BoxFuture<'a, SqlResult<Option<VecDeque<Vec<Datum>>>>> {
    Box::pin(query::next_rows(shared, transaction, run))
}

/// The same as a batch.
#[inline(never)]
pub fn next_batch<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    run: &'a mut Run,
) -> BoxFuture<'a, SqlResult<Option<plan::batch::Batch>>> {
    Box::pin(async move {
        let batch = query::next_unchecked(shared, transaction, run).await?;
        match &batch {
            Some(batch) => run.rows_sent += batch.rows as u64,
            None => query::check_written_keys(transaction, run).await?,
        }
        Ok(batch)
    })
}

fn start(view: &StatementContext, query: ServerQuery<'_>) -> SqlResult<Run> {
    Arc::new(plan_server_query(view, query)?).start(Arc::new([]), view.server_settings())
}

/// Runs a statement in the transaction and hands out its rows one by one.
#[inline(never)]
pub(crate) fn each_row<'a>(
    shared: &'a Arc<SessionState>,
    transaction: &'a mut Transaction,
    view: &'a Arc<StatementContext>,
    query: ServerQuery<'a>,
    take: &'a mut (dyn FnMut(Vec<Datum>) + Send),
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let mut run = start(view, query)?;
        while let Some(rows) = next_rows(shared, transaction, &mut run).await? {
            rows.into_iter().for_each(&mut *take);
        }

        // Inserts are buffered, so a duplicate key is found only here.
        if run.planned.is_write() {
            let checked = transaction.txn.check_inserts().await;
            checked.map_err(|error| errors::from_kv(error, &view.catalog))?;
        }
        Ok(())
    })
}

/// What an expression without columns, such as a default, is in a column of this type.
pub async fn value_in_column(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    view: &Arc<StatementContext>,
    expression: &str,
    ty: SqlType,
) -> SqlResult<Datum> {
    let sql = format!("SELECT {}", grammar::assignment_reference(expression, ty.oid, ty.typmod));
    let computed = ServerQuery::new(&sql, &[]).with_session_names();
    query(shared, transaction, view, computed).await.map(first_value)
}
