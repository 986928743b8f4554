//! Checks that a plan reads by definitions that fit its snapshot, and that what SERIALIZABLE has read is still the tables'
//! storage at the commit (`docs/design/catalog.md#definitions-of-a-snapshot`).

use crate::prepare::planning::CachedPlan;
use crate::resolve::definitions::{
    has_replaced_column, has_same_meaning, has_storage_of, is_projection_of, is_rewritten,
    may_be_null_in,
};
use crate::resolve::young_storage::is_older;
use crate::state::errors::{self, catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::zoo::Bug;
use base::{BoxFuture, Timestamp};
use catalog::standby::is_outdated;
use catalog::{
    Catalog, CatalogError, CatalogSnapshot, Descriptor, Fence, Object, Oid, Pin, Table, TableKind,
    TableLock, has_history,
};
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
    let snapshot = transaction.txn.read_ts();
    let doubtful = doubtful(shared, transaction, planned, snapshot.unwrap_or(Timestamp::MAX));
    if !doubtful.is_empty() {
        check_snapshot(shared, transaction, planned, doubtful).await?;
    }
    Ok(())
}

/// Before rows are written or locked, or a foreign key looks for them: a snapshot finds none in a table that was rewritten since.
pub(super) fn refuse_young_rows(
    shared: &SessionState,
    transaction: &Transaction,
    table: Oid,
) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    let earlier = |at| catalog.earlier_relation(table, at);
    let Some(then) = transaction.old_snapshot(shared).and_then(earlier) else { return Ok(()) };

    match Table::of(&then).zip(catalog.current().table(table)) {
        Some((then, now)) if is_rewritten(then, now) => Err(concurrent_ddl(&now.name)),
        _ => Ok(()),
    }
}

/// A standby commits DDL without fences, and together with the rows that followed it. So a plan must know all DDL that its
/// snapshot shows.
#[inline(never)]
pub(super) fn check_replayed<'a>(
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
    let doubtful = doubtful(shared, transaction, planned, Timestamp::MAX);
    if doubtful.is_empty() {
        return Ok(());
    }
    match Box::pin(was_outdated(shared.engine.catalog(), &doubtful, at)).await {
        Ok(true) => Err(catalog_changed()),
        Ok(false) => Ok(()),
        Err(error) => Err(errors::from_catalog(error, &planned.view.catalog)),
    }
}

/// True if the definitions that a plan reads by are certainly still the newest ones.
pub(super) fn is_settled(
    shared: &SessionState,
    transaction: &Transaction,
    planned: &CachedPlan,
) -> bool {
    doubtful(shared, transaction, planned, Timestamp::MAX).is_empty()
}

/// The tables that a plan reads, and the relations that it names. Some come twice.
fn relations_of(planned: &CachedPlan) -> impl Iterator<Item = Oid> {
    planned.read.iter().map(|(oid, _)| *oid).chain(planned.uses.objects())
}

/// The definitions of a plan that may not fit the rows of some time from `since` up to now.
fn doubtful<'a>(
    shared: &SessionState,
    transaction: &Transaction,
    planned: &'a CachedPlan,
    since: Timestamp,
) -> Vec<&'a Descriptor> {
    let (catalog, known) = (shared.engine.catalog(), &planned.view.catalog);
    if planned.read.is_empty()
        || !known.is_private() && catalog.is_undisturbed(known) && catalog.is_unchanged_since(since)
        || shared.is_in_past()
        || Bug::StalePlanReads.is_planted()
        || Bug::YoungStorageRead.is_planted() && since != Timestamp::MAX
    {
        return Vec::new();
    }

    let mut oids: BTreeSet<Oid> =
        relations_of(planned).chain(planned.needs.functions.iter().copied()).collect();
    if planned.uses.has_partitions() {
        add_partitioned_below(&mut oids, known, &catalog.current());
    }

    // Between two versions with one meaning there may have been another.
    let is_certain = |object: &Descriptor| {
        let since = if let Descriptor::Function(_) = object { Timestamp::MAX } else { since };
        let settled = catalog.settled(object.oid(), since, shared.fence_owner());
        settled.is_some_and(|settled| {
            settled.header().version == object.header().version
                || since != Timestamp::MAX && fits(object, &settled)
        })
    };

    // No other session can change what is temporary, or what this transaction has made or changed.
    let is_shared = |object: &Descriptor| {
        (has_history(known, object) || matches!(object, Descriptor::Function(_)))
            && object.oid() > types::BUILT_IN_MAX
            && !transaction.changes.has_changed(object.oid())
    };
    let objects = oids.into_iter().filter_map(|oid| known.object(oid));
    objects.filter(|object| is_shared(object) && !is_certain(object)).collect()
}

