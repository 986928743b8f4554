//! `pg_publication`: the publications of the database.

use crate::cell::{id, letter, text, yes};
use crate::source::{Items, source};
use catalog::Publication;
use replication::publication::of_database;
use std::sync::Arc;

source! {
    "pg_publication",
    Items::Now(|view, _| of_database(&view.catalog, view.shared.database).cloned().collect()),
    |publication: Arc<Publication>, view| {
        oid => id(publication.oid),
        pubname => text(&publication.name),
        pubowner => id(publication.owner),
        puballtables => yes(publication.has_all_tables),
        pubinsert => yes(publication.actions.insert),
        pubupdate => yes(publication.actions.update),
        pubdelete => yes(publication.actions.delete),
        pubtruncate => yes(publication.actions.truncate),
        pubviaroot => yes(publication.is_via_root),
        pubgencols => letter(if publication.has_generated_columns { 's' } else { 'n' }),
    }
}
