//! `pg_sequence`: how sequences count.

use crate::cell::{id, int8, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::Sequence;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "pg_sequence", Items::Now(sequences), |sequence: Arc<Sequence>, view| {
        seqrelid => id(sequence.oid),
        seqtypid => id(sequence.ty.oid),
        seqstart => int8(sequence.start),
        seqincrement => int8(sequence.increment),
        seqmax => int8(sequence.max),
        seqmin => int8(sequence.min),
        seqcache => int8(sequence.cache),
        seqcycle => yes(sequence.cycle),
    }
}

pub(crate) fn sequences(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Sequence>> {
    let oids = wanted.oids("seqrelid");
    own::objects(view, oids.as_deref()).into_iter().filter_map(own::as_sequence).collect()
}
