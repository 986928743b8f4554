//! What publications say of a table.

use base::change_log::LogPlace;
use catalog::{
    Actions, CatalogSnapshot, Column, ColumnId, Index, NameKind, Oid, Publication, PublishedSchema,
    PublishedTable, Table, TableKind,
};
use std::sync::Arc;
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

/// How one publication has a table.
#[derive(Clone, Debug)]
pub struct Membership {
    pub actions: Actions,
    /// The table as whose changes they are sent: itself, or a partitioned table above it.
    pub sent_as: Arc<Table>,
    /// The entry of that table, with its filter and columns.
    pub entry: Option<Arc<PublishedTable>>,
    /// Another reason why it is published lets all rows pass.
    pub is_unfiltered: bool,
    has_generated_columns: bool,
}

/// The publications of a database, by OID.
pub fn of_database(
    catalog: &CatalogSnapshot,
    database: Oid,
) -> impl Iterator<Item = &Arc<Publication>> {
    catalog.all::<Publication>().filter(move |publication| publication.database == database)
}

/// The entry of a table or a schema in a publication.
pub fn entry(catalog: &CatalogSnapshot, publication: Oid, object: Oid) -> Option<Oid> {
    catalog.named(NameKind::Published, publication, &object.to_string())
}

/// True for tables whose changes can be published.
pub fn is_publishable(table: &Table) -> bool {
    table.kind == TableKind::Ordinary
        && !table.is_unlogged
        && table.materialized.is_none()
        && !table.is_foreign()
}

/// The database of a table, if a slot may send the table: one of its publications has that, or a slot needs none.
pub fn published_in(catalog: &CatalogSnapshot, table: &Arc<Table>) -> Option<Oid> {
    let database = catalog.database(catalog.schema(table.schema)?.database)?;
    let has_table = |own: &Arc<Publication>| Membership::of(catalog, own, table).is_some();
    let is_published = database.logs_all_tables && is_publishable(table)
        || catalog.all::<Publication>().any(has_table);
    is_published.then_some(database.oid)
}

/// Where the changes of such a table are logged. A log lies with the system tables, except for rows that must stay out of
/// their regions.
pub fn logged_in(catalog: &CatalogSnapshot, table: &Arc<Table>) -> Option<LogPlace> {
    let database = published_in(catalog, table)?;
    Some(LogPlace { database, storage: catalog.is_confined(table).then_some(table.storage_id) })
}

/// A table, and the partitioned tables above it.
pub fn with_ancestors<'a>(
    catalog: &'a CatalogSnapshot,
    table: &'a Arc<Table>,
) -> impl Iterator<Item = &'a Arc<Table>> {
    std::iter::successors(Some(table), |below| {
        catalog.table(*below.parents.first().filter(|_| below.is_partition())?)
    })
}

impl Membership {
    /// `None` if the publication does not have the table.
    pub fn of(
        catalog: &CatalogSnapshot,
        publication: &Publication,
        table: &Arc<Table>,
    ) -> Option<Membership> {
        let database = catalog.schema(table.schema)?.database;
        if database != publication.database || !is_publishable(table) {
            return None;
        }

        let find = |object| entry(catalog, publication.oid, object);
        let is_implied = |table: &Table| publication.has_all_tables || find(table.schema).is_some();
        let topmost = with_ancestors(catalog, table)
            .filter(|table| is_implied(table) || find(table.oid).is_some())
            .last()?;
        let sent_as = if publication.is_via_root { topmost } else { table };
        let entry = find(sent_as.oid).and_then(|oid| catalog.get(oid)).cloned();
        Some(Membership {
            actions: publication.actions,
            sent_as: sent_as.clone(),
            entry,
            is_unfiltered: is_implied(sent_as),
            has_generated_columns: publication.has_generated_columns,
        })
    }

    /// How a plugin without publications has a table of its database.
    pub(crate) fn whole(
        catalog: &CatalogSnapshot,
        database: Oid,
        table: &Arc<Table>,
    ) -> Option<Membership> {
        let is_sent = catalog.schema(table.schema)?.database == database && is_publishable(table);
        is_sent.then(|| Membership {
            actions: Actions { insert: true, update: true, delete: true, truncate: true },
            sent_as: table.clone(),
            entry: None,
            is_unfiltered: true,
            has_generated_columns: true,
        })
    }

    /// The condition for rows, over the columns of `sent_as`.
    pub fn filter(&self) -> Option<&str> {
        self.entry.as_ref().filter(|_| !self.is_unfiltered)?.filter.as_deref()
    }

