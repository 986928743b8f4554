//! VACUUM and ANALYZE.

use super::analyze;
use super::busy::{Busy, warn};
use crate::common::missing;
use crate::common::names::{fold, qualified};
use crate::monitor::counters::Counter;
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::layout;
use catalog::layout::{index_span, row_span};
use catalog::{Relation, Table, TableKind};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::Vacuum;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use txn::{Isolation, TxnClient, TxnScan};
use types::{SqlError, SqlResult, sqlstate};

pub(super) async fn run_vacuum(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    statement: &Vacuum,
) -> SqlResult<()> {
    statement.buffer_usage_limit.as_deref().map_or(Ok(()), check_buffer_limit)?;

    // A database has no oldest transaction id that could be brought up to date.
    if statement.only_database_stats {
        return Ok(());
    }
    let view = Arc::new(make_view(shared, Some(tx)));
    let tables = tables_meant(shared, &view, statement)?;
    let (vacuum, analyze) = (statement.is_vacuum && !statement.skips_main, statement.analyze);

    // In the warnings, VACUUM ANALYZE is a VACUUM.
    let done = if statement.is_vacuum { "vacuum" } else { "analyze" };
    let named = tables.iter().take(statement.tables.len()).map(|(table, _)| table.oid).collect();
    let busy = Busy { done, skips: statement.skips_locked, named };

    // Tables that the role may not maintain are left out.
    let tables: Vec<Arc<Table>> = with_children(&view, tables)
        .into_iter()
        .filter(|table| may_maintain(&view, table, done))
        .collect();
    let tables = busy.free(shared, tx, tables).await?;

    if vacuum {
        for table in &tables {
            let passed = pass_dead_rows(shared.engine.client(), table).await;
            passed.map_err(|error| errors::from_kv(error, &view.catalog))?;
            shared.count(&[
                (table.oid, Counter::Vacuums, 1),
                (table.oid, Counter::LastVacuum, shared.engine.clock().wall_millis()),
            ]);
        }
    }

    if analyze {
        reset_changes(shared, &tables);
        let (count, time) = match shared.is_internal.load(std::sync::atomic::Ordering::Relaxed) {
            true => (Counter::AutoAnalyses, Counter::LastAutoAnalysis),
            false => (Counter::Analyses, Counter::LastAnalysis),
        };
        for table in &tables {
            analyze_table(shared, tx, &view, table).await?;
            shared.count(&[
                (table.oid, count, 1),
                (table.oid, time, shared.engine.clock().wall_millis()),
            ]);
        }

        // The transaction itself plans by what was found.
        tx.changed();
    }

    if vacuum {
        collect_later(shared, &tables, statement.is_full);
    }
    Ok(())
}

/// A count stays if it serves more than these tables' statistics: those of a parent, or the rebuild of a vector index.
fn reset_changes(shared: &SessionState, analyzed: &[Arc<Table>]) {
    let oids: rustc_hash::FxHashSet<_> = analyzed.iter().map(|table| table.oid).collect();
    if analyzed.iter().flat_map(|table| &table.parents).any(|parent| !oids.contains(parent)) {
        return;
    }
    for table in analyzed {
        if table.secondary_indexes().all(|index| index.method != catalog::IndexMethod::Hnsw) {
            shared.reset_changes(table.oid);
        }
    }
}

/// Scans jump over deleted rows that one of them has passed. VACUUM is that one at both ends of each index, where
/// queues have them.
async fn pass_dead_rows(client: &TxnClient, table: &Table) -> base::KvResult<()> {
    let mut txn = client.begin(Isolation::ReadCommitted, true);
    txn.begin_statement(false);
    let indexes = table.secondary_indexes().map(|index| index_span(table, index));
    let spans: Vec<_> = indexes.chain([row_span(table)]).collect();
    for span in spans {
        for reverse in [false, true] {
            let mut rest = Some(span.clone());
            while let Some(span) = rest {
                let page =
                    txn.scan(TxnScan { reverse, limit_rows: 1, ..TxnScan::forward(span) }).await?;
                rest = page.resume.filter(|_| page.rows.is_empty());
            }
        }
    }
    Ok(())
}

/// This may take long, so the client does not wait for it.
fn collect_later(shared: &SessionState, tables: &[Arc<Table>], is_full: bool) {
    let (client, database) = (shared.engine.client().clone(), shared.database);
    let storages: Vec<u32> = tables.iter().map(|table| table.storage_id).collect();
    shared.engine.clock().spawn(Box::pin(async move {
        if let Err(error) = collect_garbage(&client, (database, &storages), is_full).await {
            tracing::debug!(%error, "old versions were not collected");
        }
    }));
}

