//! `pg_collation`.

use crate::cell::{id, int4, letter, opt_text, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::Collation;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::collation::DEFAULT;

source! {
    "pg_collation", Items::Now(collations), |collation: Arc<Collation>, view| {
        oid => id(collation.oid),
        collname => text(&collation.name),
        collnamespace => id(collation.schema),
        collowner => id(collation.owner),
        collprovider => letter(if collation.oid == DEFAULT { 'd' } else if collation.locale.icu.is_some() { 'i' } else { 'c' }),
        collisdeterministic => yes(collation.locale.is_deterministic()),
        collencoding => int4(if collation.locale.icu.is_some() || collation.oid <= 951 { -1 } else { 6 }),
        collcollate => opt_text(collation.locale.collate.as_ref()),
        collctype => opt_text(collation.locale.ctype.as_ref()),
        colliculocale => opt_text(collation.locale.icu.as_ref()),
        collversion => opt_text(collation.locale.version()),
    }
}

fn collations(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<Collation>> {
    let written = view
        .catalog
        .all::<Collation>()
        .filter(|collation| own::schema(view, collation.schema).is_some());
    Collation::built_in().iter().chain(written).cloned().collect()
}
