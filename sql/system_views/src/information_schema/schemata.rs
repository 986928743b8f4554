//! `information_schema.schemata`.

use super::parts::owns;
use crate::cell::{opt_text, text};
use crate::own::role_name;
use crate::pg_catalog::schemas;
use crate::source::{Items, ScanRequest, source};
use catalog::Schema;
use catalog::acl::right;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "schemata", Items::Now(shown_schemas), |schema: Arc<Schema>, view| {
        catalog_name => text(&view.shared.database_name),
        schema_name => text(&schema.name),
        schema_owner => opt_text(role_name(view, schema.owner)),
    }
}

fn shown_schemas(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Schema>> {
    let is_shown = |schema: &Arc<Schema>| {
        owns(view, &schema.header) || view.need_of(schema.oid, right::CREATE | right::USAGE).is_ok()
    };
    schemas(view, wanted).into_iter().filter(is_shown).collect()
}
