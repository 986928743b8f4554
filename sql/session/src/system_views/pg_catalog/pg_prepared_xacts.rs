//! `pg_prepared_xacts`: the prepared transactions of all nodes.

use crate::resolve::statement_context::StatementContext;
use crate::system_views::cell::{id, opt_text, text};
use crate::system_views::own::role_name;
use crate::system_views::source::{Items, ScanRequest, source};
use crate::transaction::prepared::{self, Entry};
use base::BoxFuture;
use types::{Datum, SqlResult};

source! {
    "pg_prepared_xacts", Items::Later(all), |entry: Entry, view| {
        transaction => id(entry.number as u32),
        gid => text(&entry.identifier),
        prepared => Datum::Timestamptz(entry.prepared),
        owner => opt_text(role_name(view, entry.owner)),
        database => opt_text(view.catalog.database(entry.database).map(|database| &database.name)),
    }
}

fn all<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Entry>>> {
    Box::pin(prepared::all(&view.shared.engine))
}
