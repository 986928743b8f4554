//! `pg_publication_namespace`: the schemas that publications name.

use crate::cell::id;
use crate::source::{Items, ScanRequest, source};
use catalog::PublishedSchema;
use replication::publication::{of_database, schema_entries};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_publication_namespace", Items::Now(entries), |entry: Arc<PublishedSchema>, view| {
        oid => id(entry.oid),
        pnpubid => id(entry.publication),
        pnnspid => id(entry.namespace),
    }
}

fn entries(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<PublishedSchema>> {
    let publications = of_database(&view.catalog, view.shared.database);
    publications.flat_map(|own| schema_entries(&view.catalog, own.oid)).cloned().collect()
}
