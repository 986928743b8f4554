//! The versions of the catalog within a window.

use super::Options;
use super::route::is_watched;
use base::layout::{FIRST_USER_OID, PRIMARY_INDEX, index_span};
use base::{Span, Timestamp};
use catalog::layout::{DESCRIPTOR_TABLE, counter_id, row_span};
use catalog::{CatalogSnapshot, Descriptor, Malformed, Oid, Table};
use jobs::JobResult;
use std::collections::BTreeMap;
use std::sync::Arc;
use txn::TxnClient;
use types::Drafts;

/// A window ends before it has more commits of DDL.
const COMMITS_MAX: usize = 4_096;

/// The catalog at the window's start, and after each commit that has changed it.
pub struct Catalogs(Vec<Version>);

struct Version {
    from: Timestamp,
    catalog: Arc<CatalogSnapshot>,
    changed: Vec<Oid>,
}

impl Catalogs {
    /// Also answers where the window ends.
    pub async fn read(
        client: &TxnClient,
        first: Arc<CatalogSnapshot>,
        after: Timestamp,
        mut upto: Timestamp,
    ) -> JobResult<(Catalogs, Timestamp)> {
        let mut feed = client.feed(vec![index_span(DESCRIPTOR_TABLE, PRIMARY_INDEX)], after, upto);
        let mut commits: BTreeMap<Timestamp, BTreeMap<Oid, Option<Descriptor>>> = BTreeMap::new();
        while let Some(changes) = feed.next().await? {
            for change in changes.into_iter().filter(|change| change.ts <= upto) {
                let (oid, _) = counter_id(&change.key).ok_or(Malformed("key"))?;
                let descriptor =
                    change.value.map(|value| Descriptor::decode(&value)).transpose()?;
                commits.entry(change.ts).or_default().insert(oid, descriptor);
            }
            while commits.len() > COMMITS_MAX {
                upto = commits.pop_last().map_or(upto, |(ts, _)| ts.prev());
            }
        }

        let mut versions = vec![Version { from: after, catalog: first, changed: Vec::new() }];
        for (from, changes) in commits {
            let catalog = Arc::new(versions[versions.len() - 1].catalog.with_changes(&changes));
            versions.push(Version { from, catalog, changed: changes.into_keys().collect() });
        }
        Ok((Catalogs(versions), upto))
    }

    /// The commits that have changed the catalog.
    pub fn commits(&self) -> impl Iterator<Item = Timestamp> {
        self.0.iter().skip(1).map(|version| version.from)
    }

    /// Each catalog, with the time from which it holds.
    pub(super) fn all(&self) -> impl Iterator<Item = (&CatalogSnapshot, Timestamp)> {
        self.0.iter().map(|version| (&*version.catalog, version.from))
    }

    /// The rows of all tables that are published at some time. `published` keeps those of the first catalog.
    pub(super) fn spans(&self, options: &Options, published: &mut Option<Vec<Span>>) -> Vec<Span> {
        let of = |Version { catalog, from, .. }: &Version,
                  tables: &mut dyn Iterator<Item = &Arc<Table>>|
         -> Vec<Span> {
            tables
                .filter(|table| is_watched((catalog, from.next()), options, table))
                .map(|table| row_span(table))
                .collect()
        };
        let first = &self.0[0];
        let mut spans =
            published.get_or_insert_with(|| of(first, &mut first.catalog.tables())).clone();

        for version @ Version { catalog, changed, .. } in &self.0[1..] {
            let concerns_others = |oid: &Oid| match catalog.object(*oid) {
                Some(Descriptor::Table(table)) => table.is_partitioned(),
                Some(
                    Descriptor::Publication(_)
                    | Descriptor::PublishedTable(_)
                    | Descriptor::PublishedSchema(_),
                ) => true,
                _ => false,
            };
            spans.extend(match changed.iter().any(concerns_others) {
                true => of(version, &mut catalog.tables()),
                false => of(version, &mut changed.iter().filter_map(|oid| catalog.table(*oid))),
            });
        }
        spans
    }

    fn place(&self, ts: Timestamp) -> usize {
        self.0.partition_point(|version| version.from <= ts).saturating_sub(1)
    }

    /// The table whose row a version is. `None` also in the commit that gives the table this storage: those rows are
    /// copies, or are sent as a whole.
    pub fn table(
        &self,
        storage: u32,
        ts: Timestamp,
    ) -> Option<(&Arc<CatalogSnapshot>, &Arc<Table>)> {
        let catalog = &self.0[self.place(ts)].catalog;
        let table = catalog.table_by_storage(storage)?;
        self.0[self.place(ts.prev())].catalog.table_by_storage(storage).map(|_| (catalog, table))
    }

    /// The catalog with all commits up to a timestamp.
    pub fn at(&self, ts: Timestamp) -> &Arc<CatalogSnapshot> {
        &self.0[self.place(ts)].catalog
    }

    /// The objects that one of [`Catalogs::commits`] has made, changed or dropped.
    pub fn changed(&self, ts: Timestamp) -> &[Oid] {
        &self.0[self.place(ts)].changed
    }

    /// True if one of [`Catalogs::commits`] has made, changed or dropped something within a database that is
    /// not temporary.
    pub(super) fn changes_objects(&self, ts: Timestamp, database: Oid) -> bool {
        let is_within = |catalog: &CatalogSnapshot, oid: Oid| {
            let found =
                catalog.object(oid).filter(|own| oid != database && !catalog.is_temporary(own));
            found.is_some_and(|object| catalog.database_of(object) == Some(database))
        };
        let (before, version) = (self.at(ts.prev()), &self.0[self.place(ts)]);
        version
            .changed
            .iter()
            .any(|oid| is_within(&version.catalog, *oid) || is_within(before, *oid))
    }

    /// The tables that one of [`Catalogs::commits`] has made or changed.
    pub fn changed_tables(&self, ts: Timestamp) -> impl Iterator<Item = &Arc<Table>> {
        let version = &self.0[self.place(ts)];
        version.changed.iter().filter_map(|oid| version.catalog.table(*oid))
    }
}

/// The types of users as a catalog has them. They may have been changed or dropped since.
pub(super) fn types_of(catalog: &Arc<CatalogSnapshot>) -> Drafts {
    let (drafts, catalog) = (Drafts::default(), catalog.clone());
    drafts.set(move |oid| match catalog.object_with(oid).filter(|_| oid >= FIRST_USER_OID)? {
        Descriptor::Type(ty) => Some(catalog.definition(ty)),
        relation => catalog.rows_of(relation),
    });
    drafts
}
