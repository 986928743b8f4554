//! Removal of fences outside of the transaction that took them.

use crate::session::{Engine, errors};
use catalog::{CatalogChanges, FenceOwner, Oid, changes, fence};
use std::sync::Arc;
use txn::Isolation;
use types::SqlResult;

/// Removes fences on which their owner has no claim any more.
pub(super) async fn release(
    engine: &Arc<Engine>,
    tables: &[Oid],
    owner: FenceOwner,
) -> SqlResult<()> {
    let catalog = engine.catalog().current();
    let to_sql = |error| errors::from_kv(error, &catalog);
    let to_sql_too = |error| errors::from_catalog(error, &catalog);

    // A fence may be gone already, or belong to another session by now.
    let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
    let mut released = Vec::new();
    for table in tables {
        if fence::release_abandoned(engine.catalog(), &mut txn, *table, owner)
            .await
            .map_err(to_sql_too)?
        {
            released.push(*table);
        }
    }
    if released.is_empty() {
        txn.rollback().await;

        // The owner's commit has removed a fence that this node still knows, and may never be announced.
        let is_known = |table: &Oid| {
            catalog
                .fences()
                .get(table)
                .is_some_and(|all| all.iter().any(|fence| fence.owner == owner))
        };
        if tables.iter().any(is_known) {
            engine.catalog().publish_all().await.map_err(to_sql_too)?;
        }
        return Ok(());
    }

    // Every node learns of it with the other changes of the catalog.
    let draw = engine.client().now().await.map_err(to_sql)?;
    changes::note(&mut txn, &CatalogChanges::default(), &released, draw);
    if let Some(at) = txn.commit().await.map_err(to_sql)? {
        engine.catalog().publish(draw, at).await.map_err(to_sql_too)?;
    }
    Ok(())
}

/// Removes what an earlier life of this process has left, before a writer has to wait for it.
pub(crate) async fn release_of_earlier_life(engine: &Arc<Engine>) -> SqlResult<()> {
    let catalog = engine.catalog().current();
    let is_earlier = |owner: &FenceOwner| {
        owner.node == engine.node() && owner.process_started != engine.started_millis()
    };
    for (table, fences) in catalog.fences() {
        for fence in fences.iter().filter(|fence| is_earlier(&fence.owner)) {
            release(engine, &[*table], fence.owner).await?;
        }
    }
    Ok(())
}
