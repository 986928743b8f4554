//! `information_schema.tables`.

use super::parts::relations;
use crate::cell::{opt_text, text, yes_no};
use crate::shape::is_view;
use crate::source::{Items, ScanRequest, source};
use crate::writable::{INSERT, events};
use catalog::{Descriptor, TableKind, Type};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;

source! {
    "tables", Items::Now(tables), |object: Descriptor, view| {
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, object.header().schema)),
        table_name => text(object.name()),
        table_type => text(match object {
            Descriptor::Table(table) if table.kind == TableKind::Temporary => "LOCAL TEMPORARY",
            Descriptor::Table(table) if table.is_foreign() => "FOREIGN",
            Descriptor::Table(table) if !is_view(table) => "BASE TABLE",
            _ => "VIEW",
        }),
        is_insertable_into => yes_no(match object {
            Descriptor::View(found) => events(view, found.oid, false) & INSERT != 0,
            Descriptor::Table(table) => !is_view(table) && !table.is_foreign(),
            _ => false,
        }),
        user_defined_type_catalog => {
            opt_text(type_of(view, object).map(|_| &view.shared.database_name))
        },
        user_defined_type_schema => {
            opt_text(type_of(view, object).map(|found| schema_name(view, found.schema)))
        },
        user_defined_type_name => opt_text(type_of(view, object).map(|found| &found.name)),
        is_typed => yes_no(type_of(view, object).is_some()),
    }
}

/// The type of a typed table.
fn type_of<'a>(view: &'a StatementContext, object: &Descriptor) -> Option<&'a Type> {
    match object {
        Descriptor::Table(table) => view.catalog.get::<Type>(table.of_type).map(|ty| &**ty),
        _ => None,
    }
}

fn tables(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Descriptor> {
    let mut found = relations(view, wanted, "table_schema", "table_name");
    found.retain(|object| !matches!(object, Descriptor::Sequence(_)));
    found
}
