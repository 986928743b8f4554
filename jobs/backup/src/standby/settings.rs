//! The settings that a standby has for itself. Replay leaves them alone, and a promotion makes them those of ALTER SYSTEM.

use super::not_ready;
use crate::restore::commit_and_publish;
use base::meta_api::IdKind;
use catalog::standby::MARKER;
use catalog::{
    Catalog, CatalogChanges, DbRoleSetting, Descriptor, Header, Oid, SYSTEM, Setting, store,
};
use jobs::{JobResult, rows};
use std::sync::Arc;
use txn::Txn;

/// Sets one; `None` lets the primary's value count again.
pub async fn set(catalog: &Arc<Catalog>, name: &str, value: Option<String>) -> JobResult<()> {
    // The promotion locks the marker too.
    let (mut txn, mut changes) = (rows::begin(catalog.client()), CatalogChanges::default());
    if store::lock(&mut txn, MARKER).await?.is_none() {
        return Err(not_ready("the standby has just been promoted"));
    }

    let oid = DbRoleSetting::OF_STANDBY;
    let old = store::lock(&mut txn, oid).await?;
    let mut settings = settings_of(old.as_ref());
    settings.retain(|own| own.name != name);
    settings.extend(value.map(|value| Setting {
        name: name.to_owned(),
        value,
        ..Setting::default()
    }));
    write(&mut txn, &mut changes, old, (oid, oid), settings).await?;
    commit_and_publish(catalog, txn, changes).await
}

/// A part of the promotion, once OIDs can be drawn.
pub(super) async fn adopt(
    catalog: &Catalog,
    txn: &mut Txn,
    changes: &mut CatalogChanges,
) -> JobResult<()> {
    let Some(own) = store::lock(txn, DbRoleSetting::OF_STANDBY).await? else { return Ok(()) };
    store::remove(txn, changes, &own);
    let own = settings_of(Some(&own));

    // The last step may not have reached this process. ALTER ROLE ALL counts more than ALTER SYSTEM.
    catalog.adopt(catalog.client().now().await?, None).await?;
    for role in [SYSTEM, 0] {
        let (oid, old) = match catalog.current().db_role_setting(0, role).map(|old| old.oid) {
            Some(oid) => (oid, store::lock(txn, oid).await?),
            None if role == SYSTEM => {
                (catalog.client().next_ids(IdKind::Oid, 1).await? as Oid, None)
            }
            None => continue,
        };

        let mut settings = settings_of(old.as_ref());
        settings.retain(|old| own.iter().all(|own| own.name != old.name));
        settings.extend(own.iter().filter(|_| role == SYSTEM).cloned());
        write(txn, changes, old, (oid, role), settings).await?;
    }
    Ok(())
}

fn settings_of(object: Option<&Descriptor>) -> Vec<Setting> {
    match object {
        Some(Descriptor::DbRoleSetting(preset)) => preset.settings.clone(),
        _ => Vec::new(),
    }
}

/// A list without settings is not kept.
async fn write(
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    old: Option<Descriptor>,
    (oid, role): (Oid, Oid),
    settings: Vec<Setting>,
) -> JobResult<()> {
    let (is_empty, header) = (settings.is_empty(), Header::new(oid, 0, ""));
    let header =
        old.as_ref().map_or(Header { notes_needs: true, ..header }, |old| old.header().clone());
    let new = DbRoleSetting { header, role, settings, ..DbRoleSetting::default() }.into();
    match old {
        Some(old) if is_empty => store::remove(txn, changes, &old),
        Some(old) => drop(store::replace(txn, changes, &old, new).await?),
        None if is_empty => {}
        None => store::create(txn, changes, new).await?,
    }
    Ok(())
}
