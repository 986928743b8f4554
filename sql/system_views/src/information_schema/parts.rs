//! What several relations share: the tables that a query asks for, and their constraints.

use crate::source::ScanRequest;
use crate::{not_null, own};
use catalog::acl::{AclKind, EVERYBODY};
use catalog::{AclItem, ColumnId, Descriptor, Header, Index, Oid, Relation, Table, TableKind};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

/// The relations of a schema and name, as far as a query says them.
pub(super) fn relations(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
    schema: &str,
    name: &str,
) -> Vec<Descriptor> {
    // The standard has no materialised views.
    let mut found = all_relations(view, wanted, schema, name);
    found.retain(|object| match object {
        Descriptor::Table(table) => table.materialized.is_none(),
        _ => true,
    });
    found.retain(|object| is_shown(view, object));
    found
}

/// True for relations that the role owns or has a privilege for, be it for a column.
pub(super) fn is_shown(view: &StatementContext, object: &Descriptor) -> bool {
    if view.is_superuser || owns(view, object.header()) {
        return true;
    }
    let (kind, columns) = match object {
        Descriptor::Table(table) => (AclKind::Table, table.columns.len()),
        Descriptor::View(view) => (AclKind::Table, view.columns.len()),
        _ => (AclKind::Sequence, 0),
    };
    let is_for_role =
        |item: &AclItem| item.grantee == EVERYBODY || view.current().has(item.grantee);
    let has_column =
        |at: usize| view.column_acl(object, at).is_some_and(|acl| acl.iter().any(is_for_role));

    // A privilege for a single column is enough.
    view.need(object, kind.all()).is_ok() || (0..columns).any(has_column)
}

/// True when the role has the privileges of the owner.
pub(super) fn owns(view: &StatementContext, object: &Header) -> bool {
    view.is_superuser || view.current().has(object.owner)
}

fn all_relations(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
    schema: &str,
    name: &str,
) -> Vec<Descriptor> {
    // A name leaves fewer relations than a schema, so it is looked up first.
    if let Some(names) = wanted.names(name) {
        let oids: Vec<Oid> = own::named_in(view, wanted.names(schema).as_deref(), &names)
            .into_iter()
            .filter(|relation| !matches!(relation, Relation::Index(..)))
            .map(|relation| relation.oid())
            .collect();
        return own::objects(view, Some(&oids));
    }

    if let Some(oids) = with_wanted_constraints(view, wanted) {
        return own::objects(view, Some(&oids));
    }

    let Some(schemas) = wanted.names(schema) else { return own::objects(view, None) };
    let mut oids = Vec::new();
    for schema in schemas.iter().filter_map(|schema| view.schema_named(schema)) {
        oids.extend(view.catalog.relations(schema.oid).map(Relation::oid));
    }
    own::objects(view, Some(&oids))
}

/// The tables and domains with the constraints that a query names; `None` for any.
pub(super) fn with_wanted_constraints(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
) -> Option<Vec<Oid>> {
    not_null::with_constraints(view, &wanted.names("constraint_name")?)
}

/// Stored tables of a schema and name.
pub(super) fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Table>> {
    let found = relations(view, wanted, "table_schema", "table_name").into_iter();
    let stored = found.filter_map(|object| match object {
        Descriptor::Table(table) if table.kind != TableKind::Virtual => Some(table),
        _ => None,
    });
    stored.collect()
}

/// A key of a table: PRIMARY KEY, UNIQUE or FOREIGN KEY.
pub(super) struct Key {
    pub(super) name: String,
    pub(super) columns: Vec<ColumnId>,
    pub(super) foreign: Option<catalog::ForeignKey>,
}

/// The keys of a table.
pub(super) fn keys(table: &Table) -> Vec<Key> {
    let unique = key_indexes(table).map(|index| Key {
        name: index.name.clone(),
        columns: index.columns.iter().map(|column| column.column).collect(),
        foreign: None,
    });

    let foreign = table.foreign_keys.iter().map(|key| Key {
        name: key.name.clone(),
        columns: key.columns.clone(),
        foreign: Some(key.clone()),
    });
    unique.chain(foreign).collect()
}

/// The indexes of PRIMARY KEY and UNIQUE.
pub(super) fn key_indexes(table: &Table) -> impl Iterator<Item = &Index> {
    // The standard has no EXCLUDE.
    table.indexes.iter().filter(|index| index.is_constraint && index.is_key())
}
