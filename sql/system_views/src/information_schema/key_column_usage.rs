//! `information_schema.key_column_usage`: the columns of primary, unique and foreign keys.

use super::parts::{Key, keys};
use crate::cell::{int4, text};
use crate::source::{Items, ScanRequest, source};
use catalog::{ColumnId, Table};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::Datum;

/// A column of a key.
pub(crate) struct Usage {
    table: Arc<Table>,
    key: Arc<Key>,
    /// Its place among the columns of the key, from 0.
    place: usize,
}

impl Usage {
    fn column(&self) -> Option<&catalog::Column> {
        self.table.column(self.key.columns[self.place])
    }

    /// For a foreign key: the place of the referenced column in the unique key that it is a part of.
    fn place_in_parent(&self, view: &StatementContext) -> Option<usize> {
        let key = self.key.foreign.as_ref()?;
        let referenced: ColumnId = key.referenced_columns[self.place];
        let unique = view.catalog.table(key.references)?.index_for(key)?;
        unique.columns.iter().position(|column| column.column == referenced)
    }
}

source! {
    "key_column_usage", Items::Now(usages), |usage: Usage, view| {
        constraint_catalog => text(&view.shared.database_name),
        constraint_schema => text(schema_name(view, usage.table.schema)),
        constraint_name => text(&usage.key.name),
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, usage.table.schema)),
        table_name => text(&usage.table.name),
        column_name => text(usage.column().map_or("", |column| &column.name)),
        ordinal_position => int4(usage.place + 1),
        position_in_unique_constraint => {
            usage.place_in_parent(view).map_or(Datum::Null, |place| int4(place + 1))
        },
    }
}

fn usages(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Usage> {
    let mut out = Vec::new();
    for table in super::parts::tables(view, wanted) {
        for key in keys(&table) {
            let key = Arc::new(key);
            let usage = |place| Usage { table: table.clone(), key: key.clone(), place };
            out.extend((0..key.columns.len()).map(usage));
        }
    }
    out
}
