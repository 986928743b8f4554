//! `pg_publication_tables`: the tables whose changes publications have.

use crate::cell::{array, opt_text, text};
use crate::source::{Items, ScanRequest, source};
use replication::publication::{self, Membership};
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use types::oid;

source! {
    "pg_publication_tables", Items::Now(tables), |found: (String, Membership), view| {
        pubname => text(&found.0),
        schemaname => text(schema_name(view, found.1.sent_as.schema)),
        tablename => text(&found.1.sent_as.name),
        attnames => array(oid::NAME, match view.version.is_18() {
            true => found.1.columns().map(|column| text(&column.name)).collect(),
            false => names(&found.1).map(text).collect(),
        }),
        rowfilter => {
            let table = Some(&*found.1.sent_as);
            opt_text(found.1.filter().map(|filter| expression(view, filter, table, false)))
        },
    }
}

fn tables(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<(String, Membership)> {
    let all = publication::of_database(&view.catalog, view.shared.database);
    all.flat_map(|own| {
        publication::tables(&view.catalog, own).into_iter().map(|table| (own.name.clone(), table))
    })
    .collect()
}

/// Without a column list PostgreSQL 15 names generated columns too, which it does not send.
fn names(membership: &Membership) -> impl Iterator<Item = &String> {
    let listed = membership.entry.as_ref().map_or(&[][..], |entry| &entry.columns);
    let columns = membership.sent_as.visible_columns();
    columns
        .filter(move |column| listed.is_empty() || listed.contains(&column.id))
        .map(|column| &column.name)
}
