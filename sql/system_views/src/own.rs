//! The part of the catalog that a session's database shows: its own objects and the built-in ones.

use super::shape::view_of;
use super::source::ScanRequest;
use catalog::{
    Attribute, Check, Column, Descriptor, DomainCheck, Header, NameKind, NotNull, Oid, Relation,
    SHARDDB, Schema, Sequence, Table, TableKind, Type, TypeBody, View,
};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::defining_view;
use sql::resolve::type_names::types_of;
use std::cell::Cell;
use std::sync::Arc;

/// A schema, if the session's database has it. The cluster's own schema is not listed: tools that copy
/// or describe a whole database know PostgreSQL's system schemas, but not this one.
pub(super) fn schema(view: &StatementContext, schema: Oid) -> Option<&Arc<Schema>> {
    let found = view.catalog.schema(schema).filter(|found| found.oid != SHARDDB)?;
    (found.database == view.shared.database || found.database == 0).then_some(found)
}

/// True for an object in a schema that the session's database has.
pub(super) fn has(view: &StatementContext, object: &Descriptor) -> bool {
    schema(view, object.header().schema).is_some()
}

/// All schemas that the session's database has.
pub(super) fn schemas(view: &StatementContext) -> impl Iterator<Item = &Arc<Schema>> {
    view.catalog.schemas(view.shared.database).filter(|schema| schema.oid != SHARDDB)
}

/// All objects in schemas that the session's database has.
pub(super) fn all(view: &StatementContext) -> impl Iterator<Item = &Descriptor> {
    // Objects of one schema mostly lie side by side, so the answer for the last one does for many.
    let last = Cell::new((0, false));
    view.catalog.objects().filter(move |object| {
        let of = object.header().schema;
        if last.get().0 != of {
            last.set((of, schema(view, of).is_some()));
        }
        last.get().1
    })
}

