//! `pg_stats`: what ANALYZE has found out about the values of columns.

use crate::cell::{array_or_null, int4, opt_text, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::acl::right;
use catalog::{Column, ColumnStatistics, Descriptor, Statistics, Table};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, Direction, SqlType, oid};

/// A column that was looked at.
pub(crate) struct StatsRow {
    table: Arc<Table>,
    statistics: Arc<Statistics>,
    at: usize,
}

impl StatsRow {
    fn known(&self) -> &ColumnStatistics {
        &self.statistics.columns[self.at]
    }

    fn column(&self) -> Option<&Column> {
        self.table.column(self.known().column)
    }

    fn ty(&self) -> SqlType {
        self.column().map_or(SqlType::TEXT, |column| column.ty)
    }

    /// What `pg_restore_attribute_stats` was given, or else what ANALYZE has found. Values of the column stay texts.
    fn restored_or(&self, name: &str, ty: types::Oid, analysed: Datum) -> Datum {
        let text = self.statistics.restored(None, Some(self.known().column), name);
        text.and_then(|text| {
            types::text::parse(SqlType::new(ty), text, &types::Settings::default()).ok()
        })
        .unwrap_or(analysed)
    }

    /// True when the column is visible and one of these.
    fn is_among(&self, columns: &[u32]) -> bool {
        self.column().is_some_and(|column| column.is_visible() && columns.contains(&column.id))
    }
}

source! {
    "pg_stats", Items::Now(columns), |found: StatsRow, view| {
        schemaname => opt_text(view.catalog.schema(found.table.schema).map(|schema| &schema.name)),
        tablename => text(&found.table.name),
        attname => opt_text(found.column().map(|column| &column.name)),
        inherited => yes(found.table.is_partitioned()),
        null_frac => found.restored_or("null_frac", oid::FLOAT4, Datum::Float4(found.known().share_of_nulls() as f32)),
        avg_width => found.restored_or("avg_width", oid::INT4, int4(width(found.ty()))),
        n_distinct => found.restored_or("n_distinct", oid::FLOAT4, distinct(found.known(), found.statistics.rows)),
        most_common_vals => found.restored_or("most_common_vals", oid::TEXT_ARRAY, common_values(found.known(), found.ty())),
        most_common_freqs => found.restored_or("most_common_freqs", oid::FLOAT4_ARRAY, common_shares(found.known())),
        histogram_bounds => found.restored_or("histogram_bounds", oid::TEXT_ARRAY, bounds(found.known(), found.ty())),
        correlation => found.restored_or("correlation", oid::FLOAT4, Datum::Null),
        most_common_elems => found.restored_or("most_common_elems", oid::TEXT_ARRAY, Datum::Null),
        most_common_elem_freqs => found.restored_or("most_common_elem_freqs", oid::FLOAT4_ARRAY, Datum::Null),
        elem_count_histogram => found.restored_or("elem_count_histogram", oid::FLOAT4_ARRAY, Datum::Null),
        range_length_histogram => found.restored_or("range_length_histogram", oid::TEXT_ARRAY, Datum::Null),
        range_empty_frac => found.restored_or("range_empty_frac", oid::FLOAT4, Datum::Null),
        range_bounds_histogram => found.restored_or("range_bounds_histogram", oid::TEXT_ARRAY, Datum::Null),
    }
}

fn columns(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<StatsRow> {
    let names = wanted.names("tablename");
    let is_named = |table: &&Arc<Table>| {
        names.as_ref().is_none_or(|names| names.contains(&table.name.as_str()))
    };
    let tables = own::tables(view, None);
    tables.iter().filter(is_named).flat_map(|table| of_table(view, table)).collect()
}

fn of_table(view: &StatementContext, table: &Arc<Table>) -> Vec<StatsRow> {
    let Some(statistics) = view.statistics_of(table.oid) else { return Vec::new() };
    let found = |at| StatsRow { table: table.clone(), statistics: statistics.clone(), at };

    // Statistics show values of the column, so the role needs the right to read it.
    let readable = readable_columns(view, table);
    (0..statistics.columns.len()).map(found).filter(|found| found.is_among(&readable)).collect()
}

/// The values of a table are for roles that may read all its rows.
pub(crate) fn may_read(view: &StatementContext, table: &Arc<Table>) -> bool {
    let object = Descriptor::Table(table.clone());
    let acting = view.current();
    view.held(acting, &object, right::SELECT) != 0 && !view.is_filtered(table, acting)
}

/// The columns that the role may read, in tables of which it sees all rows.
fn readable_columns(view: &StatementContext, table: &Arc<Table>) -> Vec<u32> {
    let all = may_read(view, table);
    let (object, acting) = (Descriptor::Table(table.clone()), view.current());

    // With row-level security, statistics could tell of rows that the role does not see.
    if !all && view.is_filtered(table, acting) {
        return Vec::new();
    }

    // A role without the privilege for the table may have it for single columns.
    let may = |at: usize| view.has_for_column(acting, &object, at, right::SELECT);
    let columns = table.columns.iter().enumerate();
    columns.filter(|(at, _)| all || may(*at)).map(|(_, column)| column.id).collect()
}

pub(super) fn width(ty: SqlType) -> i16 {
    types::type_by_oid(ty.oid).map_or(8, |info| if info.len > 0 { info.len } else { 8 })
}

/// The number of different values, or its share of the rows below 0 where it is likely to grow with them.
pub(super) fn distinct(known: &ColumnStatistics, rows: u64) -> Datum {
    let (distinct, rows) = (known.distinct as f64, rows.max(1) as f64);
    Datum::Float4(if distinct > rows * 0.1 { -distinct / rows } else { distinct } as f32)
}

fn values<'k>(keys: impl Iterator<Item = &'k Vec<u8>>, ty: SqlType) -> Datum {
    array_or_null(ty.oid, keys.filter_map(|key| value_of(key, ty)).collect())
}

/// Statistics keep a value as its key.
pub(super) fn value_of(key: &[u8], ty: SqlType) -> Option<Datum> {
    types::key::read(ty, Direction::Asc, &mut base::codec::KeyReader::new(key)).ok()
}

pub(super) fn common_values(known: &ColumnStatistics, ty: SqlType) -> Datum {
    values(known.common.iter().map(|common| &common.key), ty)
}

pub(super) fn common_shares(known: &ColumnStatistics) -> Datum {
    let share = |common| Datum::Float4(known.share_of_common(common) as f32);
    array_or_null(oid::FLOAT4, known.common.iter().map(share).collect())
}

pub(super) fn bounds(known: &ColumnStatistics, ty: SqlType) -> Datum {
    values(known.bounds.iter(), ty)
}
