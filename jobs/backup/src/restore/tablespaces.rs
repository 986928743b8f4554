//! The tablespaces of a restore. One that the cluster has by its name stays as it is, so an operator can choose other regions.

use super::contents::Contents;
use super::selection::Selection;
use catalog::{Catalog, CatalogSnapshot, Database, Descriptor, Oid, PG_DEFAULT, Tablespace};
use jobs::{JobError, JobResult};
use txn::{PlacedStorage, Txn, TxnClient};
use types::sqlstate;

fn refusal(message: String) -> JobError {
    JobError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// Those of the wanted ones that the restore creates. Fails if the cluster cannot follow one.
pub(super) async fn to_create(
    client: &TxnClient,
    wanted: Vec<&Tablespace>,
    target: &CatalogSnapshot,
) -> JobResult<Vec<Oid>> {
    let is_missing = |own: &&Tablespace| {
        target.tablespace_named(&own.name).is_none_or(|there| target.object(there.oid).is_none())
    };
    let missing: Vec<&Tablespace> = wanted.into_iter().filter(is_missing).collect();

    for own in missing.iter().filter(|own| !own.regions.is_empty()) {
        let (name, rule, options) = (&own.name, own.rule(), own.shown_options().join(", "));
        let mut obstacle = client.obstacle_to(&rule).await?;
        let advice = if own.oid == PG_DEFAULT {
            // The rule would come after the rows.
            let nodes = client.nodes().await?;
            let outside = nodes
                .iter()
                .find(|node| node.descriptor.is_shard && !rule.may_store(node.region()));
            obstacle = obstacle
                .or(outside.map(|node| format!("node {} is outside them", node.descriptor.node.0)));
            "ALTER TABLESPACE pg_default SET (regions = '…'), or RESET (regions) for none"
                .to_owned()
        } else {
            format!(
                "CREATE TABLESPACE \"{name}\" LOCATION '', with regions of this cluster or without any"
            )
        };

        if let Some(obstacle) = obstacle {
            return Err(refusal(format!(
                "tablespace \"{name}\" has {options} in the backup, but {obstacle}: run {advice}, and restore again"
            )));
        }
    }
    Ok(missing.iter().map(|own| own.oid).collect())
}

/// Brings the storages of the restored tables into their regions. They stay there while the answer lives.
pub(super) async fn place(
    catalog: &Catalog,
    contents: &Contents,
    selection: &Selection,
) -> JobResult<Vec<PlacedStorage>> {
    let (source, target, mut placed) = (&contents.catalog, catalog.current(), Vec::new());
    for object in contents.objects_in(&selection.databases) {
        let Descriptor::Table(table) = object else { continue };
        let old = source.tablespace_of(table);
        let tablespace = match selection.tablespaces.contains(&old) {
            true => source.separate_tablespace(old),
            false => target.separate_tablespace(selection.number(old)),
        };
        let Some(tablespace) = tablespace.filter(|_| !table.is_partitioned()) else { continue };

        // The descriptor that the restore creates must not count as older.
        let mut rule = tablespace.rule();
        if selection.tablespaces.contains(&old) {
            (rule.tablespace, rule.version) = (selection.number(old), 0);
        }
        let outcome =
            catalog.client().place_storage(selection.number(table.storage_id), rule).await?;
        placed.push(outcome.map_err(|reason| {
            refusal(format!(
                "cannot place \"{}\" in tablespace \"{}\": {reason}",
                table.name, tablespace.name
            ))
        })?);
    }
    Ok(placed)
}

/// A restore gives an empty database the tablespace of the backup. That must not take one from it.
pub(super) fn check_same(
    (source, restored): (&CatalogSnapshot, &Database),
    (target, present): (&CatalogSnapshot, &Database),
) -> JobResult<()> {
    let wanted = source.tablespace(source.tablespace_of_database(restored.oid));
    match target.tablespace(present.tablespace).zip(wanted) {
        Some((own, wanted)) if own.name != wanted.name => Err(refusal(format!(
            "database \"{}\" is in tablespace \"{}\", but in \"{}\" in the backup: drop it, restore, and run ALTER DATABASE … SET TABLESPACE",
            present.name, own.name, wanted.name
        ))),
        _ => Ok(()),
    }
}

/// Keeps those that the cluster has had by their names from being dropped. They have looked empty so far.
pub(super) async fn lock_present(
    txn: &mut Txn,
    contents: &Contents,
    selection: &Selection,
) -> JobResult<()> {
    for own in
        contents.catalog.all::<Tablespace>().filter(|own| selection.existing.contains(&own.oid))
    {
        if catalog::store::lock(txn, selection.number(own.oid)).await?.is_none() {
            return Err(refusal(format!(
                "tablespace \"{}\" was dropped during the restore",
                own.name
            )));
        }
    }
    Ok(())
}
