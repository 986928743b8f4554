//! `pg_namespace`: schemas.

use crate::cell::{id, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::Schema;
use sql::access::acl_value;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_namespace", Items::Now(schemas), |schema: Arc<Schema>, view| {
        oid => id(schema.oid),
        nspname => text(&schema.name),
        nspowner => id(schema.owner),
        nspacl => acl_value(view, schema.acl.as_ref()),
    }
}

pub(crate) fn schemas(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Schema>> {
    match wanted.oids("oid") {
        Some(oids) => oids.iter().filter_map(|oid| own::schema(view, *oid).cloned()).collect(),
        None => own::schemas(view).cloned().collect(),
    }
}
