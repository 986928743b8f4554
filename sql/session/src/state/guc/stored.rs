//! Where a setting for new sessions is kept.

use crate::common::quote::identifier;
use catalog::{CatalogSnapshot, DbRoleSetting, Oid, SYSTEM};

/// Whose sessions a setting is for. 0 stands for all roles, and for all databases.
#[derive(Clone, Copy)]
pub(crate) struct Holder {
    pub role: Oid,
    pub database: Oid,
}

impl Holder {
    pub(crate) fn of_preset(preset: &DbRoleSetting) -> Holder {
        Holder { role: preset.role, database: preset.database }
    }

    /// The statement that removes a setting.
    pub(crate) fn reset_statement(self, catalog: &CatalogSnapshot, name: &str) -> String {
        let role = catalog.role(self.role).map(|role| identifier(&role.name));
        let database = catalog.database(self.database).map(|database| identifier(&database.name));
        let object = match (role, database) {
            _ if self.role == SYSTEM => "SYSTEM".to_owned(),
            (Some(role), Some(database)) => format!("ROLE {role} IN DATABASE {database}"),
            (Some(role), None) => format!("ROLE {role}"),
            (None, Some(database)) => format!("DATABASE {database}"),
            (None, None) => "ROLE ALL".to_owned(),
        };
        let parts: Vec<_> = name.split('.').map(identifier).collect();
        format!("ALTER {object} RESET {}", parts.join("."))
    }
}