/// There is no ring of buffers to limit, but the value has PostgreSQL's range.
fn check_buffer_limit(size: &str) -> SqlResult<()> {
    if matches!(crate::state::guc::units::parse_integer(size, "kB"), Some(0 | 128..=16_777_216)) {
        return Ok(());
    }
    let message = "BUFFER_USAGE_LIMIT option must be 0 or between 128 kB and 16777216 kB";
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

/// The tables that the statement names, or all of the database. True stands for ONLY.
fn tables_meant(
    shared: &Arc<SessionState>,
    view: &StatementContext,
    statement: &Vacuum,
) -> SqlResult<Vec<(Arc<Table>, bool)>> {
    let named = &statement.tables;
    if named.is_empty() {
        let own = |t: &&Arc<Table>| {
            t.kind == TableKind::Ordinary
                && view.catalog.schema(t.schema).is_some_and(|s| s.database == shared.database)
        };
        return Ok(view.catalog.tables().filter(own).map(|table| (table.clone(), true)).collect());
    }

    let mut tables = Vec::with_capacity(named.len());
    for (name, columns) in named {
        let table = find_table(shared, view, &name.name)?;
        check_columns(&table, columns, statement.analyze)?;
        if table.is_foreign() {
            let reason = match statement.is_vacuum {
                true => "cannot vacuum non-tables or special system tables",
                false => "cannot analyze this foreign table",
            };
            warn(shared, sqlstate::WARNING, format!("skipping \"{}\" --- {reason}", table.name));
            continue;
        }
        if statement.is_vacuum && name.only && table.is_partitioned() {
            let message =
                format!("VACUUM ONLY of partitioned table \"{}\" has no effect", table.name);
            warn(shared, sqlstate::WARNING, message);
        }
        tables.push((table, name.only));
    }
    Ok(tables)
}

async fn analyze_table(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Arc<Table>,
) -> SqlResult<()> {
    // The owner has chosen the functions in expressions of the table: they run for him.
    let before = view.begin_maintenance(table.owner);

    // A view knows the role that it acts for, and its search path.
    let view = Arc::new(make_view(shared, Some(tx)));
    let done = analyze::analyze(shared, tx, &view, table).await;
    shared.guc.lock().rollback_to(&before);
    done
}

/// All columns are looked at together, but those that are named have to be there.
fn check_columns(table: &Table, columns: &[Ident], analyze: bool) -> SqlResult<()> {
    if !columns.is_empty() && !analyze {
        let message = "ANALYZE option must be specified when a column list is provided";
        return Err(SqlError::not_supported(message));
    }
    let names: Vec<String> = columns.iter().map(fold).collect();
    for (at, name) in names.iter().enumerate() {
        let (code, wrong) = if table.column_named(name).is_none() {
            (sqlstate::UNDEFINED_COLUMN, "does not exist")
        } else if names[..at].contains(name) {
            (sqlstate::DUPLICATE_COLUMN, "appears more than once")
        } else {
            continue;
        };
        let message = format!("column \"{name}\" of relation \"{}\" {wrong}", table.name);
        return Err(SqlError::new(code, message));
    }
    Ok(())
}

/// These tables and their partitions, each once. PostgreSQL 18 adds the tables that inherit from them.
fn with_children(view: &StatementContext, tables: Vec<(Arc<Table>, bool)>) -> Vec<Arc<Table>> {
    let (mut all, mut seen, mut expanded) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    let mut left = VecDeque::from(tables);
    while let Some((table, is_only)) = left.pop_front() {
        if !is_only
            && (table.is_partitioned() || view.version.is_18())
            && expanded.insert(table.oid)
        {
            let children = view.catalog.children(&table);
            let own = children.filter(|child| !plan::CatalogView::is_anothers(view, child));
            left.extend(own.map(|child| (child.clone(), false)));
        }
        if !table.is_foreign() && seen.insert(table.oid) {
            all.push(table);
        }
    }
    all
}

/// The owner of the database maintains all of its tables.
fn may_maintain(view: &StatementContext, table: &Table, done: &str) -> bool {
    if view.owns_database() || view.need_maintain(table.oid).is_ok() {
        return true;
    }
    let message = match view.version.is_18() {
        true => format!("permission denied to {done} \"{}\", skipping it", table.name),
        false => {
            format!("skipping \"{}\" --- only table or database owner can {done} it", table.name)
        }
    };
    warn(&view.shared, sqlstate::WARNING, message);
    false
}

/// Removes the versions of these tables that no transaction needs. Only VACUUM FULL reads all of them.
async fn collect_garbage(
    client: &TxnClient,
    (database, storages): (u32, &[u32]),
    is_full: bool,
) -> base::KvResult<()> {
    // No transaction reads what was there before this time.
    let own = storages.iter().map(|storage| (*storage, database)).collect::<Vec<_>>();
    let horizon = client.safe_points().await?.horizon(own);
    for storage in storages {
        let span = layout::table_span(*storage);
        match is_full {
            true => client.collect_garbage_of(&span, horizon.clone()).await?,
            false => client.vacuum(&span).await?,
        }
    }
    Ok(())
}

fn find_table(
    shared: &SessionState,
    view: &StatementContext,
    name: &ObjectName,
) -> SqlResult<Arc<Table>> {
    let (schema, relation) = qualified(name, &shared.database_name)?;
    match view.find(schema.as_deref(), &relation) {
        Some(Relation::Table(table)) => Ok(table.clone()),
        Some(_) => Err(SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("\"{relation}\" is not a table"),
        )),
        None => Err(missing::missing_relation(schema.as_deref(), &relation)),
    }
}