/// Tables, views and sequences: those with these OIDs, or all. The OID of an index, a constraint or
/// another part stands for its table.
pub(super) fn objects(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Descriptor> {
    let is_relation = |object: &Descriptor| {
        matches!(object, Descriptor::Table(_) | Descriptor::View(_) | Descriptor::Sequence(_))
    };
    matching(view, oids, is_relation)
}

/// Objects with a type of their own: types, tables and views. Those with these OIDs or parts, or all.
pub(super) fn with_types(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Descriptor> {
    matching(view, oids, |object| type_of(object).is_some())
}

/// The objects that pass a test: those with these OIDs or parts, or all.
fn matching(
    view: &StatementContext,
    oids: Option<&[Oid]>,
    is_meant: impl Fn(&Descriptor) -> bool,
) -> Vec<Descriptor> {
    let Some(oids) = oids else {
        return all(view).filter(|object| is_meant(object)).cloned().collect();
    };
    let found = oids.iter().filter_map(|oid| view.catalog.object_with(*oid));
    let found = found.filter(|object| is_meant(object) && has(view, object));

    // Several OIDs may stand for one object.
    let mut found: Vec<Descriptor> = found.cloned().collect();
    found.sort_by_key(Descriptor::oid);
    found.dedup_by_key(|object| object.oid());
    found
}

/// The type that an object is or has, and that of arrays of it.
pub(super) fn type_of(object: &Descriptor) -> Option<(Oid, Oid)> {
    types_of(object).filter(|(ty, _)| *ty != 0)
}

/// Types made by CREATE TYPE and CREATE DOMAIN: those with these OIDs or parts, or all.
pub(super) fn types(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Arc<Type>> {
    if oids.is_none() {
        let all = view.catalog.all::<Type>();
        return all.filter(|ty| schema(view, ty.schema).is_some()).cloned().collect();
    }
    let found = |object: Descriptor| match object {
        Descriptor::Type(found) => Some(found),
        _ => None,
    };
    with_types(view, oids).into_iter().filter_map(found).collect()
}

/// Composite types as the relations for which PostgreSQL takes them: those with these OIDs, or all.
pub(super) fn composites(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Arc<Table>> {
    types(view, oids).iter().filter_map(|ty| composite(ty)).collect()
}

/// The same for one type, if it is composite.
fn composite(ty: &Type) -> Option<Arc<Table>> {
    let TypeBody::Composite(body) = &ty.body else { return None };

    // `pg_class` lists a composite type under another OID than `pg_type` does.
    let header = Header { oid: body.relation, ..ty.header.clone() };
    let mut table = Table { row_type: ty.oid, ..Table::new(header, TableKind::Composite) };

    // No rows are stored.
    table.storage_id = 0;
    let column =
        |field: &Attribute| Column::new(field.number, field.attnum(), &field.name, field.ty);
    table.columns = body.attributes.iter().map(column).collect();
    Some(Arc::new(table))
}

/// Domains as tables that have their conditions and one column, `value`: those with these OIDs or parts,
/// or all.
pub(super) fn domains(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Arc<Table>> {
    types(view, oids).iter().filter_map(|ty| domain(ty)).collect()
}

/// The same for one type, if it is a domain.
pub(super) fn domain(ty: &Type) -> Option<Arc<Table>> {
    let TypeBody::Domain(body) = &ty.body else { return None };
    let header = Header { oid: 0, ..ty.header.clone() };
    let check = |check: &DomainCheck| Check {
        oid: check.oid,
        name: check.name.clone(),
        expr: check.condition.clone(),
        is_not_valid: check.is_not_valid,
        ..Check::default()
    };
    Some(Arc::new(Table {
        row_type: ty.oid,
        // VALUE in the conditions means this column.
        columns: vec![Column {
            is_not_null: body.is_not_null,
            not_null: NotNull {
                name: body.not_null_name(&ty.name).unwrap_or_default(),
                ..body.not_null.clone()
            },
            ..Column::new(1, 1, "value", body.base)
        }],
        checks: body.checks.iter().map(check).collect(),
        ..Table::new(header, TableKind::Composite)
    }))
}

/// Version 18 shows the identity of a partitioned table in its partitions too.
pub(super) fn with_inherited_identity(
    view: &StatementContext,
    table: &Table,
    column: &Column,
) -> Option<Column> {
    let table_of = |oid| view.catalog.table(oid).cloned();
    view.version.is_18().then(|| table.with_inherited_identity(column, table_of))?
}

/// Tables: those with these OIDs or parts, or all.
pub(super) fn tables(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Arc<Table>> {
    let table = |object: Descriptor| match object {
        Descriptor::Table(table) => Some(table),
        _ => None,
    };
    objects(view, oids).into_iter().filter_map(table).collect()
}

/// An object as the sequence that it is.
pub(super) fn as_sequence(object: Descriptor) -> Option<Arc<Sequence>> {
    match object {
        Descriptor::Sequence(sequence) => Some(sequence),
        _ => None,
    }
}

/// Views: those with these OIDs, or all. Among them are PostgreSQL's own.
pub(super) fn views(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<Arc<View>> {
    objects(view, oids).iter().filter_map(as_view).cloned().collect()
}

/// An object as the view that it is, here or in PostgreSQL.
pub(super) fn as_view(object: &Descriptor) -> Option<&Arc<View>> {
    match object {
        Descriptor::View(found) => Some(found),
        Descriptor::Table(table) => view_of(table),
        _ => None,
    }
}

/// The query of a view, also of a materialized one, which is stored as a table.
pub(super) fn query_of(object: &Descriptor) -> Option<Arc<View>> {
    match (as_view(object), object) {
        (Some(found), _) => Some(found.clone()),
        (None, Descriptor::Table(table)) => defining_view(table).map(Arc::new),
        _ => None,
    }
}

/// Relations with one of these names, in whatever schema. Composite types are among them.
pub(super) fn named(view: &StatementContext, names: &[&str]) -> Vec<Relation> {
    named_in(view, None, names)
}

/// The same in the schemas with these names, if any are given.
pub(super) fn named_in(
    view: &StatementContext,
    only: Option<&[&str]>,
    names: &[&str],
) -> Vec<Relation> {
    let is_wanted =
        |schema: &&Arc<Schema>| only.is_none_or(|only| only.contains(&schema.name.as_str()));
    let schemas: Vec<&Arc<Schema>> = schemas(view).filter(is_wanted).collect();
    let mut out = Vec::new();
    for (name, schema) in names.iter().flat_map(|name| schemas.iter().map(move |s| (name, s))) {
        out.extend(view.catalog.relation(schema.oid, name).cloned());

        // Types have names of their own.
        out.extend(composite_named(view, schema.oid, name).map(Relation::Table));
    }
    out
}

/// The OIDs of the relations whose names a query gives for one of these columns; `None` if it gives none.
pub(super) fn relations_in(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
    columns: &[&str],
) -> Option<Vec<Oid>> {
    let names = columns.iter().find_map(|column| wanted.names(column))?;
    Some(named(view, &names).iter().map(Relation::oid).collect())
}

/// The OIDs of the tables and domains with a constraint of one of these names.
pub(super) fn with_constraints(view: &StatementContext, names: &[&str]) -> Vec<Oid> {
    names.iter().flat_map(|name| view.catalog.with_constraint(name)).map(Descriptor::oid).collect()
}

/// These tables, and the objects that refer to them.
pub(super) fn with_referring(view: &StatementContext, parents: &[Oid]) -> Vec<Oid> {
    // Foreign keys that point to a table are parts of the tables that refer to it.
    let of_parent = |parent: &Oid| view.catalog.referencing(*parent).map(Descriptor::oid);
    parents.iter().flat_map(of_parent).chain(parents.iter().copied()).collect()
}

/// The OIDs of the objects whose type, or the type of whose arrays, may have one of these names.
pub(super) fn with_type_names(view: &StatementContext, names: &[&str]) -> Vec<Oid> {
    // The catalog has no names for arrays of the rows of relations: `_t` belongs to `t`.
    let elements = names.iter().filter_map(|name| name.strip_prefix('_'));
    let in_schemas = |name| {
        schemas(view).filter_map(move |schema| view.catalog.named(NameKind::Type, schema.oid, name))
    };
    names.iter().copied().chain(elements).flat_map(in_schemas).collect()
}

fn composite_named(view: &StatementContext, schema: Oid, name: &str) -> Option<Arc<Table>> {
    let oid = view.catalog.named(NameKind::Type, schema, name)?;
    composite(view.catalog.get::<Type>(oid).filter(|ty| ty.name == name)?)
}

/// The tablespace of a table and its indexes, unless that is the database's.
pub(super) fn tablespace_name(view: &StatementContext, table: &Table) -> Option<String> {
    let usual = view.catalog.tablespace_of_database(view.shared.database);
    let own = view.catalog.tablespace(table.tablespace).filter(|own| own.oid != usual);
    own.map(|own| own.name.clone())
}

/// The name of a role.
pub(super) fn role_name(view: &StatementContext, role: Oid) -> Option<&str> {
    view.catalog.role(role).map(|role| role.name.as_str())
}

/// The collation that was named for values of a type; with 0, that of the type.
pub(super) fn collation(named: Oid, ty: Oid) -> Oid {
    match named {
        0 => types::type_by_oid(ty).map_or(0, |info| info.collation),
        named => named,
    }
}
