//! `pg_extension`.

use crate::cell::{id, text};
use crate::source::{Items, ScanRequest, source};
use catalog::{Extension, Header, Oid, PG_CATALOG};
use sql::extensions::{PLPGSQL, PLPGSQL_OID};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_extension", Items::Now(extensions), |extension: Arc<Extension>, view| {
        oid => id(extension.oid),
        extname => text(&extension.name),
        extowner => id(extension.owner),
        extnamespace => id(extension.schema),
        extversion => text(&extension.release),
    }
}

/// The extensions of the session's database; `plpgsql` is in each.
pub(super) fn extensions(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<Extension>> {
    let made = view.catalog.all::<Extension>();
    let made = made.filter(|extension| extension.database == view.shared.database);
    std::iter::once(Arc::new(plpgsql(view.shared.database))).chain(made.cloned()).collect()
}

/// The catalog does not keep this extension.
fn plpgsql(database: Oid) -> Extension {
    let header = Header::new(PLPGSQL_OID, PG_CATALOG, PLPGSQL.name);
    Extension { header, database, release: PLPGSQL.release.to_owned(), ..Extension::default() }
}
