//! The parameters that have one value in the cluster, that of ALTER SYSTEM: those of scheduled work, `log_connections` and `log_disconnections`.

use super::{parameter, parse_bool};
use catalog::CatalogSnapshot;

pub(crate) const ROW_EXPIRY: &str = "sharddb.row_expiry";

/// True for those.
pub fn is_cluster_wide(name: &str) -> bool {
    parameter(name).is_some_and(|own| {
        own.name.starts_with("cron.")
            || [ROW_EXPIRY, "log_connections", "log_disconnections"].contains(&own.name)
    })
}

/// The present value. A session shows that of its start.
pub fn value<'a>(catalog: &'a CatalogSnapshot, name: &str) -> &'a str {
    let stored = catalog.db_role_settings(0).flat_map(|preset| &preset.settings);
    let default = parameter(name).map_or("", |own| own.default);
    stored.fold(default, |last, own| if own.name == name { &own.value } else { last })
}

pub(crate) fn is_on(catalog: &CatalogSnapshot, name: &str) -> bool {
    parse_bool(value(catalog, name)) == Some(true)
}
