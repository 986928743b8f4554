//! `information_schema.sequences`.

use super::parts::relations;
use crate::cell::{int4, text, yes_no};
use crate::own::as_sequence;
use crate::source::{Items, ScanRequest, source};
use catalog::Sequence;
use sql::deparse::sql_names::schema_name;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;

source! {
    "sequences", Items::Now(sequences), |sequence: Arc<Sequence>, view| {
        sequence_catalog => text(&view.shared.database_name),
        sequence_schema => text(schema_name(view, sequence.schema)),
        sequence_name => text(&sequence.name),
        data_type => text(types::format_type(sequence.ty.oid, -1)),
        numeric_precision => int4(match sequence.ty.oid {
            types::oid::INT2 => 16,
            types::oid::INT4 => 32,
            _ => 64,
        }),
        numeric_precision_radix => int4(2),
        numeric_scale => int4(0),
        start_value => text(sequence.start.to_string()),
        minimum_value => text(sequence.min.to_string()),
        maximum_value => text(sequence.max.to_string()),
        increment => text(sequence.increment.to_string()),
        cycle_option => yes_no(sequence.cycle),
    }
}

/// All but those of identity columns, which are parts of their tables.
fn sequences(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Sequence>> {
    let is_identity = |s: &Sequence| s.owned_by.is_some_and(|owner| owner.is_identity);
    let found = relations(view, wanted, "sequence_schema", "sequence_name");
    found.into_iter().filter_map(as_sequence).filter(|sequence| !is_identity(sequence)).collect()
}
