//! `pg_cursors`: the cursors of the session.

use crate::cell::{text, yes};
use crate::source::{Items, source};
use sql::state::listed_cursors::ListedCursor;
use std::sync::Arc;
use types::Datum;

source! {
    "pg_cursors", Items::Now(|view, _| view.shared.listed_cursors()), |cursor: Arc<ListedCursor>, view| {
        name => text(&cursor.name),
        statement => text(&cursor.statement),
        is_holdable => yes(cursor.is_holdable),
        is_binary => yes(cursor.is_binary),
        is_scrollable => yes(cursor.is_scrollable),
        creation_time => Datum::Timestamptz(cursor.created),
    }
}
