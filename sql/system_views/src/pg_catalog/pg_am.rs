//! `pg_am`: the access methods of extensions.

use crate::cell::{id, letter, text};
use crate::source::{Items, ScanRequest, source};
use catalog::IndexMethod;
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_am", Items::Now(installed), |method: IndexMethod, view| {
        oid => id(method.oid()),
        amname => text(method.name()),
        amtype => letter('i'),
    }
}

fn installed(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<IndexMethod> {
    let all = IndexMethod::OF_EXTENSIONS.into_iter();
    all.filter(|(_, extension)| view.catalog.extension(view.shared.database, extension).is_some())
        .map(|(method, _)| method)
        .collect()
}
