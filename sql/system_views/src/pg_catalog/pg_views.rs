//! `pg_views`.

use crate::cell::{opt_text, text};
use crate::own::{self, role_name};
use crate::source::{Items, ScanRequest, source};
use crate::view_text::view_definition;
use catalog::View;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_views", Items::Now(views), |found: Arc<View>, view| {
        schemaname => text(schema_name(view, found.schema)),
        viewname => text(&found.name),
        viewowner => opt_text(role_name(view, found.owner)),
        definition => text(view_definition(view, found, false, 0)),
    }
}

fn views(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<View>> {
    own::views(view, own::relations_in(view, wanted, &["viewname"]).as_deref())
}
