//! Checks that a plan reads the storage that its tables had at its snapshot, and that what SERIALIZABLE has read is still
//! their storage at the commit (`docs/design/catalog.md#storage-lifetime`).

use crate::prepare::planning::CachedPlan;
use crate::resolve::snapshot_catalog::has_storage_of;
use crate::state::errors::{self, catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::zoo::Bug;
use base::{BoxFuture, Timestamp};
use catalog::standby::is_outdated;
use catalog::{Catalog, CatalogError, Fence, Oid, Pin, Table, TableKind, TableLock};
use std::collections::BTreeSet;
use std::sync::Arc;
use txn::Isolation;
use types::{SqlError, SqlResult, sqlstate};

/// Before a plan reads. If its snapshot is not drawn yet, [`after_first_read`] has to follow.
pub(super) async fn before_reading(
    shared: &SessionState,
    transaction: &mut Transaction,
    planned: &CachedPlan,
) -> SqlResult<()> {
    if shared.engine.catalog().is_standby() && !planned.read.is_empty() && !shared.is_in_past() {
        check_replayed(shared, transaction, planned).await?;
    }

    let snapshot = transaction.txn.read_ts();
    let doubtful = doubtful(shared, transaction, planned, snapshot.unwrap_or(Timestamp::MAX));
    match doubtful.is_empty() {
        true => Ok(()),
        false => check_snapshot(shared, transaction, planned, doubtful).await,
    }
}

/// A standby commits DDL without fences, and together with the rows that followed it. So a plan must know all DDL that its
/// snapshot shows.
#[inline(never)]
fn check_replayed<'a>(
    shared: &'a SessionState,
    transaction: &'a mut Transaction,
    planned: &'a CachedPlan,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let (catalog, known) = (shared.engine.catalog(), &planned.view.catalog);
        let (txn, failed) = (&mut transaction.txn, |error| errors::from_catalog(error, known));
        let at = txn.snapshot().await.map_err(|error| errors::from_kv(error, known))?;
        if Bug::ReplayedDdlMissed.is_planted() || !is_outdated(known, txn).await.map_err(failed)? {
            return Ok(());
        }

        // A load misses a commit that came late, until that is announced.
        catalog.adopt(at, None).await.map_err(failed)?;
        if is_outdated(&catalog.current(), txn).await.map_err(failed)? {
            catalog.publish_all().await.map_err(failed)?;
        }
        if let Some(first) = &mut transaction.first_catalog {
            *first = catalog.current();
            transaction.changed();
        }
        Err(catalog_changed())
    })
}

/// After a plan has got its snapshot: the process may have paused since [`before_reading`].
pub(super) async fn after_first_read(
    shared: &SessionState,
    transaction: &mut Transaction,
    planned: &CachedPlan,
) -> SqlResult<()> {
    let Some(at) = transaction.txn.read_ts() else { return Ok(()) };
    for table in doubtful(shared, transaction, planned, Timestamp::MAX) {
        match Box::pin(was_abandoned(shared.engine.catalog(), table, at)).await {
            Ok(true) => return Err(catalog_changed()),
            Ok(false) => {}
            Err(error) => return Err(errors::from_catalog(error, &planned.view.catalog)),
        }
    }
    Ok(())
}

/// True if the storage that a plan reads is certainly still that of its tables.
pub(super) fn is_settled(
    shared: &SessionState,
    transaction: &Transaction,
    planned: &CachedPlan,
) -> bool {
    doubtful(shared, transaction, planned, Timestamp::MAX).is_empty()
}

