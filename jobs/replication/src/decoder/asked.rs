//! The publications that a consumer has named, and the times at which none has such a name.

use super::Options;
use crate::publication::{Membership, is_publishable};
use base::Timestamp;
use catalog::{CatalogSnapshot, NameKind, Oid, Publication, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// A name, with the publication that had it when the consumer asked.
#[derive(Clone, Debug)]
pub struct Asked {
    name: String,
    oid: Oid,
    /// The tables that it had then.
    tables: BTreeSet<Oid>,
    /// Since when the slot is known to have had some publication under the name, and since when that one.
    met: Option<Timestamp>,
    reached: Option<Timestamp>,
    /// In the catalog of the last change.
    is_missing: bool,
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
            reached: None,
            is_missing: false,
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
    /// Takes what earlier consumers of the slot have found.
    pub fn recall(&mut self, met: &[(String, Timestamp)]) {
        for asked in &mut self.publications {
            asked.met = met.iter().find(|(name, _)| *name == asked.name).map(|(_, time)| *time);
        }
    }

    /// The names that have had a publication, each with the first such time.
    pub(super) fn met(&self) -> Vec<(String, Timestamp)> {
        self.publications.iter().filter_map(|own| Some((own.name.clone(), own.met?))).collect()
    }

    /// Notes the publications of a catalog that holds from this time on.
    pub(super) fn meet(&mut self, catalog: &CatalogSnapshot, from: Timestamp) {
        for asked in &mut self.publications {
            let Some(found) = asked.find(catalog, self.database) else { continue };
            asked.met = Some(asked.met.map_or(from, |met| met.min(from)));
            if found.oid == asked.oid {
                asked.reached.get_or_insert(from);
            }
        }
    }

    /// PostgreSQL 18's warning for each publication that a catalog is the first to lack.
    pub(super) fn warnings(&mut self, catalog: &CatalogSnapshot) -> Vec<SqlError> {
        let mut warnings = Vec::new();
        for asked in &mut self.publications {
            let is_missing = asked.find(catalog, self.database).is_none();
            if !std::mem::replace(&mut asked.is_missing, is_missing) && is_missing {
                let message = format!("skipped loading publication \"{}\"", asked.name);
                warnings.push(
                    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                        .with_detail("The publication does not exist at this point in the WAL.")
                        .with_severity(Severity::Warning),
                );
            }
        }
        warnings
    }

    /// True if a name passes to another publication between two catalogs, and the changes meanwhile are needed.
    pub(super) fn is_replaced(&self, before: &CatalogSnapshot, after: &CatalogSnapshot) -> bool {
        let oid = |own: &Asked, catalog| own.find(catalog, self.database).map(|found| found.oid);
        self.needs_publications
            && self.publications.iter().any(|own| oid(own, before) != oid(own, after))
    }

    /// The name of a missing publication for whose sake a change of this table, in this commit, stops the stream.
    pub(super) fn missing(
        &self,
        (catalog, commit): (&CatalogSnapshot, Timestamp),
        table: &Table,
    ) -> Option<&str> {
        if !self.needs_publications
            || !is_publishable(table)
            || catalog.schema(table.schema)?.database != self.database
        {
            return None;
        }

        let is_missing = |own: &Asked| own.find(catalog, self.database).is_none();
        let is_past = |time: Option<Timestamp>| time.is_some_and(|time| time < commit);
        let is_needed = |own: &Asked| match is_past(own.reached) {
            // Its successor may have any table. The next consumer knows which.
            true => true,
            // One that a consumer has added to its others counts from its creation.
            false => {
                own.tables.contains(&table.oid)
                    && (is_past(own.met) || self.publications.iter().all(is_missing))
            }
        };
        let found = self.publications.iter().find(|own| is_missing(own) && is_needed(own));
        found.map(|own| own.name.as_str())
    }

    /// Fails if a change of this table would be passed by for lack of a publication.
    pub(super) fn check_present(
        &self,
        at: (&CatalogSnapshot, Timestamp),
        table: &Table,
    ) -> SqlResult<()> {
        let Some(name) = self.missing(at, table) else { return Ok(()) };
        let message = format!("publication \"{name}\" does not exist");
        Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
            .with_detail(format!("Table \"{}\" was changed while no publication had that name.", table.name))
            .with_hint("Copy the table again. To skip such changes, set sharddb.postgres_version to 18 for the consumer."))
    }
}
