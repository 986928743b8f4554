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
        collprovider => letter(if collation.oid == DEFAULT { 'd' } else { collation.locale.provider(view.version) }),
        collisdeterministic => yes(collation.locale.is_deterministic()),
        collencoding => int4(if fits_any_encoding(collation) { -1 } else { 6 }),
        collcollate => opt_text(collation.locale.collate.as_ref().filter(|_| collation.locale.provider(view.version) == 'c')),
        collctype => opt_text(collation.locale.ctype.as_ref().filter(|_| collation.locale.provider(view.version) == 'c')),
        colliculocale => opt_text(collation.locale.icu.as_ref()),
        colllocale => opt_text(collation.locale.name()),
        collversion => opt_text(collation.locale.version()),
    }
}

fn fits_any_encoding(collation: &Collation) -> bool {
    collation.locale.icu.is_some()
        || collation.locale.builtin.as_deref() == Some("C")
        || matches!(collation.oid, DEFAULT | 950 | 951)
}

fn collations(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Arc<Collation>> {
    let written = view
        .catalog
        .all::<Collation>()
        .filter(|collation| own::schema(view, collation.schema).is_some());
    Collation::built_in().iter().chain(written).cloned().collect()
}
