//! `information_schema.referential_constraints`: foreign keys.

use super::parts::{is_shown, with_wanted_constraints};
use crate::cell::text;
use crate::constraint_text::action_words;
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, ForeignKey, Table};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

/// A foreign key with its table and the one that it refers to.
pub(crate) struct Reference {
    table: Arc<Table>,
    parent: Arc<Table>,
    key: ForeignKey,
}

source! {
    "referential_constraints", Items::Now(references), |found: Reference, view| {
        constraint_catalog => text(&view.shared.database_name),
        constraint_schema => text(schema_name(view, found.table.schema)),
        constraint_name => text(&found.key.name),
        unique_constraint_catalog => text(&view.shared.database_name),
        unique_constraint_schema => text(schema_name(view, found.parent.schema)),
        unique_constraint_name => {
            let unique = found.parent.index_for(&found.key);
            text(unique.map_or("", |index| &index.name))
        },
        match_option => text(if found.key.match_full { "FULL" } else { "NONE" }),
        update_rule => text(action_words(found.key.on_update)),
        delete_rule => text(action_words(found.key.on_delete)),
    }
}

fn references(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Reference> {
    let tables = own::tables(view, with_wanted_constraints(view, wanted).as_deref());
    let shown = tables.iter().filter(|table| is_shown(view, &Descriptor::Table(Arc::clone(table))));
    shown.flat_map(|table| of_table(view, table)).collect()
}

fn of_table(view: &StatementContext, table: &Arc<Table>) -> impl Iterator<Item = Reference> {
    table.foreign_keys.iter().filter_map(|key| {
        let parent = view.catalog.table(key.references)?.clone();
        Some(Reference { table: table.clone(), parent, key: key.clone() })
    })
}
