//! `pg_attrdef`: defaults and the expressions of generated columns.

use crate::cell::{id, int2, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, Oid, Table, View};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::default_node_tag;
use types::SqlType;

/// Stands between the kind of an expression's root and its text.
const SOURCE_FIELD: &str = " :source ";

/// The default of a column, or what it is computed from.
pub(crate) struct Default {
    oid: Oid,
    relation: Oid,
    /// Number of the column.
    number: i16,
    ty: SqlType,
    expression: String,
}

source! {
    "pg_attrdef", Items::Now(defaults), |default: Default, view| {
        oid => id(default.oid),
        adrelid => id(default.relation),
        adnum => int2(default.number),
        adbin => text(node_tree(view, default)),
    }
}

/// It begins like PostgreSQL's tree. A default that cannot be bound any more is no constant.
fn node_tree(view: &StatementContext, default: &Default) -> String {
    let table = view.catalog.table(default.relation).map(|table| &**table);
    let tag = default_node_tag(view, &default.expression, table, default.ty);
    format!("{{{}{SOURCE_FIELD}{}}}", tag.unwrap_or("FUNCEXPR"), default.expression)
}

/// The stored expression in a value of `adbin`. Other columns of the type `pg_node_tree` have it alone.
pub(crate) fn source_of(tree: &str) -> &str {
    let node = tree.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    node.and_then(|node| node.split_once(SOURCE_FIELD)).map_or(tree, |(_, source)| source)
}

fn defaults(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Default> {
    let oids = wanted.oids_of_either("adrelid", "oid");
    let mut out = Vec::new();
    for object in own::objects(view, oids.as_deref()) {
        match &object {
            Descriptor::Table(table) => out.extend(of_table(table)),
            Descriptor::View(found) => out.extend(of_view(found)),
            _ => {}
        }
    }
    out
}

fn of_table(table: &Table) -> impl Iterator<Item = Default> {
    table.columns.iter().filter(|column| column.is_visible()).filter_map(|column| {
        Some(Default {
            oid: column.default_oid,
            relation: table.oid,
            number: column.attnum,
            ty: column.ty,
            expression: column.default.as_ref().or(column.generated.as_ref())?.clone(),
        })
    })
}

/// ALTER VIEW … SET DEFAULT: what INSERT through the view puts into a column.
fn of_view(view: &View) -> impl Iterator<Item = Default> {
    (1i16..).zip(&view.columns).filter_map(|(number, column)| {
        Some(Default {
            oid: column.default_oid,
            relation: view.oid,
            number,
            ty: column.ty,
            expression: column.default.clone()?,
        })
    })
}
