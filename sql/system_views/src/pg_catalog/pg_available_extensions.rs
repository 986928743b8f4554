//! `pg_available_extensions`.

use crate::cell::{opt_text, text};
use crate::source::{Items, source};
use sql::extensions::{Control, PLPGSQL, Package};
use sql::resolve::statement_context::StatementContext;

source! {
    "pg_available_extensions",
    Items::Now(|view, _| {
        Package::all(&view.catalog).filter_map(|own| Some((own.control(view.version).ok()?, own))).collect()
    }),
    |found: (Control, Package), view| {
        name => text(found.1.name()),
        default_version => opt_text(found.0.default_version.as_deref()),
        comment => opt_text(found.0.comment.as_deref()),
        installed_version => opt_text(installed_version(view, found.1.name())),
    }
}

/// The version of an extension in the session's database.
pub(super) fn installed_version<'v>(view: &'v StatementContext, name: &str) -> Option<&'v str> {
    let made = view.catalog.extension(view.shared.database, name).map(|own| own.release.as_str());
    made.or((name == PLPGSQL.name).then_some(PLPGSQL.release))
}
