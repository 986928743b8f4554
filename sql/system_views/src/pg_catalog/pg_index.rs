//! `pg_index`.

use crate::cell::{id, int2, opt_text, yes};
use crate::describe::EXPRESSIONS_SEPARATOR;
use crate::own;
use crate::source::{Items, ScanRequest, source};
use base::codec::Direction;
use catalog::{ColumnId, Index, IndexColumn, Table};
use sql::common::values::vector;
use sql::resolve::operator_class::index_classes;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, oid};

/// An index by its place in its table.
pub(crate) struct IndexRow {
    pub(super) table: Arc<Table>,
    place: usize,
}

impl IndexRow {
    pub(super) fn index(&self) -> &Index {
        &self.table.indexes[self.place]
    }

    /// Key columns, then those of INCLUDE.
    fn columns(&self) -> impl Iterator<Item = ColumnId> {
        let index = self.index();
        index.columns.iter().map(|key| key.column).chain(index.include.iter().copied())
    }
}

source! {
    "pg_index", Items::Now(indexes), |found: IndexRow, view| {
        indexrelid => id(found.index().oid),
        indrelid => id(found.table.oid),
        indnatts => int2(found.columns().count() as i16),
        indnkeyatts => int2(found.index().columns.len() as i16),
        indisunique => yes(found.index().is_key()),
        indnullsnotdistinct => yes(found.index().nulls_not_distinct),
        indisprimary => yes(found.index().is_primary),
        indisexclusion => yes(found.index().is_exclusion()),
        indimmediate => yes(!found.index().is_deferrable),
        indisclustered => yes(found.index().is_clustered),
        indisreplident => yes(found.index().is_replica_identity),
        indisvalid => {
            let index = found.index();
            yes(index.is_readable() && !index.lacks_partitions && !index.is_marked_invalid)
        },
        indisready => yes(found.index().takes_entries() && !found.index().is_marked_unready),
        indislive => yes(true),
        indkey => {
            let number = |id| found.table.column(id).map_or(0, |column| column.attnum);
            vector(oid::INT2, found.columns().map(|id| Datum::Int2(number(id))).collect())
        },
        indcollation => {
            let columns = found.index().columns.iter();
            let collation = |key: &IndexColumn| found.table.column(key.column).map_or(0, |column| view.effective_collation(key.collation, column.ty.oid));
            vector(oid::OID, columns.map(|key| id(collation(key))).collect())
        },
        indclass => vector(oid::OID, index_classes(&found.table, found.index()).map(id).collect()),
        // Bit 0: descending; bit 1: NULLs first.
        indoption => {
            let flags = |key: &IndexColumn| {
                let usual = if key.direction == Direction::Desc { 3 } else { 0 };
                Datum::Int2(if key.has_nulls_apart { usual ^ 2 } else { usual })
            };
            vector(oid::INT2, found.index().columns.iter().map(flags).collect())
        },
        indexprs => opt_text(expressions(found)),
        indpred => opt_text(found.index().predicate.as_deref()),
    }
}

/// The expressions among the keys, as `pg_get_expr` reads them.
fn expressions(found: &IndexRow) -> Option<String> {
    let keys = found.index().columns.iter().filter_map(|key| found.table.column(key.column));
    let keys = keys.filter(|column| column.is_hidden).filter_map(|column| column.generated.clone());
    let keys: Vec<String> = keys.collect();
    (!keys.is_empty()).then(|| keys.join(&EXPRESSIONS_SEPARATOR.to_string()))
}

pub(super) fn indexes(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<IndexRow> {
    /// Where the views over `pg_index` have the names of indexes and tables.
    const NAMES: [&str; 4] = ["indexname", "indexrelname", "tablename", "relname"];

    let oids = wanted.oids_of_either("indexrelid", "indrelid").or_else(|| wanted.oids("relid"));
    let oids = oids.or_else(|| own::relations_in(view, wanted, &NAMES));
    own::tables(view, oids.as_deref()).into_iter().flat_map(of_table).collect()
}

fn of_table(table: Arc<Table>) -> impl Iterator<Item = IndexRow> {
    (0..table.indexes.len()).map(move |place| IndexRow { table: table.clone(), place })
}
