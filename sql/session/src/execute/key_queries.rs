//! Runs the key queries of a statement at its snapshot, to learn which partitions it needs.

use super::pins::prepare_write;
use super::query::exec_error;
use super::storage_checks::after_first_read;
use crate::prepare::planning::CachedPlan;
use crate::transaction::Transaction;
use base::BoxFuture;
use executor::{ExecError, ExecResult};
use planner::KeyQuery;
use std::sync::Arc;
use types::{Datum, Settings, SqlResult};

/// The instance of a template for a run that begins now and keeps this snapshot. After a key query that fails or gives
/// too many rows, it is the template itself. The caller has checked the privileges.
/// `is_stable`: it belongs to a function that does not see the writes of its caller's statement.
#[inline(never)]
pub(crate) fn pruned<'a>(
    transaction: &'a mut Transaction,
    planned: Arc<CachedPlan>,
    params: &'a Arc<[Datum]>,
    settings: &'a Settings,
    is_stable: bool,
) -> BoxFuture<'a, SqlResult<Arc<CachedPlan>>> {
    Box::pin(async move {
        let shared = &planned.view.shared;
        prepare_write(shared, transaction, &planned).await?;
        transaction.txn.snapshot().await.map_err(|error| exec_error(error.into(), &planned))?;
        after_first_read(shared, transaction, &planned).await?;

        let mut values = params.to_vec();
        for query in planned.key_queries() {
            let context = planned.view.execution_context(settings.clone());
            let value =
                match rows_of(executor::start(&query.plan, params.clone(), context), transaction)
                    .await
                {
                    Ok(rows) => query.value(rows),
                    // The statement reports it, if a row gets there.
                    Err(ExecError::Sql(error))
                        if !matches!(&error.code.0[..2], "40" | "57" | "XX") =>
                    {
                        None
                    }
                    Err(error) => return Err(exec_error(error, &planned)),
                };
            if is_stable {
                transaction.txn.next_in_function(false);
            }

            let Some(value) = value else { return Ok(planned) };
            values.resize(query.param, Datum::Null);
            values.push(value);
        }
        Ok(planned.instance_for((&values, true), settings)?.unwrap_or(planned))
    })
}

/// Stops once there are too many.
async fn rows_of(
    mut execution: executor::Execution,
    transaction: &mut Transaction,
) -> ExecResult<Vec<Datum>> {
    let mut values = Vec::new();
    while values.len() <= KeyQuery::ROWS_MAX
        && let Some(batch) = execution.next_batch(transaction).await?
    {
        values.extend((0..batch.rows).map(|row| batch.get(0, row)));
    }
    Ok(values)
}
