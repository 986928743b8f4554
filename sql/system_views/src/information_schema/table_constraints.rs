//! `information_schema.table_constraints`.

use super::parts::key_indexes;
use crate::cell::{text, yes_no};
use crate::not_null;
use crate::source::{Items, ScanRequest, source};
use catalog::{Column, Table};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::Datum;

/// A constraint of a table.
pub(crate) struct Constraint {
    table: Arc<Table>,
    name: String,
    kind: &'static str,
    is_deferrable: bool,
    initially_deferred: bool,
    is_enforced: bool,
    /// For UNIQUE.
    nulls_distinct: Option<bool>,
}

source! {
    "table_constraints", Items::Now(constraints), |found: Constraint, view| {
        constraint_catalog => text(&view.shared.database_name),
        constraint_schema => text(schema_name(view, found.table.schema)),
        constraint_name => text(&found.name),
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, found.table.schema)),
        table_name => text(&found.table.name),
        constraint_type => text(found.kind),
        is_deferrable => yes_no(found.is_deferrable),
        initially_deferred => yes_no(found.initially_deferred),
        enforced => yes_no(found.is_enforced),
        nulls_distinct => found.nulls_distinct.map_or(Datum::Null, yes_no),
    }
}

fn constraints(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Constraint> {
    super::parts::tables(view, wanted).iter().flat_map(|table| of_table(view, table)).collect()
}

fn of_table(view: &StatementContext, table: &Arc<Table>) -> Vec<Constraint> {
    let plain = |name: &str, kind: &'static str| Constraint {
        table: table.clone(),
        name: name.to_owned(),
        kind,
        is_deferrable: false,
        initially_deferred: false,
        is_enforced: true,
        nulls_distinct: None,
    };

    let mut out = Vec::new();
    for index in key_indexes(table) {
        // A primary key has no NULL that it could treat in one way or the other.
        let nulls_distinct = (!index.is_primary).then_some(!index.nulls_not_distinct);
        let kind = if index.is_primary { "PRIMARY KEY" } else { "UNIQUE" };
        out.push(Constraint {
            nulls_distinct,
            is_deferrable: index.is_deferrable,
            initially_deferred: index.initially_deferred,
            ..plain(&index.name, kind)
        });
    }

    out.extend(table.foreign_keys.iter().map(|key| Constraint {
        is_deferrable: key.is_deferrable,
        initially_deferred: key.initially_deferred,
        is_enforced: !key.is_not_enforced,
        ..plain(&key.name, "FOREIGN KEY")
    }));
    out.extend(table.checks.iter().map(|check| Constraint {
        is_enforced: !check.is_not_enforced,
        ..plain(&check.name, "CHECK")
    }));

    // The information schema lists NOT NULL as a check.
    out.extend(not_null::listed(view, table).iter().map(|own| plain(&own.name, "CHECK")));
    let required =
        table.visible_columns().filter(|column| column.is_not_null && !view.version.is_18());
    out.extend(required.map(|column| plain(&not_null_name(table, column), "CHECK")));
    out
}

/// The name that NOT NULL has as a constraint.
pub(super) fn not_null_name(table: &Table, column: &Column) -> String {
    format!("{}_{}_{}_not_null", table.schema, table.oid, column.attnum)
}
