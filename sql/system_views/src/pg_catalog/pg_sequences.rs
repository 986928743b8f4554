//! `pg_sequences`.

use crate::cell::{id, int8, opt_text, text, yes};
use crate::own::{self, role_name};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::Sequence;
use catalog::acl::right;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use sql::routine::functions::sequence::state;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// A sequence with the value that was drawn last, if one was.
pub(super) struct SequenceRow {
    sequence: Arc<Sequence>,
    last: Option<i64>,
}

source! {
    "pg_sequences", Items::Later(counted), |found: SequenceRow, view| {
        schemaname => text(schema_name(view, found.sequence.schema)),
        sequencename => text(&found.sequence.name),
        sequenceowner => opt_text(role_name(view, found.sequence.owner)),
        data_type => id(found.sequence.ty.oid),
        start_value => int8(found.sequence.start),
        min_value => int8(found.sequence.min),
        max_value => int8(found.sequence.max),
        increment_by => int8(found.sequence.increment),
        cycle => yes(found.sequence.cycle),
        cache_size => int8(found.sequence.cache),
        last_value => found.last.map_or(Datum::Null, Datum::Int8),
    }
}

fn counted<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<SequenceRow>>> {
    let objects = own::objects(view, own::relations_in(view, wanted, &["sequencename"]).as_deref());
    let reads_last = wanted.reads("last_value");

    Box::pin(async move {
        let mut out = Vec::new();
        for sequence in objects.into_iter().filter_map(own::as_sequence) {
            let is_read =
                reads_last && view.need_of(sequence.oid, right::USAGE | right::SELECT).is_ok();

            // Each counter is a request to its range.
            let counter = if is_read { state(view, &sequence).await? } else { Vec::new() };
            let last = match counter.concat().as_slice() {
                // There is no last value before the first `nextval`.
                [Datum::Int8(last), _, Datum::Bool(true)] => Some(*last),
                _ => None,
            };
            out.push(SequenceRow { sequence, last });
        }
        Ok(out)
    })
}
