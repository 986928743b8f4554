//! Before a plan runs: its tables are pinned in the catalog, and what it writes is checked.

use super::{lost_pins, storage_checks};
use crate::locks::fence_wait;
use crate::prepare::foreign_key_tables;
use crate::prepare::planning::CachedPlan;
use crate::resolve::definitions::has_storage_of;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors::{self, catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use base::api::lock::LockStrength;
use catalog::{CatalogSnapshot, Descriptor, Fence, Oid, Table, TableKind, TableLock};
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
    if is_first && tells_snapshot(planned) {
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

    if shared.engine.catalog().is_standby() && !planned.read.is_empty() && !shared.is_in_past() {
        storage_checks::check_replayed(shared, transaction, planned).await?;
    }

    // The strongest locks first: a transaction that waits for one of them should not hold a weaker one on the table.
    let (known, first_epoch) = (&planned.view.catalog, transaction.pins.first_epoch());
    for (view, lock) in &planned.views {
        if pin_to_read(shared, transaction, *view, *lock).await? {
            check_pinned(shared, transaction, known, *view, *lock)?;
        }
    }
    for table in &planned.written {
        refuse_materialized(planned, *table)?;
        refuse_rewritten(transaction, *table)?;
        refuse_imported(shared, known, *table)?;
        pin_table(shared, transaction, known, *table).await?;
    }
    for (table, lock) in &planned.read {
        let is_new = pin_to_read(shared, transaction, *table, *lock).await?;
        if *lock == TableLock::RowShare {
            storage_checks::refuse_young_rows(shared, transaction, *table)?;
        }
        if is_new || *lock == TableLock::RowShare {
            check_pinned(shared, transaction, known, *table, *lock)?;
        }
    }
    if let Some(epoch) = first_epoch {
        lost_pins::check(shared, transaction, epoch)?;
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

/// A pin keeps a relation as it is from then on, so it must not have changed between the plan and the pin.
fn check_pinned(
    shared: &SessionState,
    transaction: &Transaction,
    known: &CatalogSnapshot,
    relation: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    if catalog.current_id() == known.base_id()
        || transaction.changes.has_changed(relation)
        || shared.is_in_past()
    {
        return Ok(());
    }

    let current = catalog.current();
    let holds = match (known.object(relation), current.object(relation)) {
        (None, _) => true,
        (Some(_), None) => false,
        (Some(planned), Some(now)) if planned.header().version == now.header().version => true,
        // Row locks and foreign keys go by the newest rows.
        (Some(Descriptor::Table(planned)), Some(Descriptor::Table(now)))
            if lock == TableLock::RowShare =>
        {
            has_storage_of(now, planned) && now.children == planned.children
        }
        // A write through a view also rests on its defaults, rules and triggers.
        (Some(planned), Some(now)) => {
            lock == TableLock::AccessShare && storage_checks::is_still_right(planned, now)
        }
    };
    if holds { Ok(()) } else { Err(catalog_changed()) }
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

/// An import compares rows long before its cut-over, so until then only its subscription may change them.
pub(crate) fn refuse_imported(
    shared: &SessionState,
    catalog: &CatalogSnapshot,
    table: Oid,
) -> SqlResult<()> {
    if !shared.engine.catalog().is_being_imported(shared.database)
        || shared.guc.lock().derived().is_replica
    {
        return Ok(());
    }

    let is_followed = |table: &&Arc<Table>| replication::publication::is_publishable(table);
    let Some(table) = catalog.table(table).filter(is_followed) else { return Ok(()) };
    let message = format!("cannot change table \"{}\" while its database is imported", table.name);
    Err(SqlError::new(sqlstate::READ_ONLY_SQL_TRANSACTION, message)
        .with_hint("Write to the source, or end the import with sharddb import --cut-over."))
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
    storage_checks::refuse_young_rows(shared, transaction, table)?;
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

    // There is no pin if the catalog has changed since the statement was planned.
    let pin = catalog.pin(table, snapshot.base_id());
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

/// A transaction is about to read a relation, or to lock rows of it. True if that has taken a new pin.
pub async fn pin_to_read(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<bool> {
    refuse_beside(transaction)?;
    let is_own = transaction.changes.has_created(table);

    // No other session can lock a table that this one has made or locked, and none can change the past.
    if is_own
        || shared.is_in_past()
        || transaction.fences.has(table)
        || transaction.has_pinned(table, lock)
    {
        return Ok(false);
    }

    let wanted = Fence { owner: shared.fence_owner(), lock };
    let held = transaction.locks_on(table);
    match shared.engine.catalog().pin_to_read(table, wanted, &held) {
        Ok(pin) => {
            transaction.pins.push(pin);
            if lock > TableLock::AccessShare && !held.is_empty() {
                transaction.pins.rest_on_earlier(table);
            }
            Ok(true)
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
            other => return other.map(drop),
        }
    }
}

/// A transaction is about to remove keys from a table without a plan for that. Its foreign keys look into other tables.
pub(crate) async fn pin_referencing(
    view: &StatementContext,
    transaction: &mut Transaction,
    table: &Table,
) -> SqlResult<()> {
    for other in foreign_key_tables::of_insert(view, table, true) {
        pin_to_read(&view.shared, transaction, other, TableLock::RowShare).await?;
        storage_checks::refuse_young_rows(&view.shared, transaction, other)?;
        check_pinned(&view.shared, transaction, &view.catalog, other, TableLock::RowShare)?;
    }
    Ok(())
}

/// Keeps an object as it is until the commit of something that depends on it.
pub async fn pin_dependency(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    object: Oid,
) -> SqlResult<()> {
    pin_after_ddl(shared, transaction, object, TableLock::AccessShare).await?;
    transaction.pins.rest_on_earlier(object);
    Ok(())
}

/// LOCK TABLE in a mode that statements take by themselves, except ROW EXCLUSIVE on a table.
pub async fn pin_explicitly(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    known: &CatalogSnapshot,
    relation: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    match pin_to_read(shared, transaction, relation, lock).await? {
        true => check_pinned(shared, transaction, known, relation, lock),
        false => Ok(()),
    }
}
