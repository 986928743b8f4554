//! The publications that a consumer has named, and the times at which none has such a name.

use super::Options;
use crate::publication::{Membership, is_publishable};
use catalog::{CatalogSnapshot, NameKind, Oid, Publication, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// A name, with the publication that had it when the consumer asked.
#[derive(Clone, Debug)]
pub struct Asked {
    name: String,
    oid: Oid,
    /// The tables that it had then.
    tables: BTreeSet<Oid>,
    /// The publication that the decoder has last found under the name.
    met: Option<Oid>,
}

impl Asked {
    /// `catalog` is the present one.
    pub fn new(catalog: &CatalogSnapshot, publication: &Publication) -> Asked {
        let has = |table: &&Arc<Table>| Membership::of(catalog, publication, table).is_some();
        Asked {
            name: publication.name.clone(),
            oid: publication.oid,
            tables: catalog.tables().filter(has).map(|table| table.oid).collect(),
            met: None,
        }
    }

    /// While no publication has the name, a renamed one stands in: the slot would pass its changes by for good.
    pub(super) fn find<'a>(
        &self,
        catalog: &'a CatalogSnapshot,
        database: Oid,
    ) -> Option<&'a Arc<Publication>> {
        catalog.get(catalog.named(NameKind::Publication, database, &self.name).unwrap_or(self.oid))
    }
}

impl Options {
    /// Notes the publications at the start of a window.
    pub(super) fn meet(&mut self, catalog: &CatalogSnapshot) {
        for asked in &mut self.publications {
            asked.met = asked.find(catalog, self.database).map(|found| found.oid).or(asked.met);
        }
    }

    /// The name of a missing publication for whose sake a change of this table stops the stream.
    pub(super) fn missing(&self, catalog: &CatalogSnapshot, table: &Table) -> Option<&str> {
        if !self.needs_publications
            || !is_publishable(table)
            || catalog.schema(table.schema)?.database != self.database
        {
            return None;
        }

        // One that a consumer has added to its others counts from its creation.
        let has_others = self.publications.iter().any(|own| own.met.is_some());
        let is_needed = |own: &Asked| match own.met {
            // Its successor may have any table. The next consumer knows which.
            Some(met) if met == own.oid => true,
            None if has_others => false,
            _ => own.tables.contains(&table.oid),
        };
        let is_missing =
            |own: &&Asked| is_needed(own) && own.find(catalog, self.database).is_none();
        self.publications.iter().find(is_missing).map(|own| own.name.as_str())
    }

    /// Fails if a change of this table would be passed by for lack of a publication.
    pub(super) fn check_present(&self, catalog: &CatalogSnapshot, table: &Table) -> SqlResult<()> {
        let Some(name) = self.missing(catalog, table) else { return Ok(()) };
        let message = format!("publication \"{name}\" does not exist");
        Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
            .with_detail(format!("Table \"{}\" was changed while no publication had that name.", table.name))
            .with_hint("Copy the table again. To skip such changes, set sharddb.postgres_version to 18 for the consumer."))
    }
}
