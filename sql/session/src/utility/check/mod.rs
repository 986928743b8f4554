//! `sharddb.check()`: finds what is wrong with stored data and its catalog.
//!
//! **Catalog, rows and index entries are read at one timestamp**, in a transaction beside that of the caller. Nothing is
//! locked, and neither writers nor DDL can cause a finding.

mod conditions;
mod constraints;
mod definitions;
mod dependencies;
mod indexes;
mod large_values;
pub(crate) mod recreate;
mod replicas;
mod report;
mod rows;

use crate::access::denied;
use crate::execute::pins::is_own_temporary;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::guc::GucMark;
use crate::state::session_state::SessionState;
use crate::transaction::{Transaction, prepared_recovery};
use base::{Key, KvError, NodeId, Span, Timestamp};
use bytes::Bytes;
use catalog::{CatalogSnapshot, Descriptor, Oid, Table, TableKind};
use executor::ExecError;
use plan::catalog_view::HostFunction;
use report::{Problem, Report};
use std::collections::BTreeSet;
use std::sync::Arc;
use txn::{Isolation, TxnScan};
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The name of the function.
pub(crate) const NAME: &str = "check";

/// How much is read at a time.
const PAGE_BYTES: u64 = 512 << 10;

/// `sharddb.check()` and `sharddb.check(relation)`.
pub(crate) fn declarations() -> [HostFunction; 2] {
    [&[][..], &[oid::REGCLASS]].map(|args: &[Oid]| HostFunction {
        names: args.iter().map(|_| "relation".to_owned()).collect(),
        columns: report::COLUMNS.iter().map(|name| ((*name).to_owned(), SqlType::TEXT)).collect(),
        returns_set: true,
        ..HostFunction::new("sharddb", NAME, args, SqlType::RECORD)
    })
}

/// A check at work.
struct Check {
    /// The catalog of the snapshot.
    view: Arc<StatementContext>,
    /// The same for queries, which must not trust indexes.
    unindexed: Arc<CatalogSnapshot>,
    tx: Box<Transaction>,
    at: Timestamp,
    /// Nodes that have not answered, and are not waited for again.
    unavailable: BTreeSet<NodeId>,
    report: Report,
}

/// Checks a table with its partitions, or the whole database; a row for each problem.
pub(crate) async fn run(
    caller: &StatementContext,
    relation: Option<Oid>,
) -> SqlResult<Vec<Vec<Datum>>> {
    // Findings show values, whatever privileges and policies say.
    if !caller.is_superuser {
        return Err(denied("function", NAME));
    }

    let mut check = Check::begin(caller).await?;
    let tables = match relation {
        Some(relation) => with_partitions(&check.view, caller, relation)?,
        None => {
            check.system_replicas().await?;
            check.prepared_transactions().await;
            check.other_objects();
            check.definitions().await?;
            check.view.catalog.tables().cloned().collect()
        }
    };
    for table in tables {
        if !is_visible(&check.view, &table) {
            continue;
        }
        let object = Descriptor::Table(table.clone());
        check.report.begin(&check.view, &object);
        check.dependencies(&object);
        if table.is_partitioned() || table.has_rows() && !table.is_foreign() {
            check.table(&table).await?;
        }
    }
    Ok(check.report.into_rows())
}

/// True for a stored table of the session's database, unless it is a temporary one of another session.
fn is_visible(view: &StatementContext, table: &Table) -> bool {
    view.catalog.schema(table.schema).is_some_and(|schema| schema.database == view.shared.database)
        && (table.kind == TableKind::Ordinary
            || is_own_temporary(&view.shared, &view.catalog, table))
}

fn with_partitions(
    view: &StatementContext,
    caller: &StatementContext,
    relation: Oid,
) -> SqlResult<Vec<Arc<Table>>> {
    let Some(table) = view.catalog.table(relation).filter(|table| is_visible(view, table)) else {
        let message = format!("cannot check relation {}", caller.display_name(relation));
        return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_detail(
            "Only committed tables and materialized views of this database can be checked.",
        ));
    };

    let (mut tables, mut next) = (vec![table.clone()], 0);
    while let Some(table) = tables.get(next).cloned() {
        tables.extend(view.catalog.children(&table).filter(|_| table.is_partitioned()).cloned());
        next += 1;
    }
    Ok(tables)
}