/// A plan names the top of a partitioned table and some leaves. It also rests on the tables in between, if DDL is at them.
fn add_partitioned_below(oids: &mut BTreeSet<Oid>, known: &CatalogSnapshot, now: &CatalogSnapshot) {
    let partitioned = |oid: &Oid| known.table(*oid).filter(|table| table.is_partitioned());
    let is_below =
        |table: &&Arc<Table>| known.partition_ancestors(table).any(|up| oids.contains(&up.oid));
    let fenced = now.fences().iter().filter_map(|(oid, _)| partitioned(oid)).filter(is_below);
    let fenced: Vec<Oid> = fenced.map(|table| table.oid).collect();

    let has_changed =
        |oid: &&Oid| known.partition_generation(**oid) != now.partition_generation(**oid);
    let mut open: Vec<&Arc<Table>> =
        oids.iter().filter(has_changed).filter_map(partitioned).collect();
    while let Some(table) = open.pop() {
        open.extend(
            table.children.iter().filter_map(partitioned).filter(|own| oids.insert(own.oid)),
        );
    }
    oids.extend(fenced);
}

/// True if a plan's definition can read the rows that were written under `then`. As in PostgreSQL, a newer definition holds for
/// older rows too, and TRUNCATE empties a table for every snapshot.
fn fits(planned: &Descriptor, then: &Descriptor) -> bool {
    if is_older(planned, then) {
        return is_still_right(planned, then);
    }
    let tables = Table::of(planned).zip(Table::of(then));
    tables.is_none_or(|(planned, then)| {
        then.truncations < planned.truncations
            || has_rows_of(then, planned) && !has_replaced_column(then, planned)
    })
}

/// True if the storage and the not-null constraints that a plan relies on are there under another descriptor.
fn has_rows_of(other: &Table, planned: &Table) -> bool {
    has_storage_of(other, planned) && !planned.columns.iter().any(|own| may_be_null_in(other, own))
}

/// True if a later definition changes nothing for a plan. It may overlook new columns, since its client may have been told of the
/// old ones. But the partitions that it has pruned may have other bounds.
pub(super) fn is_still_right(planned: &Descriptor, later: &Descriptor) -> bool {
    let (Descriptor::Table(planned), Descriptor::Table(later)) = (planned, later) else {
        return has_same_meaning(planned, later);
    };
    (is_projection_of(planned, later) || Bug::OutdatedDefinitionRead.is_planted())
        && has_rows_of(later, planned)
        && (&planned.children, &planned.bound) == (&later.children, &later.bound)
        && !planned.is_partitioned()
}

/// Compares definitions with the stored descriptors at the snapshot.
#[inline(never)]
fn check_snapshot<'a>(
    shared: &'a SessionState,
    transaction: &'a mut Transaction,
    planned: &'a CachedPlan,
    mut objects: Vec<&'a Descriptor>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let (catalog, known) = (shared.engine.catalog(), &planned.view.catalog);
        let failed = |error| errors::from_catalog(error, known);

        // An optimistic snapshot would not notice the DDL: it reads no descriptor, and abandoned storage gets no newer versions.
        let stays = transaction.txn.snapshot_ts().is_some();
        let at = transaction.txn.snapshot().await.map_err(|error| errors::from_kv(error, known))?;

        // The draw may have taken longer than DDL on the other tables.
        if !stays && !Bug::SettledBeforeDraw.is_planted() {
            objects = doubtful(shared, transaction, planned, at);
        }
        let oids = objects.iter().map(|object| object.oid());
        read_stored(catalog, transaction, oids, at).await.map_err(failed)?;
        let mut misfits = Vec::new();
        for object in objects {
            if !fits_stored(catalog, transaction, object, at).await.map_err(failed)? {
                misfits.push(object);
            }
        }
        if misfits.is_empty() {
            return Ok(());
        }

        // The next plan knows the newest catalog and the stored descriptors. If that does not help, the rows have moved.
        catalog.adopt(at, None).await.map_err(failed)?;
        if stays {
            let noted = &mut transaction.stored.at(at).misfits;
            if let Some(again) = misfits.into_iter().find(|own| !noted.insert(own.oid())) {
                return Err(concurrent_ddl(again.name()));
            }
            transaction.changed();
        }
        Err(catalog_changed())
    })
}

