//! `information_schema.views`.

use super::parts::relations;
use crate::cell::{opt_text, text, yes_no};
use crate::own::as_view;
use crate::source::{Items, ScanRequest, source};
use crate::view_text::view_definition;
use crate::writable::{INSERT, UPDATABLE, events, has_trigger};
use catalog::{CheckOption, View};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "views", Items::Now(views), |found: Arc<View>, view| {
        table_catalog => text(&view.shared.database_name),
        table_schema => text(schema_name(view, found.schema)),
        table_name => text(&found.name),
        view_definition => {
            let is_own = view.current().has(found.owner);
            opt_text(is_own.then(|| view_definition(view, found, false, 0)))
        },
        check_option => text(match found.check_option {
            None => "NONE",
            Some(CheckOption::Local) => "LOCAL",
            Some(CheckOption::Cascaded) => "CASCADED",
        }),
        is_updatable => yes_no(events(view, found.oid, false) & UPDATABLE == UPDATABLE),
        is_insertable_into => yes_no(events(view, found.oid, false) & INSERT != 0),
        is_trigger_updatable => yes_no(has_trigger(found, |trigger| trigger.on_update)),
        is_trigger_deletable => yes_no(has_trigger(found, |trigger| trigger.on_delete)),
        is_trigger_insertable_into => yes_no(has_trigger(found, |trigger| trigger.on_insert)),
    }
}

fn views(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<View>> {
    let relations = relations(view, wanted, "table_schema", "table_name");
    relations.iter().filter_map(as_view).cloned().collect()
}
