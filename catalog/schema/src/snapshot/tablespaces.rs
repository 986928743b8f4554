//! Which tablespace a table is in, and which rule it follows.

use super::CatalogSnapshot;
use crate::descriptor::{Oid, PG_DEFAULT, PG_GLOBAL, Table, TableKind, Tablespace};
use crate::names::NameKind;
use base::regions::{DEFAULT_TABLESPACE, PlacementRule, TablespaceReport};
use std::sync::Arc;

impl CatalogSnapshot {
    /// Also a built-in one without a descriptor.
    pub fn tablespace(&self, oid: Oid) -> Option<Arc<Tablespace>> {
        let built_in =
            || [PG_DEFAULT, PG_GLOBAL].contains(&oid).then(|| Tablespace::built_in(oid).into());
        self.get::<Tablespace>(oid).cloned().or_else(built_in)
    }

    pub fn tablespace_named(&self, name: &str) -> Option<Arc<Tablespace>> {
        self.tablespace(match name {
            "pg_default" => PG_DEFAULT,
            "pg_global" => PG_GLOBAL,
            _ => self.named(NameKind::Tablespace, 0, name)?,
        })
    }

    /// All of them, by OID.
    pub fn tablespaces(&self) -> impl Iterator<Item = Arc<Tablespace>> {
        let built_in = [PG_DEFAULT, PG_GLOBAL].into_iter().filter_map(|oid| self.tablespace(oid));
        built_in.chain(self.all::<Tablespace>().filter(|own| own.oid != PG_DEFAULT).cloned())
    }

    pub fn tablespace_of_database(&self, database: Oid) -> Oid {
        let own = self.database(database).map(|database| database.tablespace);
        own.filter(|own| *own != 0).unwrap_or(PG_DEFAULT)
    }

    /// Its own, or that of its database.
    pub fn tablespace_of(&self, table: &Table) -> Oid {
        match table.tablespace {
            0 => {
                self.tablespace_of_database(self.schema(table.schema).map_or(0, |own| own.database))
            }
            own => own,
        }
    }

    /// The tablespace, if it keeps its tables apart from those of `pg_default`.
    pub fn separate_tablespace(&self, oid: Oid) -> Option<&Arc<Tablespace>> {
        self.get::<Tablespace>(oid).filter(|own| own.oid != PG_DEFAULT && !own.regions.is_empty())
    }

    /// The tablespace whose rule a table follows, as placement knows it.
    pub(crate) fn placed_in(&self, table: &Table) -> u32 {
        self.separate_tablespace(self.tablespace_of(table))
            .map_or(DEFAULT_TABLESPACE, |own| own.oid)
    }

    /// That of `pg_default` for a storage of no table.
    pub fn rule_of_storage(&self, storage: u32) -> Option<PlacementRule> {
        let table = self.table_by_storage(storage);
        let own = table.and_then(|table| self.separate_tablespace(self.tablespace_of(table)));
        own.or(self.get(PG_DEFAULT)).filter(|own| !own.regions.is_empty()).map(|own| own.rule())
    }

    /// True if the system tables may lie in a region in which the rows of a table may not. They must not get its values then.
    pub fn is_confined(&self, table: &Table) -> bool {
        let Some(own) = self.separate_tablespace(self.tablespace_of(table)) else { return false };
        let system = self.get::<Tablespace>(PG_DEFAULT).filter(|system| !system.regions.is_empty());
        let own = own.rule();
        system.is_none_or(|system| system.rule().all_regions().any(|region| !own.may_store(region)))
    }

    /// The same for a table or any that inherits from it.
    pub fn has_confined_rows(&self, table: &Table) -> bool {
        let mut children = self.children(table);
        self.is_confined(table) || children.any(|child| self.has_confined_rows(child))
    }

    /// What placement is told.
    pub fn tablespace_report(&self) -> TablespaceReport {
        let rules: Vec<PlacementRule> = self.all::<Tablespace>().map(|own| own.rule()).collect();
        let temporary =
            self.tables().filter(|table| !rules.is_empty() && table.kind == TableKind::Temporary);
        let temporary = temporary.filter(|table| !table.is_partitioned());
        let temporary = temporary.map(|table| (table.storage_id, self.placed_in(table))).collect();
        TablespaceReport { rules, temporary }
    }
}
