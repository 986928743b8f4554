//! `pg_db_role_setting`: parameters that sessions begin with.

use super::pg_authid::configuration;
use crate::cell::{assignments, id};
use crate::source::{Items, ScanRequest, ascending, source};
use catalog::{DbRoleSetting, Oid, Role, SYSTEM};
use sql::resolve::statement_context::StatementContext;
use types::Datum;

/// A database and a role, 0 for all, and their settings.
type SettingRow = (Oid, Oid, Datum);

source! {
    "pg_db_role_setting", Items::Now(settings), |found: SettingRow, view| {
        setdatabase => id(found.0),
        setrole => id(found.1),
        setconfig => found.2.clone(),
    }
}

/// Those of databases and of all roles, then roles with each of the databases for which they have settings.
fn settings(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<SettingRow> {
    let of_all = view.catalog.all::<DbRoleSetting>().filter(|preset| {
        ![SYSTEM, catalog::standby::MARKER, DbRoleSetting::OF_STANDBY].contains(&preset.role)
    });
    let of_all = of_all.map(|preset| (preset.database, preset.role, assignments(&preset.settings)));
    of_all.chain(view.catalog.roles().flat_map(|role| of_role(role))).collect()
}

fn of_role(role: &Role) -> impl Iterator<Item = SettingRow> {
    // A role has a row for each database, and one with 0 for all databases.
    let databases = ascending(role.settings.iter().map(|setting| setting.database));
    databases.into_iter().map(|database| (database, role.oid, configuration(role, database)))
}
