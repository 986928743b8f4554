//! Before a plan runs: its tables are pinned in the catalog, and what it writes is checked.

use super::storage_checks::{self, concurrent_ddl};
use crate::locks::fence_wait;
use crate::prepare::planning::CachedPlan;
use crate::resolve::snapshot_catalog::{has_storage_of, is_restored, is_superseded};
use crate::resolve::statement_context::statement_view;
use crate::state::errors::{self, catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use base::Version;
use base::api::lock::LockStrength;
use catalog::acl::right;
use catalog::{CatalogSnapshot, Fence, Oid, Table, TableKind, TableLock, View};
pub(crate) use executor::transaction_too_large as too_large;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use types::tid::TextAliasScope;
use types::{SqlError, SqlResult, sqlstate};

/// The first statement fixes the snapshot of a transaction that has one for all. Writing statements
/// need a transaction that may write. All of them pin the tables that they use.
pub(crate) async fn prepare_write(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    planned: &CachedPlan,
) -> SqlResult<()> {
    shared.check_read_at()?;
    if planned.is_write() {
        refuse_beside(transaction)?;
    }
    if let Some(shadow) = &shared.shadow {
        shadow.check_plan(planned.is_write(), planned.has_locks())?;
    }
    let is_first = transaction.txn.isolation() != txn::Isolation::ReadCommitted
        && transaction.txn.snapshot_ts().is_none();
    if is_first && tells_snapshot(planned) && shared.engine.counts_ticks() {
        let drawn = Box::pin(transaction.txn.draw_snapshot_between_ticks()).await;
        drawn.map_err(|error| errors::from_kv(error, &planned.view.catalog))?;
    }
    let fixed = transaction.txn.fix_snapshot().await;
    fixed.map_err(|error| errors::from_kv(error, &planned.view.catalog))?;
    if transaction.refuses_writes(shared) {
        check_read_only(shared, planned)?;
    }

    transaction.unstarted_at = Some(transaction.txn.running_functions());

    // Not within a function: a `ctid` keeps one text throughout the client's statement.
    if planned.has_locks() && !planned.is_write() && shared.code_depth.load(Relaxed) == 0 {
        transaction.text_aliases.get_or_insert_with(|| TextAliasScope::new(&shared.drafts));
    }

    // Taking the locks again would let waiters through. FOR KEY SHARE and foreign keys leave no trace for the commit to find.
    if planned.locked.iter().any(|(_, strength)| *strength == LockStrength::Exclusive) {
        transaction.rechecks.abandon();
    }

    // The strongest locks first: a transaction that waits for one of them should not hold a weaker one on the table.
    let known = &planned.view.catalog;
    for view in written_views(planned) {
        Box::pin(pin_view(shared, transaction, view)).await?;
    }
    for table in &planned.written {
        refuse_materialized(planned, *table)?;
        refuse_rewritten(transaction, *table)?;
        pin_table(shared, transaction, known, *table).await?;
    }
    for (table, lock) in &planned.read {
        pin_to_read(shared, transaction, *table, *lock).await?;
        if *lock == TableLock::RowShare {
            check_current(shared, transaction, known, *table)?;
        }
    }

    for (schema, span) in &planned.temporary {
        if planned.view.is_own_temp_schema(*schema) {
            transaction.txn.set_private(span);
        }
    }
    storage_checks::before_reading(shared, transaction, planned).await?;
    transaction.unstarted_at = None;
    Ok(())
}

/// Row locks and foreign keys go by the newest rows, so the table must not have changed between the plan and its pin.
fn check_current(
    shared: &SessionState,
    transaction: &Transaction,
    known: &CatalogSnapshot,
    table: Oid,
) -> SqlResult<()> {
    refuse_superseded(known, table)?;
    let catalog = shared.engine.catalog();
    if catalog.current_id() == known.base_id()
        || transaction.changes.has_changed(table)
        || shared.is_in_past()
    {
        return Ok(());
    }

    match (known.table(table), catalog.current().table(table)) {
        (Some(planned), Some(now))
            if has_storage_of(now, planned) && now.children == planned.children =>
        {
            Ok(())
        }
        (None, _) => Ok(()),
        _ => Err(catalog_changed()),
    }
}

pub(super) fn refuse_superseded(known: &CatalogSnapshot, table: Oid) -> SqlResult<()> {
    match known.is_private().then(|| known.table(table)).flatten() {
        Some(table) if is_superseded(table) => Err(concurrent_ddl(&table.name)),
        _ => Ok(()),
    }
}

/// Fails if a read-only transaction may not run the plan. As in PostgreSQL, it may write to temporary
/// tables and lock their rows.
pub(crate) fn check_read_only(shared: &SessionState, planned: &CachedPlan) -> SqlResult<()> {
    let catalog = &planned.view.catalog;
    let is_own = |table: &Oid| {
        !shared.is_in_past()
            && catalog.table(*table).is_some_and(|table| is_own_temporary(shared, catalog, table))
    };
    if !planned.written.iter().all(is_own) {
        return Err(read_only(planned.command_name()));
    }

    let command = match planned.locked.iter().find(|(table, _)| !is_own(table)) {
        None => return Ok(()),
        Some((_, LockStrength::KeyShared)) => "SELECT FOR KEY SHARE",
        Some((_, LockStrength::Shared)) => "SELECT FOR SHARE",
        Some((_, LockStrength::NoKeyExclusive)) => "SELECT FOR NO KEY UPDATE",
        Some((_, LockStrength::Exclusive)) => "SELECT FOR UPDATE",
    };
    Err(read_only(command))
}

/// True for a temporary table of the session.
pub fn is_own_temporary(shared: &SessionState, catalog: &CatalogSnapshot, table: &Table) -> bool {
    let own = catalog.schema_named(shared.database, &shared.temp_schema_name());
    own.is_some_and(|own| own.oid == table.schema)
}

/// True if it calls `pg_current_snapshot`, whose ids judge all commits exactly only between two ticks.
fn tells_snapshot(planned: &CachedPlan) -> bool {
    planned.plan.awaited.iter().any(|awaited| {
        matches!(awaited, plan::physical::Awaited::Call(function) if function.name.ends_with("_current_snapshot"))
    })
}

/// The new storage would lack what a function writes to the old one.
fn refuse_rewritten(transaction: &Transaction, table: Oid) -> SqlResult<()> {
    let Some(table) = transaction.rewritten.iter().find(|own| own.oid == table) else {
        return Ok(());
    };
    let message = format!("cannot write to \"{}\" because it is being rewritten", table.name);
    Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
}

/// Only REFRESH changes the rows of a materialised view.
fn refuse_materialized(planned: &CachedPlan, table: Oid) -> SqlResult<()> {
    match planned.view.catalog.table(table) {
        Some(table) if table.materialized.is_some() => {
            let message = format!("cannot change materialized view \"{}\"", table.name);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        _ => Ok(()),
    }
}

/// What a transaction writes stays in memory until its end, which must not be that of the process.
pub fn check_size(shared: &SessionState, transaction: &Transaction) -> SqlResult<()> {
    if transaction.txn.buffered_bytes() > crate::delegation::shadow::WRITTEN_BYTES_MAX
        || transaction.txn.has_spilled()
    {
        shared.require_gateway()?;
    }
    let bytes = transaction.txn.buffered_bytes();
    if bytes == 0 || bytes <= shared.guc.lock().derived().transaction_bytes_max {
        return Ok(());
    }
    Err(too_large(bytes))
}

/// A transaction is about to write to a table under this catalog.
pub async fn pin_table(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    snapshot: &CatalogSnapshot,
    table: Oid,
) -> SqlResult<()> {
    refuse_superseded(snapshot, table)?;
    transaction.written.insert(table);
    let is_own = transaction.changes.has_created(table);
    let lock = TableLock::RowExclusive;

    // Other sessions cannot change a table that this one has made or locked.
    if is_own || transaction.fences.has(table) || transaction.has_pinned(table, lock) {
        return Ok(());
    }
    let catalog = shared.engine.catalog();

    // A session relies on being the only writer of its temporary tables.
    let temporary = snapshot.table(table).filter(|table| table.kind == TableKind::Temporary);
    if temporary.is_some_and(|table| !is_own_temporary(shared, snapshot, table)) {
        return Err(SqlError::not_supported("cannot access temporary tables of other sessions"));
    }

    // The owner of the fence may change the table, so the statement needs a new plan.
    let wanted = Fence { owner: shared.fence_owner(), lock };
    let held = transaction.locks_on(table);
    if snapshot.in_the_way_of(table, wanted, &held).is_some() {
        Box::pin(fence_wait::wait(shared, transaction, table, lock)).await?;
        return Err(catalog_changed());
    }

    // There is no pin if the catalog has changed since the statement was planned. A read-only transaction keeps its first
    // one, and writes only to temporary tables.
    let planned_under =
        if transaction.is_read_only { catalog.current_id() } else { snapshot.base_id() };
    let pin = catalog.pin(table, planned_under);
    transaction.pins.push(pin.ok_or_else(catalog_changed)?);
    if snapshot.in_the_way(table, wanted).is_some() {
        transaction.pins.rest_on_earlier(table);
    }
    Ok(())
}

/// The condition of a domain that needs a table has to wait: see [`super::domain_condition`].
fn refuse_beside(transaction: &mut Transaction) -> SqlResult<()> {
    let Some(wants_tables) = &mut transaction.wants_tables else { return Ok(()) };
    *wants_tables = true;
    Err(SqlError::not_supported("this transaction uses no tables"))
}

/// A transaction is about to read a table, or to lock rows of it. Only the latter keeps DDL out.
pub async fn pin_to_read(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    refuse_beside(transaction)?;
    let is_own = transaction.changes.has_created(table);

    // No other session can lock a table that this one has made or locked, and none can change the past.
    if is_own
        || shared.is_in_past()
        || transaction.fences.has(table)
        || transaction.has_pinned(table, lock)
    {
        return Ok(());
    }

    let wanted = Fence { owner: shared.fence_owner(), lock };
    let held = transaction.locks_on(table);
    match shared.engine.catalog().pin_to_read(table, wanted, &held) {
        Ok(pin) => {
            transaction.pins.push(pin);
            if lock > TableLock::AccessShare && !held.is_empty() {
                transaction.pins.rest_on_earlier(table);
            }
            Ok(())
        }
        // The table may be another one by then.
        Err(_) => {
            Box::pin(fence_wait::wait(shared, transaction, table, lock)).await?;
            Err(catalog_changed())
        }
    }
}

/// The same for a caller that goes on after a wait, and compares the definitions itself.
pub async fn pin_after_ddl(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    loop {
        match pin_to_read(shared, transaction, table, lock).await {
            Err(error) if errors::is_catalog_changed(&error) => {
                shared.interrupted().map_or(Ok(()), Err)?
            }
            other => return other,
        }
    }
}

/// The mode that keeps a definition as it is. The one of older versions also keeps EXCLUSIVE out.
pub fn dependency_lock(shared: &SessionState) -> TableLock {
    match shared.engine.client().active_version() >= Version::DEPENDENCY_LOCKS {
        true => TableLock::Dependency,
        false => TableLock::RowShare,
    }
}

/// LOCK TABLE in a mode for reading. A snapshot keeps the definition by itself. Without one, DDL has to wait.
pub async fn pin_explicitly(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    if transaction.first_catalog.is_none() || transaction.txn.snapshot_ts().is_none() {
        return pin_to_read(shared, transaction, table, lock.max(dependency_lock(shared))).await;
    }
    pin_to_read(shared, transaction, table, lock).await?;
    let catalog = statement_view(shared, Some(transaction)).catalog;
    transaction.first_uses.note(table, &catalog);
    Ok(())
}

/// The views that a plan writes through. One that was replaced may lead to a table that nobody reads any more.
fn written_views(planned: &CachedPlan) -> impl Iterator<Item = &Arc<View>> {
    let accesses = planned.needs.accesses().iter();
    accesses
        .filter(|own| own.privileges & (right::INSERT | right::UPDATE | right::DELETE) != 0)
        .filter(|own| planned.written.first() != Some(&own.relation))
        .filter_map(|own| planned.view.catalog.view(own.relation))
}

async fn pin_view(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    view: &View,
) -> SqlResult<()> {
    if is_restored(view) {
        return Err(concurrent_ddl(&view.name));
    }
    pin_to_read(shared, transaction, view.oid, TableLock::RowExclusive).await?;

    let is_current = transaction.changes.has_changed(view.oid)
        || transaction.is_read_only
        || shared
            .engine
            .catalog()
            .current()
            .view(view.oid)
            .is_some_and(|now| now.version == view.version);
    if is_current { Ok(()) } else { Err(catalog_changed()) }
}