/// [`fits`] for the descriptor that [`read_stored`] has found.
async fn fits_stored(
    catalog: &Catalog,
    transaction: &mut Transaction,
    planned: &Descriptor,
    at: Timestamp,
) -> Result<bool, CatalogError> {
    let then = transaction.stored.at(at).objects.get(&planned.oid()).cloned().flatten();
    let is_right = match &then {
        Some(then) => fits(planned, then),
        None => !is_dropped(catalog, planned.oid(), at).await?,
    };
    let is_younger = |table: &&Arc<Table>| {
        then.as_ref().and_then(Table::of).is_none_or(|then| then.truncations < table.truncations)
    };
    let Some(table) = Table::of(planned).filter(|_| is_right).filter(is_younger) else {
        return Ok(is_right);
    };

    // It was made or truncated later, and is empty as in PostgreSQL.
    let empty = &mut transaction.stored.at(at).empty;
    if !empty.contains(&table.storage_id) && !catalog.was_loading(table, at).await? {
        empty.insert(table.storage_id);
    }
    Ok(empty.contains(&table.storage_id))
}

/// For a snapshot that was taken after the plan was made.
async fn was_outdated(
    catalog: &Catalog,
    planned: &[&Descriptor],
    at: Timestamp,
) -> Result<bool, CatalogError> {
    let stored = catalog.objects_at(&planned.iter().map(|own| own.oid()).collect(), at).await?;
    for object in planned {
        let is_outdated = match stored.get(&object.oid()).and_then(Option::as_ref) {
            Some(then) => is_older(object, then) && !is_still_right(object, then),
            None => is_dropped(catalog, object.oid(), at).await?,
        };
        if is_outdated {
            catalog.adopt(at, None).await?;
            return Ok(true);
        }
    }
    Ok(false)
}

/// An object without a descriptor at some time was dropped before, or made afterwards.
async fn is_dropped(catalog: &Catalog, object: Oid, at: Timestamp) -> Result<bool, CatalogError> {
    catalog.adopt(at, None).await?;
    Ok(catalog.current().object(object).is_none())
}

/// Adds the descriptors at a snapshot to those that the transaction keeps.
async fn read_stored(
    catalog: &Catalog,
    transaction: &mut Transaction,
    objects: impl Iterator<Item = Oid>,
    at: Timestamp,
) -> Result<(), CatalogError> {
    let known = &mut transaction.stored.at(at).objects;
    let missing: BTreeSet<Oid> = objects.filter(|oid| !known.contains_key(oid)).collect();
    if !missing.is_empty() {
        known.extend(catalog.objects_at(&missing, at).await?);
    }
    Ok(())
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
            || current.object(oid).is_some()
                && table.is_none_or(|own| own.kind != TableKind::Ordinary)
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
                return Ok(Catalog::read_object(&mut transaction.txn, table).await?.is_some()
                    && !is_prepared);
            }
        }
    }

    let since = transaction.txn.snapshot_ts().unwrap_or(Timestamp::ZERO);
    if catalog.settled(table, since, owner).is_some() {
        return Ok(true);
    }

    let at = transaction.txn.snapshot().await?;
    read_stored(catalog, transaction, [table].into_iter(), at).await?;
    let then = transaction.stored.at(at).objects.get(&table).and_then(Option::as_ref);
    Ok(match (then.and_then(Table::of), catalog.current().table(table)) {
        (Some(then), Some(now)) => has_storage_of(now, then) && now.children == then.children,
        (None, Some(_)) => catalog.settled(table, first_use, owner).is_some(),
        // A relation without stored rows, such as a trigger's transition table, has no descriptor at all.
        (then, None) => then.is_none(),
    })
}

/// The transaction cannot go on with its snapshot.
fn concurrent_ddl(table: &str) -> SqlError {
    SqlError::new(
        sqlstate::T_R_SERIALIZATION_FAILURE,
        "could not serialize access due to concurrent DDL",
    )
    .with_detail(format!(
        "The definition or storage of \"{table}\" has changed since the snapshot was taken."
    ))
    .with_hint("The transaction might succeed if retried.")
}
