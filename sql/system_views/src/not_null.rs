//! Not-null constraints in the catalog. Version 15 has none: it shows those that are NOT VALID as checks.

use crate::own;
use catalog::{Column, Descriptor, NotNullConstraint, Oid, Table, TableKind};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

/// Those of a table that have rows in `pg_constraint`.
pub(crate) fn listed<'t>(view: &StatementContext, table: &'t Table) -> Vec<NotNullConstraint<'t>> {
    let is_listed = |column: &Column| view.version.is_18() || column.not_null.is_not_valid;
    let mut all = if table.columns.iter().any(is_listed) { table.not_nulls() } else { Vec::new() };
    all.retain(|own| is_listed(own.column));
    all
}

/// How many of them are shown as checks.
pub(crate) fn shown_as_checks(view: &StatementContext, table: &Table) -> usize {
    if view.version.is_18() { 0 } else { listed(view, table).len() }
}

/// `attnotnull`.
pub(crate) fn is_marked(view: &StatementContext, column: &Column) -> bool {
    if view.version.is_18() { column.refuses_nulls() } else { column.is_not_null }
}

/// A table, or a domain as one.
pub(crate) fn holder(object: &Descriptor) -> Option<Arc<Table>> {
    match object {
        Descriptor::Table(table) => Some(table.clone()),
        Descriptor::Type(ty) => own::domain(ty),
        _ => None,
    }
}

/// The object with this OID, or with a part that has it, be that a not-null constraint.
pub(crate) fn object_with(view: &StatementContext, oid: Oid) -> Option<&Descriptor> {
    view.catalog.object_with(oid).or_else(|| view.catalog.with_not_null(oid))
}

/// The same for the OIDs that a query asks for.
pub(crate) fn owners(view: &StatementContext, oids: &[Oid]) -> Vec<Oid> {
    oids.iter().map(|oid| view.catalog.with_not_null(*oid).map_or(*oid, Descriptor::oid)).collect()
}

/// The objects that may have a constraint with one of these names; `None` for any. The catalog knows only stored names.
pub(crate) fn with_constraints(view: &StatementContext, names: &[&str]) -> Option<Vec<Oid>> {
    let may_be_chosen = names.iter().any(|name| name.contains("_not_null"));
    (!may_be_chosen).then(|| own::with_constraints(view, names))
}

/// As `pg_get_constraintdef` prints it.
pub(crate) fn definition(
    view: &StatementContext,
    table: &Table,
    column: &Column,
    pretty: bool,
) -> String {
    let name = view.quoted(&column.name);
    let inherited = if column.not_null.no_inherit { " NO INHERIT" } else { "" };
    let valid = if column.not_null.is_not_valid { " NOT VALID" } else { "" };

    match table.kind {
        TableKind::Composite => "NOT NULL".to_owned(),
        _ if view.version.is_18() => format!("NOT NULL {name}{inherited}{valid}"),
        _ if pretty => format!("CHECK ({name} IS NOT NULL){inherited}{valid}"),
        _ => format!("CHECK (({name} IS NOT NULL)){inherited}{valid}"),
    }
}