/// The tables of a plan that may have had other storage at some time from `since` up to now.
fn doubtful<'a>(
    shared: &SessionState,
    transaction: &Transaction,
    planned: &'a CachedPlan,
    since: Timestamp,
) -> Vec<&'a Arc<Table>> {
    let (catalog, known) = (shared.engine.catalog(), &planned.view.catalog);
    if planned.read.is_empty()
        || !known.is_private() && catalog.is_undisturbed(known) && catalog.is_unchanged_since(since)
        || shared.is_in_past()
        || Bug::StalePlanReads.is_planted()
        || Bug::YoungStorageRead.is_planted() && since != Timestamp::MAX
    {
        return Vec::new();
    }

    let is_certain = |table: &Table| {
        let settled = catalog.settled_table(table.oid, since, shared.fence_owner());
        settled.is_some_and(|settled| has_storage_of(&settled, table))
    };
    let tables = planned.read.iter().filter_map(|(oid, _)| known.table(*oid));
    tables.filter(|table| is_shared(transaction, table) && !is_certain(table)).collect()
}

/// No other session can change a temporary table, or one that this transaction has made or changed.
fn is_shared(transaction: &Transaction, table: &Table) -> bool {
    table.kind == TableKind::Ordinary && !transaction.changes.has_changed(table.oid)
}

/// Compares tables with their stored descriptors at the snapshot.
#[inline(never)]
fn check_snapshot<'a>(
    shared: &'a SessionState,
    transaction: &'a mut Transaction,
    planned: &'a CachedPlan,
    mut tables: Vec<&'a Arc<Table>>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let (catalog, known) = (shared.engine.catalog(), &planned.view.catalog);
        let failed = |error| errors::from_catalog(error, known);

        // An optimistic snapshot would not notice the DDL: abandoned storage gets no newer versions.
        let stays = transaction.txn.snapshot_ts().is_some();
        let at = transaction.txn.snapshot().await.map_err(|error| errors::from_kv(error, known))?;

        // The draw may have taken longer than DDL on the other tables.
        if !stays && !Bug::SettledBeforeDraw.is_planted() {
            tables = doubtful(shared, transaction, planned, at);
        }
        for table in tables {
            if fits(catalog, transaction, table, at).await.map_err(failed)? {
                continue;
            }
            if transaction.stored.catalog_at(at).is_some() {
                return Err(concurrent_ddl(&table.name));
            }

            // The next plan goes by the newest catalog, and by the exact one of a snapshot that stays.
            catalog.adopt(at, None).await.map_err(failed)?;
            if stays {
                let whole = catalog.as_of(at).await.map_err(failed)?;
                transaction.stored.at(at).whole = Some(Box::new(whole));
                transaction.changed();
            }
            return Err(catalog_changed());
        }
        Ok(())
    })
}

/// True if a snapshot finds its rows of a table under this descriptor.
async fn fits(
    catalog: &Catalog,
    transaction: &mut Transaction,
    table: &Table,
    at: Timestamp,
) -> Result<bool, CatalogError> {
    match stored_table(catalog, transaction, table.oid, at).await? {
        Some(then) if then.truncations >= table.truncations => {
            return Ok(has_storage_of(&then, table));
        }
        None if is_dropped(catalog, table, at).await? => return Ok(false),
        _ => {}
    }

    // It was made or truncated later, and is empty as in PostgreSQL.
    let empty = &mut transaction.stored.at(at).empty;
    if !empty.contains(&table.storage_id) && !catalog.was_loading(table, at).await? {
        empty.insert(table.storage_id);
    }
    Ok(empty.contains(&table.storage_id))
}

/// For a snapshot that was taken after the plan was made.
async fn was_abandoned(
    catalog: &Catalog,
    table: &Table,
    at: Timestamp,
) -> Result<bool, CatalogError> {
    match catalog.table_at(table.oid, at).await? {
        Some(then) => Ok(then.version > table.version && !has_storage_of(&then, table)),
        None => is_dropped(catalog, table, at).await,
    }
}

/// A table without a descriptor at some time was dropped before, or made afterwards.
async fn is_dropped(catalog: &Catalog, table: &Table, at: Timestamp) -> Result<bool, CatalogError> {
    catalog.adopt(at, None).await?;
    Ok(catalog.current().table(table.oid).is_none())
}

