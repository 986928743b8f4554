//! What a restore does to the settings with which sessions begin, and the scheduled work that it brings along.

use catalog::{CatalogSnapshot, DbRoleSetting, Descriptor, SYSTEM, Setting};
use types::{Datum, Settings, SqlType};

/// Merges restored settings with the present ones by name. These win: they may be what stops expiry, or what audits the
/// restored data. Answers the names of those that the backup has otherwise.
pub(super) fn merge(present: &CatalogSnapshot, restored: &mut DbRoleSetting) -> Vec<String> {
    let settings = |database, role| {
        present.db_role_setting(database, role).into_iter().flat_map(|preset| &preset.settings)
    };
    let own: Vec<&Setting> = settings(restored.database, restored.role).collect();

    // ALTER ROLE ALL would override ALTER SYSTEM.
    let is_for_all = (restored.database, restored.role) == (0, 0);
    let system = settings(0, SYSTEM).filter(|_| is_for_all);
    let winners: Vec<&Setting> = own.iter().copied().chain(system).collect();

    let mut kept = Vec::new();
    restored.settings.retain(|setting| {
        let winner = winners.iter().find(|own| own.name.eq_ignore_ascii_case(&setting.name));
        kept.extend(winner.filter(|own| own.value != setting.value).map(|own| own.name.clone()));
        winner.is_none()
    });
    restored.settings.extend(own.into_iter().cloned());
    kept
}

/// True for a table whose rows expire, unless expiry is off.
pub(super) fn expires(present: &CatalogSnapshot, object: &Descriptor) -> bool {
    matches!(object, Descriptor::Table(table) if table.options.iter().any(|own| own.starts_with("expire_column=")))
        && !is_off(present, "sharddb.row_expiry")
}

/// True for the extension `pg_cron`, unless no job is started.
pub(super) fn runs_jobs(present: &CatalogSnapshot, object: &Descriptor) -> bool {
    matches!(object, Descriptor::Extension(extension) if extension.name == "pg_cron")
        && !is_off(present, "cron.launch_active_jobs")
}

fn is_off(catalog: &CatalogSnapshot, name: &str) -> bool {
    let settings = catalog.db_role_settings(0).flat_map(|preset| &preset.settings);
    let value = settings.filter(|own| own.name == name).last();
    let parsed =
        value.map(|own| types::text::parse(SqlType::BOOL, &own.value, &Settings::default()));
    matches!(parsed, Some(Ok(Datum::Bool(false))))
}
