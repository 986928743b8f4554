//! A statement pins a partition when it routes its first row there, or when a foreign key looks for one.
//!
//! **A row is written only under a pin, and by descriptors that were current after that pin was taken.** DDL may have changed
//! the partition since the statement began. Then the statement runs again, or COPY goes on with a new plan.

use super::pins::pin_after_ddl;
use super::storage_checks::refuse_young_rows;
use crate::prepare::leaf_plan::LeafPlan;
use crate::resolve::definitions::has_storage_of;
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::state::errors::catalog_changed;
use crate::transaction::Transaction;
use catalog::{CatalogSnapshot, Oid, Table, TableLock};
use executor::TxnOwner;
use executor::host::{NewerHost, RoutedPartition};
use plan::routes::LeafNode;
use std::sync::Arc;
use types::{SqlError, SqlResult};

pub(crate) async fn open_partition(
    view: &StatementContext,
    partition: RoutedPartition<'_>,
    txn: &mut dyn TxnOwner,
) -> SqlResult<Arc<LeafNode>> {
    let transaction = writer(txn)?;
    let leaf = LeafPlan::cached(view, partition)?;

    // From the top, as DDL fences them. The statement has the root already.
    let path: Vec<&Arc<Table>> =
        partition.routes.tree.path(partition.node).map(|node| &node.table).collect();
    for table in path.iter().rev().skip(1) {
        pin(view, transaction, table.oid, TableLock::RowExclusive).await?;
    }
    for (table, lock) in &leaf.related {
        pin(view, transaction, *table, *lock).await?;
    }
    if is_current(view) {
        return Ok(leaf.node.clone());
    }

    let now = statement_view(&view.shared, Some(transaction));
    let is_same = |oid: &Oid| {
        transaction.changes.has_changed(*oid) || view.catalog.table(*oid) == now.catalog.table(*oid)
    };
    let may_go_on = leaf.related.iter().all(|(oid, lock)| {
        is_same(oid)
            || *lock == TableLock::RowShare && keeps_storage(*oid, &view.catalog, &now.catalog)
    }) && is_attached(&path, &now.catalog)
        && path.iter().all(|then| {
            now.catalog.table(then.oid).is_some_and(|now| now.triggers == then.triggers)
        })
        && has_same_references(partition, &view.catalog, &now.catalog);
    if may_go_on && is_same(&path[0].oid) && has_same_bounds(&path, &now.catalog, transaction) {
        return Ok(leaf.node.clone());
    }
    Err(catalog_changed())
}

/// See [`executor::Host::pin_partitions`].
pub(crate) async fn pin_partitions(
    view: &StatementContext,
    tables: Vec<Oid>,
    txn: &mut dyn TxnOwner,
) -> SqlResult<NewerHost> {
    if tables.is_empty() {
        return Ok(None);
    }
    let transaction = writer(txn)?;
    for table in &tables {
        pin_from_root(view, transaction, *table, TableLock::RowShare).await?;
    }
    if is_current(view) {
        return Ok(None);
    }

    let now = statement_view(&view.shared, Some(transaction));
    let holds =
        tables.iter().all(|table| keeps_rows(*table, &view.catalog, &now.catalog, transaction));
    Ok(if holds { None } else { Some(Arc::new(now)) })
}

/// Pins a table behind its ancestors, in the order in which DDL fences them.
pub(super) async fn pin_from_root(
    view: &StatementContext,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    for table in path_of(table, &view.catalog).into_iter().rev() {
        pin(view, transaction, table.oid, lock).await?;
    }
    Ok(())
}

pub(super) fn is_current(view: &StatementContext) -> bool {
    view.shared.engine.catalog().current_id() == view.catalog.base_id()
}

/// True if the rows that belonged in a table are still found there, under the same keys.
pub(super) fn keeps_rows(
    table: Oid,
    then: &CatalogSnapshot,
    now: &CatalogSnapshot,
    transaction: &Transaction,
) -> bool {
    let path = path_of(table, then);
    let Some(known) = path.first().filter(|_| !transaction.changes.has_changed(table)) else {
        return true;
    };
    keeps_storage(table, then, now)
        && now.table(table).is_some_and(|now| now.children == known.children)
        && is_attached(&path, now)
        && has_same_bounds(&path, now, transaction)
}

/// A table and its ancestors. It is empty for one that was dropped before a deferred check.
fn path_of(table: Oid, catalog: &CatalogSnapshot) -> Vec<&Arc<Table>> {
    let Some(table) = catalog.table(table) else { return Vec::new() };
    std::iter::once(table).chain(catalog.partition_ancestors(table)).collect()
}

pub(super) fn writer(txn: &mut dyn TxnOwner) -> SqlResult<&mut Transaction> {
    Transaction::behind(txn).ok_or_else(|| SqlError::internal("a reader cannot pin partitions"))
}

fn keeps_storage(table: Oid, then: &CatalogSnapshot, now: &CatalogSnapshot) -> bool {
    let both = then.table(table).zip(now.table(table));
    both.is_some_and(|(then, now)| has_storage_of(now, then))
}

/// Waits for DDL on the table, if need be.
async fn pin(
    view: &StatementContext,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    transaction.written.extend((lock == TableLock::RowExclusive).then_some(table));
    pin_after_ddl(&view.shared, transaction, table, lock).await?;
    refuse_young_rows(&view.shared, transaction, table)
}

/// True if all tables from a leaf up to the root still have their places.
fn is_attached(path: &[&Arc<Table>], now: &CatalogSnapshot) -> bool {
    path.iter().all(|then| {
        now.table(then.oid)
            .is_some_and(|now| now.parents == then.parents && now.bound == then.bound)
    })
}

/// A default partition loses keys to each new sibling.
fn has_same_bounds(path: &[&Arc<Table>], now: &CatalogSnapshot, transaction: &Transaction) -> bool {
    let mut defaults =
        path.windows(2).filter(|pair| pair[0].bound.as_ref().is_some_and(|bound| bound.is_default));
    defaults.all(|pair| {
        transaction.changes.has_changed(pair[1].oid)
            || now.table(pair[1].oid).is_some_and(|now| now == pair[1])
    })
}

/// DO UPDATE has to know every foreign key to its partition.
fn has_same_references(
    partition: RoutedPartition<'_>,
    then: &CatalogSnapshot,
    now: &CatalogSnapshot,
) -> bool {
    let table = partition.routes.tree.nodes[partition.node].table.oid;
    partition.routes.conflict.as_ref().is_none_or(|conflict| conflict.assigned.is_none())
        || then
            .referencing_tables(table)
            .map(|own| &own.foreign_keys)
            .eq(now.referencing_tables(table).map(|own| &own.foreign_keys))
}
