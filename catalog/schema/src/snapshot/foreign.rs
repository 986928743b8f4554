//! Finds the objects of foreign data.

use super::CatalogSnapshot;
use crate::descriptor::{ForeignServer, ForeignWrapper, Oid, UserMapping};
use crate::names::NameKind;
use std::sync::Arc;

impl CatalogSnapshot {
    pub fn foreign_wrapper(&self, database: Oid, name: &str) -> Option<&Arc<ForeignWrapper>> {
        self.get(self.named(NameKind::ForeignWrapper, database, name)?)
    }

    pub fn foreign_server(&self, database: Oid, name: &str) -> Option<&Arc<ForeignServer>> {
        self.get(self.named(NameKind::ForeignServer, database, name)?)
    }

    /// The mapping of exactly this role; 0 is PUBLIC.
    pub fn user_mapping(&self, server: Oid, role: Oid) -> Option<&Arc<UserMapping>> {
        self.get(self.named(NameKind::UserMapping, server, &role.to_string())?)
    }
}
