//! Referential actions and the queries of temporal keys. Over partitioned tables they are pruned like a client's
//! statements, and each run pins the partitions that are left.

use super::routing::{is_current, keeps_rows, pin_from_root, writer};
use crate::access::ServerQuery;
use crate::prepare::planning::{CachedPlan, plan_server_query};
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::state::errors::catalog_changed;
use crate::transaction::Transaction;
use crate::transaction::referential::plan_text;
use base::BoxFuture;
use catalog::{Oid, Table, TableLock};
use executor::host::ConstraintStatement;
use executor::{ExecResult, TxnOwner};
use parking_lot::Mutex;
use plan::Plan;
use std::sync::Arc;
use types::{Datum, SqlResult};

struct PrunedStatement {
    sql: String,
    declared: Vec<Oid>,
    tables: Vec<Oid>,
    owner: Oid,
    planned: Mutex<Arc<CachedPlan>>,
}

/// Plans a statement over `tables`, which runs for `owner`. `declared`: the types of its parameters.
pub(crate) fn prepare(
    view: &StatementContext,
    (sql, declared): (&str, &[Oid]),
    tables: &[&Table],
    owner: Oid,
) -> SqlResult<Arc<dyn ConstraintStatement>> {
    let has_partitions = tables.iter().any(|table| table.is_partitioned());
    let tables: Vec<Oid> = tables.iter().map(|table| table.oid).collect();
    let query = ServerQuery::new(sql, &tables).with_params(declared);
    if !has_partitions {
        return Ok(plan_text(view, query, owner)?);
    }

    view.constraint_plans.pruned.get_or_plan(view, query, || {
        let planned = Mutex::new(plan_for_owner(view, query, owner)?);
        let (sql, declared, tables) = (sql.to_owned(), declared.to_vec(), tables.clone());
        Ok(Arc::new(PrunedStatement { sql, declared, tables, owner, planned }))
    })
}

fn plan_for_owner(
    view: &StatementContext,
    query: ServerQuery<'_>,
    owner: Oid,
) -> SqlResult<Arc<CachedPlan>> {
    let planned = plan_server_query(&view.for_constraint(owner), query)?;
    planned.check_state()?;
    Ok(Arc::new(planned))
}

impl ConstraintStatement for PrunedStatement {
    fn open<'a>(
        self: Arc<Self>,
        params: &'a [Datum],
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Arc<Plan>>> {
        Box::pin(async move {
            let transaction = writer(txn)?;
            loop {
                let planned = self.planned.lock().clone();
                let planned =
                    planned.instance(params, &planned.view.shared.settings())?.unwrap_or(planned);
                planned.check()?;
                let Some(now) = pin_tables(&planned, transaction).await? else {
                    return Ok(planned.plan.clone());
                };

                // An action runs again with its statement. A check may be part of a COPY or a commit.
                if planned.is_write() {
                    return Err(catalog_changed().into());
                }
                let query = ServerQuery::new(&self.sql, &self.tables).with_params(&self.declared);
                let fresh = plan_for_owner(&now, query, self.owner)?;
                *self.planned.lock() = fresh;
                transaction.txn.advance_latest().await?;
            }
        })
    }
}

/// Answers the newest catalog if DDL has outdated the plan.
async fn pin_tables(
    planned: &CachedPlan,
    transaction: &mut Transaction,
) -> ExecResult<Option<StatementContext>> {
    let (view, catalog) = (&*planned.view, planned.view.shared.engine.catalog());
    let before = catalog.current_id();
    for table in &planned.written {
        pin_from_root(view, transaction, *table, TableLock::RowExclusive).await?;
    }
    for (table, _) in &planned.read {
        pin_from_root(view, transaction, *table, TableLock::RowShare).await?;
    }
    if is_current(view) {
        return Ok(None);
    }

    // The holder of a fence may have written rows.
    if catalog.current_id() != before {
        transaction.txn.advance_latest().await?;
    }
    let now = statement_view(&view.shared, Some(transaction));
    let (old, new) = (&view.catalog, &now.catalog);
    let is_same = |table: &Oid| {
        transaction.changes.has_changed(*table)
            || old.table(*table) == new.table(*table)
                && old
                    .referencing_tables(*table)
                    .map(|own| &own.foreign_keys)
                    .eq(new.referencing_tables(*table).map(|own| &own.foreign_keys))
    };
    let holds = planned.written.iter().all(is_same)
        && planned.read.iter().all(|(table, _)| keeps_rows(*table, old, new, transaction));
    Ok((!holds).then_some(now))
}
