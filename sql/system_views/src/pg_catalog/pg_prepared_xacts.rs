//! `pg_prepared_xacts`: the prepared transactions of all nodes.

use crate::cell::{opt_text, text};
use crate::own::role_name;
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use sql::resolve::statement_context::StatementContext;
use sql::transaction::prepared::{self, Entry};
use types::{Datum, SqlResult};

source! {
    "pg_prepared_xacts", Items::Later(all), |entry: Entry, view| {
        transaction => view.shared.show_xid(entry.number as u32, view.shared.engine.timestamp_at(entry.prepared)),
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
    prepared::all(&view.shared.engine)
}
