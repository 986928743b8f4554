//! `pg_statio_all_sequences` and `pg_statio_user_sequences`. A sequence has no blocks.

use super::pg_sequence::sequences;
use crate::cell::{id, text};
use crate::source::{Cell, Items, Relation};
use catalog::Sequence;
use sql::deparse::sql_names::schema_name;
use std::sync::Arc;

pub(crate) static ALL: Relation<Arc<Sequence>> =
    Relation::new("pg_statio_all_sequences", Items::Now(sequences), CELLS);

pub(crate) static OF_USERS: Relation<Arc<Sequence>> =
    Relation::new("pg_statio_user_sequences", Items::Now(sequences), CELLS);

const CELLS: &[(&str, Cell<Arc<Sequence>>)] = &[
    ("relid", |sequence, _| id(sequence.oid)),
    ("schemaname", |sequence, view| text(schema_name(view, sequence.schema))),
    ("relname", |sequence, _| text(&sequence.name)),
];
