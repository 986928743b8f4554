//! How the changes of one table are sent, by all publications that a consumer has named.

use super::Options;
use crate::pgoutput::{Column, Message, Relation};
use crate::plugin::TableInfo;
use crate::publication::{Membership, identity};
use base::Timestamp;
use base::layout::FIRST_USER_OID;
use catalog::layout::RowReader;
use catalog::{CatalogSnapshot, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// The way of a table's changes.
pub(super) struct Route {
    /// Those that name the topmost table decide about filters and columns; all of them about the kinds of changes.
    pub memberships: Vec<Membership>,
    pub relation: Relation,
    /// The types of users among its columns.
    pub types: Vec<Message>,
    /// For each column that is sent, its place in a row of the table.
    pub places: Vec<usize>,
    /// The table's old rows are sent whole.
    pub is_full: bool,
    pub reader: RowReader,
    /// What a plugin for text is told of the table.
    pub info: Option<TableInfo>,
}

/// How each of the publications has a table with rows.
pub(super) fn memberships(
    catalog: &CatalogSnapshot,
    options: &Options,
    table: &Arc<Table>,
) -> Vec<Membership> {
    if options.has_all_tables {
        return Vec::from_iter(Membership::whole(catalog, options.database, table));
    }
    let named = options.publications.iter().filter_map(|own| own.find(catalog, options.database));
    named.filter_map(|publication| Membership::of(catalog, publication, table)).collect()
}

/// True if the changes of a table are sent, or stop the stream.
pub(super) fn is_watched(
    (catalog, commit): (&CatalogSnapshot, Timestamp),
    options: &Options,
    table: &Arc<Table>,
) -> bool {
    !memberships(catalog, options, table).is_empty()
        || options.missing((catalog, commit), table).is_some()
}

impl Route {
    /// The columns of an old or new row that are sent, or that a filter may read.
    pub(super) fn needed_columns(&self, table: &Table, is_old: bool) -> Vec<u32> {
        if self.memberships.iter().any(|own| own.filter().is_some()) {
            return self.reader.columns();
        }
        let sent = self.places.iter().zip(&self.relation.columns);
        let sent = sent.filter(|(_, column)| !is_old || self.is_full || column.is_key);
        sent.map(|(place, _)| table.columns[*place].id).collect()
    }

    /// `None` if the table is not published.
    pub(super) fn of(
        (catalog, commit): (&CatalogSnapshot, Timestamp),
        options: &Options,
        table: &Arc<Table>,
    ) -> SqlResult<Option<Route>> {
        options.check_present((catalog, commit), table)?;
        let memberships = memberships(catalog, options, table);
        let depth = |own: &&Membership| {
            let above = |below: &&Arc<Table>| {
                catalog.table(*below.parents.first().filter(|_| below.is_partition())?)
            };
            std::iter::successors(Some(&own.sent_as), above).count()
        };
        let Some(topmost) = memberships.iter().min_by_key(depth) else { return Ok(None) };
        let sent_as = &topmost.sent_as;
        let schema =
            catalog.schema(sent_as.schema).map(|schema| schema.name.clone()).unwrap_or_default();

        let mut others = memberships.iter().filter(|own| own.sent_as.oid == sent_as.oid);
        if others.any(|own| own.columns().ne(topmost.columns())) {
            let message = format!(
                "cannot use different column lists for table \"{schema}.{}\" in different publications",
                sent_as.name
            );
            return Err(SqlError::not_supported(message));
        }

        // A partition has the columns of the table above it under the same names.
        let (key, mut columns, mut places) = (identity(table), Vec::new(), Vec::new());
        let sent: Vec<_> = match options.has_all_tables {
            // As in PostgreSQL, these plugins show a virtual column as NULL.
            true => table.visible_columns().collect(),
            false => {
                topmost.columns().filter_map(|column| table.column_named(&column.name)).collect()
            }
        };
        for own in sent {
            columns.push(Column {
                name: own.name.clone(),
                is_key: key.contains(&own.id),
                ty: own.ty,
            });
            places.extend(table.position(own.id));
        }
        let types = columns
            .iter()
            .filter(|column| column.ty.oid >= FIRST_USER_OID)
            .map(|column| type_message(catalog, column));

        let letter = if table.replica_identity == 0 { b'd' } else { table.replica_identity };
        Ok(Some(Route {
            types: types.collect(),
            relation: Relation {
                oid: sent_as.oid,
                schema,
                name: sent_as.name.clone(),
                identity: letter,
                columns,
            },
            places,
            is_full: letter == b'f' || key.is_empty(),
            reader: RowReader::new(table)?,
            memberships,
            info: None,
        }))
    }
}

/// A domain is named by its base type, and `pg_catalog` by an empty text.
fn type_message(catalog: &CatalogSnapshot, column: &Column) -> Message {
    let plain = types::plain_type(column.ty).oid;
    let schema =
        catalog.object_with(plain).and_then(|object| catalog.schema(object.header().schema));
    let schema = schema.map(|schema| schema.name.clone()).unwrap_or_default();
    let name = types::type_by_oid(plain).map(|info| info.name.to_string()).unwrap_or_default();
    Message::Type { oid: column.ty.oid, schema, name }
}
