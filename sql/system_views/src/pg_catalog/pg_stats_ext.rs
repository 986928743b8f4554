//! `pg_stats_ext`: statistics objects, and what ANALYZE has found out for them.

use super::pg_statistic_ext_data::{StatisticsDataRow, found};
use super::pg_stats::may_read;
use crate::cell::{array, array_or_null, opt_text, text, texts, yes};
use crate::source::{Items, ScanRequest, source};
use crate::statistics_text::statistics_expressions;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Array, ArrayDimension, Datum, oid};

source! {
    "pg_stats_ext", Items::Now(readable), |found: StatisticsDataRow, view| {
        schemaname => opt_text(view.catalog.schema(found.table.schema).map(|schema| &schema.name)),
        tablename => text(&found.table.name),
        statistics_schemaname =>
            opt_text(view.catalog.schema(found.object.schema).map(|schema| &schema.name)),
        statistics_name => text(&found.object.name),
        statistics_owner => found.owner_name(view),
        attnames => {
            let columns = found.known.columns.iter().filter_map(|id| found.table.column(*id));
            array_or_null(oid::NAME, columns.map(|column| text(&column.name)).collect())
        },
        exprs => texts(&statistics_expressions(view, &found.table, &found.object)),
        kinds => array(oid::CHAR, found.object.kinds.bytes().map(Datum::Char).collect()),
        inherited => yes(found.table.is_partitioned()),
        n_distinct => found.distinct(),
        dependencies => found.dependencies(),
        most_common_vals => table_of(found, oid::TEXT, |value| value.map_or(Datum::Null, text), view),
        most_common_val_nulls => table_of(found, oid::BOOL, |value| yes(value.is_none()), view),
        most_common_freqs => shares(found, |(share, _)| share),
        most_common_base_freqs => shares(found, |(_, expected)| expected),
    }
}

/// The owner of a table may see its values.
pub(super) fn readable(
    view: &StatementContext,
    wanted: &ScanRequest<'_>,
) -> Vec<StatisticsDataRow> {
    let mut all = found(view, wanted);
    all.retain(|found| view.current().has(found.table.owner) && may_read(view, &found.table));
    all
}

fn shares(found: &StatisticsDataRow, of: fn((f64, f64)) -> f64) -> Datum {
    let shares = found.known.common.iter().map(|common| Datum::Float8(of(found.shares(common))));
    array_or_null(oid::FLOAT8, shares.collect())
}

/// A row for each frequent combination, a column for each part.
fn table_of(
    found: &StatisticsDataRow,
    element: types::Oid,
    of: fn(Option<String>) -> Datum,
    view: &StatementContext,
) -> Datum {
    let common = &found.known.common;
    let Some(first) = common.first() else { return Datum::Null };
    let lengths = [common.len(), first.keys.len()];
    let dimension = |length| ArrayDimension { length: length as i32, lower_bound: 1 };
    let values = common.iter().flat_map(|common| found.values(view, common)).map(of).collect();
    Datum::Array(Arc::new(Array {
        element_oid: element,
        dimensions: lengths.map(dimension).to_vec(),
        values,
    }))
}
