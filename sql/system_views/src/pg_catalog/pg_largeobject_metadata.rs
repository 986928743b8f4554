//! `pg_largeobject_metadata`: large objects with their owners, as the newest commit has left them.

use crate::cell::id;
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::Oid;
use catalog::large_objects::{self, LargeObject};
use sql::access::acl_value;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;

use types::SqlResult;

source! {
    "pg_largeobject_metadata", Items::Later(objects), |found: (Oid, LargeObject), view| {
        oid => id(found.0),
        lomowner => id(found.1.owner),
        lomacl => acl_value(view, found.1.acl.as_ref()),
    }
}

fn objects<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(Oid, LargeObject)>>> {
    Box::pin(async move {
        let mut txn = view.shared.reader_apart();
        let found = large_objects::all(&mut txn, view.shared.database).await;
        found.map_err(|error| errors::from_catalog(error, &view.catalog))
    })
}
