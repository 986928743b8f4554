//! `pg_attrdef`: defaults and the expressions of generated columns.

use crate::cell::{id, int2, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, Oid, Table, View};
use sql::resolve::statement_context::StatementContext;

/// The default of a column, or what it is computed from.
pub(crate) struct Default {
    oid: Oid,
    relation: Oid,
    /// Number of the column.
    number: i16,
    expression: String,
}

source! {
    "pg_attrdef", Items::Now(defaults), |default: Default, view| {
        oid => id(default.oid),
        adrelid => id(default.relation),
        adnum => int2(default.number),
        adbin => text(&default.expression),
    }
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
            expression: column.default.clone()?,
        })
    })
}
