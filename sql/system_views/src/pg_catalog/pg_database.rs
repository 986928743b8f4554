//! `pg_database`.

use crate::cell::{id, int4, letter, opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::Database;
use sql::access::acl_value;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

/// The number of UTF-8 among PostgreSQL's encodings.
const UTF8: i32 = 6;

source! {
    "pg_database", Items::Now(databases), |database: Arc<Database>, view| {
        oid => id(database.oid),
        datname => text(&database.name),
        datdba => id(database.owner),
        encoding => int4(UTF8),
        datlocprovider => letter(database.locale.provider(view.version)),
        datistemplate => yes(database.is_template),
        datallowconn => yes(!database.is_closed),
        dathasloginevt => yes(view
            .catalog
            .event_triggers(database.oid)
            .any(|trigger| trigger.event == catalog::DdlEvent::Login)),
        datconnlimit => int4(database.connection_limit.unwrap_or(-1)),
        dattablespace => id(view.catalog.tablespace_of_database(database.oid)),
        datcollate => text(database.locale.collate.as_deref().unwrap_or("C")),
        datctype => text(database.locale.ctype.as_deref().unwrap_or("C")),
        daticulocale => opt_text(database.locale.icu.as_ref()),
        datlocale => opt_text(database.locale.name()),
        datcollversion => opt_text(database.locale.version()),
        datacl => acl_value(view, database.acl.as_ref()),
    }
}

pub(crate) fn databases(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<Arc<Database>> {
    view.catalog.databases().cloned().collect()
}
