//! `pg_extension`.

use crate::cell::{array_or_null, id, text};
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, Extension, Header, Oid, PG_CATALOG};
use sql::extensions::{PLPGSQL, PLPGSQL_OID};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::oid::{OID, TEXT};

source! {
    "pg_extension", Items::Now(extensions), |extension: Arc<Extension>, view| {
        oid => id(extension.oid),
        extname => text(&extension.name),
        extowner => id(extension.owner),
        extnamespace => id(extension.schema),
        extversion => text(&extension.release),
        extconfig => array_or_null(OID, dumped(view, extension).into_iter().map(id).collect()),
        extcondition => array_or_null(TEXT, vec![text(""); dumped(view, extension).len()]),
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

/// All tables and sequences of our extensions hold data of users, which `pg_dump` has to save.
fn dumped(view: &StatementContext, extension: &Extension) -> Vec<Oid> {
    let members = view.catalog.referencing(extension.oid);
    let is_member = |object: &&Descriptor| {
        let mut needs = object.header().dependencies.iter();
        matches!(object, Descriptor::Table(_) | Descriptor::Sequence(_))
            && needs.any(|needed| needed.kind == catalog::DependencyKind::Extension)
    };
    members.filter(is_member).map(Descriptor::oid).collect()
}
