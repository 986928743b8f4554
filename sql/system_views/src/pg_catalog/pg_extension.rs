//! `pg_extension`.

use crate::cell::{array_or_null, id, text, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::{Descriptor, Extension, Header, Oid, PG_CATALOG};
use sql::extensions::{PG_CRON, PLPGSQL, PLPGSQL_OID, is_relocatable};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::oid::{OID, TEXT};

source! {
    "pg_extension", Items::Now(extensions), |extension: Arc<Extension>, view| {
        oid => id(extension.oid),
        extname => text(&extension.name),
        extowner => id(extension.owner),
        extnamespace => id(extension.schema),
        extrelocatable => yes(is_relocatable(extension)),
        extversion => text(&extension.release),
        extconfig => array_or_null(OID, dumped(view, extension).map(|own| id(own.0)).collect()),
        extcondition => array_or_null(TEXT, dumped(view, extension).map(|own| text(own.1)).collect()),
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

/// The relations with data of users, which `pg_dump` has to save, and their conditions.
fn dumped<'a>(
    view: &'a StatementContext,
    extension: &'a Extension,
) -> impl Iterator<Item = (Oid, &'a str)> {
    // Its script is older than `pg_extension_config_dump`.
    let of_cron =
        (extension.name == PG_CRON).then(|| view.catalog.extension_members(extension.oid));
    let of_cron = of_cron
        .into_iter()
        .flatten()
        .filter(|own| matches!(own, Descriptor::Table(_) | Descriptor::Sequence(_)));

    let noted =
        extension.dumped.iter().map(|(relation, condition)| (*relation, condition.as_str()));
    of_cron.map(|own| (own.oid(), "")).chain(noted)
}