impl Check {
    async fn begin(caller: &StatementContext) -> SqlResult<Check> {
        let (shared, isolation) = (&caller.shared, Isolation::RepeatableRead);
        let mut txn = shared.engine.client().begin(isolation, true);
        txn.disable_shortcuts(txn::Shortcuts::default().with(txn::Shortcut::TableCache));
        txn.set_database(shared.database);
        shared.past().into_iter().for_each(|past| txn.set_snapshot(past.at));
        let at = txn.snapshot().await.map_err(|error| errors::from_kv(error, &caller.catalog))?;
        let catalog = shared.engine.catalog().as_of(at).await;
        let catalog =
            Arc::new(catalog.map_err(|error| errors::from_catalog(error, &caller.catalog))?);

        let began = shared.transaction.began();
        Ok(Check {
            unindexed: Arc::new(constraints::without_indexes(&catalog)),
            view: Arc::new(StatementContext::new(
                shared.clone(),
                catalog,
                caller.path_names.clone(),
            )),
            tx: Box::new(Transaction::new(shared, txn, isolation, true, began)),
            at,
            unavailable: BTreeSet::new(),
            report: Report::default(),
        })
    }

    /// A range of another database that does not answer must not end the check of this one.
    async fn prepared_transactions(&mut self) {
        match prepared_recovery::lost_entries(&self.view.shared.engine).await {
            Ok(lost) => lost.iter().for_each(|entry| {
                self.report.add(Problem::UnlistedTransaction, None, || entry.identifier.clone());
            }),
            Err(error) => {
                let object = Some("prepared transactions");
                self.report.add(Problem::CheckFailed, object, || error.message.clone());
            }
        }
    }

    async fn table(&mut self, table: &Table) -> SqlResult<()> {
        let _owner = OwnerGuard::new(&self.view.shared, table.owner);
        let StatementContext { shared, catalog, path_names, .. } = &*self.view;
        self.view =
            Arc::new(StatementContext::new(shared.clone(), catalog.clone(), path_names.clone()));
        self.citext_keys(table).await?;
        if table.is_partitioned() {
            return Ok(());
        }

        self.table_replicas(table).await?;
        for index in &table.indexes {
            if let Some(reason) = self.view.outdated_rules(table, index) {
                self.report.add(Problem::OutdatedIndex, Some(&index.name), || reason.to_owned());
            }
        }

        let compared = self.rows_and_indexes(table).await;
        let suspects = self.report.unless_failed(None, compared)?;
        let suspects =
            suspects.unwrap_or_else(|| table.indexes.iter().map(|own| own.oid).collect());
        let chunks = self.chunks(table).await;
        self.report.unless_failed(None, chunks)?;
        self.constraints(table, &suspects).await
    }

    /// Takes the next page off a span.
    async fn next_page(&mut self, rest: &mut Option<Span>) -> SqlResult<Option<Vec<(Key, Bytes)>>> {
        let Some(span) = rest.take() else { return Ok(None) };
        self.pause().await?;
        let request = TxnScan { limit_bytes: PAGE_BYTES, ..TxnScan::forward(span) };
        let page = self.tx.txn.scan(request).await.map_err(|error| self.kv(error))?;
        *rest = page.resume;
        Ok(Some(page.rows))
    }

    /// Ends with the statement, and lets others run.
    async fn pause(&mut self) -> SqlResult<()> {
        let shared = &self.view.shared;
        shared.interrupted().map_or(Ok(()), Err)?;
        base::yield_if_due(|| shared.is_time_slice_over()).await;
        Ok(())
    }

    fn kv(&self, error: KvError) -> SqlError {
        errors::from_kv(error, &self.view.catalog)
    }

    fn failed(&self, error: ExecError) -> SqlError {
        match error {
            ExecError::Sql(error) => error,
            ExecError::Kv(error) => self.kv(error),
            ExecError::Restart => errors::concurrent_update(),
        }
    }
}

/// False for an error that comes from a wait or from the cluster.
pub fn is_about_data(error: &SqlError) -> bool {
    let class = &error.code.0[..2];
    error.is_raised
        || !["08", "40", "53", "57", "58", "72"].contains(&class)
            && error.code != sqlstate::LOCK_NOT_AVAILABLE
}

/// True if the table's owner may not evaluate an expression. That says nothing about the row, which another role may have written.
fn is_denied(error: &SqlError) -> bool {
    error.code == sqlstate::INSUFFICIENT_PRIVILEGE
}

/// While it lives, functions in a table's expressions act for the table's owner, who has chosen them.
struct OwnerGuard {
    shared: Arc<SessionState>,
    before: GucMark,
}

impl OwnerGuard {
    fn new(shared: &Arc<SessionState>, owner: Oid) -> OwnerGuard {
        let mut guc = shared.guc.lock();
        let before = guc.mark();
        guc.lend_to(owner);
        OwnerGuard { shared: shared.clone(), before }
    }
}

impl Drop for OwnerGuard {
    fn drop(&mut self) {
        self.shared.guc.lock().rollback_to(&self.before);
    }
}