async fn stored_table(
    catalog: &Catalog,
    transaction: &mut Transaction,
    table: Oid,
    at: Timestamp,
) -> Result<Option<Arc<Table>>, CatalogError> {
    let known = &mut transaction.stored.at(at).tables;
    if let Some(found) = known.get(&table) {
        return Ok(found.clone());
    }
    let found = catalog.table_at(table, at).await?;
    known.insert(table, found.clone());
    Ok(found)
}

/// Before a SERIALIZABLE transaction commits or is prepared. Its reads are checked by their keys, and nobody writes to
/// abandoned ones. So from here on it keeps DDL away from the tables that it has read.
pub(super) async fn secure_reads(
    shared: &SessionState,
    transaction: &mut Transaction,
    is_prepared: bool,
) -> SqlResult<()> {
    let is_checked = transaction.txn.isolation() == Isolation::Serializable
        && transaction.txn.has_writes()
        && !Bug::AbandonedReadsPass.is_planted();
    if !is_checked || transaction.txn.snapshot_ts().is_none() {
        return Ok(());
    }

    let tables: BTreeSet<Oid> = transaction
        .pins
        .tables()
        .chain(transaction.fences.tables())
        .chain(transaction.unlocked_tables.keys().copied())
        .collect();
    for oid in tables {
        let current = shared.engine.catalog().current();
        let table = current.table(oid);
        if transaction.changes.has_changed(oid)
            || table.is_some_and(|table| !is_shared(transaction, table))
        {
            continue;
        }

        let secured = secure_table(shared, transaction, oid, is_prepared).await;
        if !secured.map_err(|error| errors::from_catalog(error, &current))? {
            return Err(concurrent_ddl(
                &table.map_or_else(|| oid.to_string(), |table| table.name.clone()),
            ));
        }
    }
    Ok(())
}

/// False if the table may have other storage at the commit than at the snapshot.
async fn secure_table(
    shared: &SessionState,
    transaction: &mut Transaction,
    table: Oid,
    is_prepared: bool,
) -> Result<bool, CatalogError> {
    let (catalog, owner, lock) =
        (shared.engine.catalog(), shared.fence_owner(), TableLock::RowShare);
    let unlocked = transaction.unlocked_tables.get(&table).copied();
    let first_use =
        transaction.pins.on(table).map(Pin::at).chain(unlocked).min().unwrap_or(Timestamp::MAX);
    if !transaction.has_pinned(table, lock) && !transaction.fences.has(table) {
        match catalog.pin_to_read(table, Fence { owner, lock }, &transaction.locks_on(table)) {
            Ok(pin) => {
                transaction.pins.push(pin);
                transaction.pins.rest_on_earlier(table);
            }
            // DDL is under way. With the descriptor among its reads, the transaction commits only before that.
            Err(_) => {
                return Ok(Catalog::read_table(&mut transaction.txn, table).await?.is_some()
                    && !is_prepared);
            }
        }
    }

    let since = transaction.txn.snapshot_ts().unwrap_or(Timestamp::ZERO);
    if catalog.settled_table(table, since, owner).is_some() {
        return Ok(true);
    }

    let at = transaction.txn.snapshot().await?;
    let then = stored_table(catalog, transaction, table, at).await?;
    Ok(match (then, catalog.current().table(table)) {
        (Some(then), Some(now)) => has_storage_of(now, &then) && now.children == then.children,
        (None, Some(_)) => catalog.settled_table(table, first_use, owner).is_some(),
        // A relation without stored rows, such as a trigger's transition table, has no descriptor at all.
        (then, None) => then.is_none(),
    })
}

/// The transaction cannot go on with its snapshot.
pub(super) fn concurrent_ddl(table: &str) -> SqlError {
    SqlError::new(
        sqlstate::T_R_SERIALIZATION_FAILURE,
        "could not serialize access due to concurrent DDL",
    )
    .with_detail(format!(
        "The storage of table \"{table}\" has changed since the snapshot was taken."
    ))
    .with_hint("The transaction might succeed if retried.")
}