    /// The columns of `sent_as` that are sent.
    pub fn columns(&self) -> impl Iterator<Item = &Column> {
        let listed = self.entry.as_ref().map_or(&[][..], |entry| &entry.columns);
        self.sent_as.visible_columns().filter(move |column| match listed {
            [] => column.generated.is_none() || self.has_generated_columns && !column.is_virtual,
            _ => listed.contains(&column.id),
        })
    }
}

/// The rows of `pg_publication_tables` for a publication.
pub fn tables(catalog: &CatalogSnapshot, publication: &Publication) -> Vec<Membership> {
    let all = catalog.tables().filter_map(|table| {
        Membership::of(catalog, publication, table).filter(|own| own.sent_as.oid == table.oid)
    });
    all.filter(|own| publication.is_via_root || !own.sent_as.is_partitioned()).collect()
}

/// The entries of a publication that name tables.
pub fn table_entries(
    catalog: &CatalogSnapshot,
    publication: Oid,
) -> impl Iterator<Item = &Arc<PublishedTable>> {
    catalog.all::<PublishedTable>().filter(move |entry| entry.publication == publication)
}

/// Those that name schemas.
pub fn schema_entries(
    catalog: &CatalogSnapshot,
    publication: Oid,
) -> impl Iterator<Item = &Arc<PublishedSchema>> {
    catalog.all::<PublishedSchema>().filter(move |entry| entry.publication == publication)
}

/// The index of a table's replica identity.
pub fn identity_index(table: &Table) -> Option<&Index> {
    match table.replica_identity {
        b'f' | b'n' => None,
        b'i' => table.indexes.iter().find(|index| index.is_replica_identity),
        _ => table.primary_key(),
    }
}

/// The columns by which a subscriber finds a row; none if the table has no replica identity.
pub fn identity(table: &Table) -> Vec<ColumnId> {
    if table.replica_identity == b'f' {
        return table.visible_columns().map(|column| column.id).collect();
    }
    identity_index(table).iter().flat_map(|index| &index.columns).map(|part| part.column).collect()
}

/// Fails if updates or deletions of a table are published, and a subscriber could not follow them. `filter_columns`
/// tells the numbers of the columns that a stored expression reads.
pub fn check_identity(
    catalog: &CatalogSnapshot,
    table: &Arc<Table>,
    is_update: bool,
    version: PostgresVersion,
    filter_columns: impl Fn(&str) -> Vec<i16>,
) -> SqlResult<()> {
    let (verb, plural, gerund) = if is_update {
        ("update", "updates", "updating")
    } else {
        ("delete from", "deletes", "deleting from")
    };
    let memberships = catalog
        .all::<Publication>()
        .filter_map(|publication| Membership::of(catalog, publication, table));
    let refused = |detail: &str| {
        Err(SqlError::new(
            sqlstate::INVALID_COLUMN_REFERENCE,
            format!("cannot {verb} table \"{}\"", table.name),
        )
        .with_detail(detail))
    };

    let mut is_published = false;
    for own in
        memberships.filter(|own| if is_update { own.actions.update } else { own.actions.delete })
    {
        is_published = true;
        let key: Vec<&str> = identity(table)
            .iter()
            .filter_map(|id| Some(table.column(*id)?.name.as_str()))
            .collect();
        let entry = own.entry.as_deref();

        // A partition has the columns of the table above it under the same names.
        let read = entry
            .and_then(|entry| entry.filter.as_deref())
            .map(&filter_columns)
            .unwrap_or_default();
        if own
            .sent_as
            .visible_columns()
            .any(|column| read.contains(&column.attnum) && !key.contains(&column.name.as_str()))
        {
            return refused(
                "Column used in the publication WHERE expression is not part of the replica identity.",
            );
        }
        let lacks = |name: &&str| own.columns().all(|column| column.name != *name);
        let has_list = entry.is_some_and(|entry| !entry.columns.is_empty());
        if has_list && (table.replica_identity == b'f' || key.iter().any(lacks)) {
            return refused(
                "Column list used by the publication does not cover the replica identity.",
            );
        }
        if version.is_18() && key.iter().any(lacks) {
            return refused("Replica identity must not contain unpublished generated columns.");
        }
    }

    if !is_published || table.replica_identity == b'f' || !identity(table).is_empty() {
        return Ok(());
    }
    let message = format!(
        "cannot {verb} table \"{}\" because it does not have a replica identity and publishes {plural}",
        table.name
    );
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(format!(
        "To enable {gerund} the table, set REPLICA IDENTITY using ALTER TABLE."
    )))
}
