//! `information_schema.constraint_column_usage`: the columns that constraints rest on. For a foreign
//! key those are the referenced ones.

use super::parts::{keys, owns, with_wanted_constraints};
use crate::cell::text;
use crate::source::{Items, ScanRequest, source};
use crate::{not_null, own};
use catalog::{ColumnId, Oid, Table};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::columns_in;
use std::sync::Arc;

/// A column that a constraint rests on.
pub(crate) struct Usage {
    pub(super) table: Arc<Table>,
    column: ColumnId,
    /// The constraint's schema and name.
    pub(super) schema: Oid,
    pub(super) name: Arc<str>,
}

source! {
    "constraint_column_usage", Items::Now(usages), |usage: Usage, view| {
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, usage.table.schema)),
        table_name => text(&usage.table.name),
        column_name => text(usage.table.column(usage.column).map_or("", |column| &column.name)),
        constraint_catalog => text(&view.shared.database_name),
        constraint_schema => text(schema_name(view, usage.schema)),
        constraint_name => text(&usage.name),
    }
}

pub(super) fn usages(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Usage> {
    let used =
        || Some(own::with_referring(view, &own::relations_in(view, wanted, &["table_name"])?));
    let oids = with_wanted_constraints(view, wanted).or_else(used);

    let mut out = Vec::new();
    for table in own::tables(view, oids.as_deref()) {
        let schema = table.schema;
        let mut add = |name: &str, of: &Arc<Table>, columns: Vec<ColumnId>| {
            let name: Arc<str> = name.into();
            let usage = |column| Usage { table: of.clone(), column, schema, name: name.clone() };
            out.extend(columns.into_iter().map(usage));
        };
        for key in keys(&table) {
            match &key.foreign {
                None => add(&key.name, &table, key.columns),
                // A foreign key uses the columns that it points to, not its own.
                Some(foreign) => {
                    if let Some(parent) = view.catalog.table(foreign.references) {
                        add(&key.name, parent, foreign.referenced_columns.clone());
                    }
                }
            }
        }

        for own in not_null::listed(view, &table) {
            add(&own.name, &table, vec![own.column.id]);
        }
        for check in &table.checks {
            add(&check.name, &table, columns_in(&check.expr, &table));
        }
    }

    // Only the owner of a table sees this of it.
    out.retain(|usage| owns(view, &usage.table.header));
    out
}
