//! A statement pins a partition when it routes its first row there, or when a foreign key looks for one.
//!
//! **A row is written only under a pin, and by descriptors that were current after that pin was taken.** DDL may have changed
//! the partition since the statement began. Then the statement runs again, or COPY goes on with a new plan.

use super::pins::{pin_to_read, refuse_superseded};
use crate::prepare::leaf_plan::LeafPlan;
use crate::resolve::snapshot_catalog::{has_storage_of, is_superseded};
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::state::errors::{catalog_changed, is_catalog_changed};
use crate::transaction::Transaction;
use base::Key;
use base::layout::table_of;
use catalog::{CatalogSnapshot, Oid, Table, TableLock};
use executor::TxnOwner;
use executor::host::RoutedPartition;
use plan::CatalogView;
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
    if view.shared.engine.catalog().current_id() == view.catalog.base_id() {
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

pub(crate) async fn pin_referenced(
    view: &StatementContext,
    key: &Key,
    txn: &mut dyn TxnOwner,
) -> SqlResult<()> {
    let transaction = writer(txn)?;
    // The transaction may have dropped it before a deferred check.
    let Some(table) = table_of(key).and_then(|storage| view.catalog.table_by_storage(storage))
    else {
        return Ok(());
    };
    let was_pinned = transaction.has_pinned(table.oid, TableLock::RowShare);
    pin(view, transaction, table.oid, TableLock::RowShare).await?;
    if view.shared.engine.catalog().current_id() == view.catalog.base_id()
        || transaction.changes.has_changed(table.oid)
    {
        return Ok(());
    }

    let now = statement_view(&view.shared, Some(transaction)).catalog;
    let path: Vec<_> = [table].into_iter().chain(view.catalog.partition_ancestors(table)).collect();
    let holds = keeps_storage(table.oid, &view.catalog, &now)
        && is_attached(&path, &now)
        && (was_pinned || has_same_bounds(&path, &now, transaction));
    if holds { Ok(()) } else { Err(catalog_changed()) }
}

/// COPY cannot run again, so it begins by pinning all partitions that its foreign keys may look into.
pub(crate) async fn pin_all_referenced(
    view: &StatementContext,
    transaction: &mut Transaction,
    read: &[(Oid, TableLock)],
) -> SqlResult<()> {
    for (oid, _) in read {
        let Some(table) = view.catalog.table(*oid).filter(|table| table.is_partitioned()) else {
            continue;
        };
        for node in &view.partition_tree(table)?.nodes {
            pin_to_read(&view.shared, transaction, node.table.oid, TableLock::RowShare).await?;
        }
    }
    Ok(())
}

fn writer(txn: &mut dyn TxnOwner) -> SqlResult<&mut Transaction> {
    Transaction::behind(txn).ok_or_else(|| SqlError::internal("a reader cannot pin partitions"))
}

fn keeps_storage(table: Oid, then: &CatalogSnapshot, now: &CatalogSnapshot) -> bool {
    let both = then.table(table).zip(now.table(table));
    both.is_some_and(|(then, now)| has_storage_of(now, then) && !is_superseded(now))
}

/// Waits for DDL on the table, if need be.
async fn pin(
    view: &StatementContext,
    transaction: &mut Transaction,
    table: Oid,
    lock: TableLock,
) -> SqlResult<()> {
    refuse_superseded(&view.catalog, table)?;
    transaction.written.extend((lock == TableLock::RowExclusive).then_some(table));
    loop {
        match pin_to_read(&view.shared, transaction, table, lock).await {
            Err(error) if is_catalog_changed(&error) => {
                view.shared.interrupted().map_or(Ok(()), Err)?
            }
            other => return other,
        }
    }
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
