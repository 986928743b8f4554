//! Scans: their keys, columns and conditions, and what shards compute for them.

use super::{AggregateSlot, LimitExprs};
use crate::eval::Env;
use crate::expr::{ColId, Expr, ExprKind};
use crate::logical::RowLock;
use crate::partition::Limits;
use crate::pruning::KeyTest;
use base::codec::Direction;
use base::layout::PRIMARY_INDEX;
use schema::descriptor::{IndexColumn, Table};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// Rows of a table, found through an index and reduced as near to the data as possible.
#[derive(Clone, Debug)]
pub struct Scan {
    /// The table.
    pub table: Arc<Table>,
    /// Its name in the query.
    pub alias: String,
    /// The index in use: 1 is the primary.
    pub index: u16,
    /// The index holds all columns that are needed.
    pub covering: bool,
    /// Columns that are decoded: the slots that the scan's own expressions see. With `row_key` one
    /// more slot follows: the row's key.
    pub columns: Vec<ScanColumn>,
    /// The row's key is wanted.
    pub row_key: bool,
    /// Which keys.
    pub keys: KeySpec,
    /// The conditions that `keys` was made of, for EXPLAIN and for rechecks.
    pub condition: Vec<Expr>,
    /// Further conditions that shards can evaluate.
    pub filter: Option<Expr>,
    /// Further conditions that they cannot.
    pub local_filter: Option<Expr>,
    /// Slots that make up the output (unless aggregated).
    pub emit: Vec<usize>,
    /// Aggregation on the shards.
    pub partial: Option<PartialAggregate>,
    /// From the end backward.
    pub reverse: bool,
    /// An operator above relies on the order of keys.
    pub ordered: bool,
    /// The rows go into a join, which has no use for their order.
    pub joined: bool,
    /// No more rows than this are needed.
    pub limit: Option<LimitExprs>,
    /// Of each stretch of rows only the first in an order are needed; an operator above sorts them.
    pub top: Option<TopRows>,
    /// Lock what is found.
    pub lock: Option<RowLock>,
    /// For a scan of the whole table: indexes tell which rows are worth a look.
    pub search: Option<Box<IndexSearch>>,
    /// The operators above probably stop early. The first page has so many rows, and later ones grow.
    pub first_rows: Option<u64>,
    /// Each span is expected to have few rows, so many are read with one request.
    pub has_short_spans: bool,
    /// What the conditions say of single columns, as far as the order of the rows goes.
    pub facts: ColumnFacts,
    /// For a partition: one for each partitioned table above it.
    pub partition: Vec<PartitionTest>,
    /// Narrows `keys` by later columns. A reader may ignore it: the filters have its conditions too.
    pub skip: Option<Box<SkipScan>>,
    /// The places of the index's columns whose NULLs are wanted at the other end than where they are stored.
    pub moved_nulls: Vec<usize>,
    /// The place of a column whose order is wanted, although its keys [wrap around](types::key::is_wrapped).
    pub wrapped: Option<usize>,
}

/// Keys of later columns of an index, which are looked up for each distinct value of the earlier ones.
#[derive(Clone, Debug)]
pub struct SkipScan {
    /// How many columns come before these.
    pub columns: usize,
    pub keys: KeySpec,
    /// With more distinct values than this the statistics were wrong, and the rest is read as a whole.
    pub groups_max: usize,
}

impl Scan {
    /// True if it reads its spans group by group: in parts, or out of their order.
    pub fn has_groups(&self) -> bool {
        self.skip.is_some() || !self.moved_nulls.is_empty() || self.wrapped.is_some()
    }

    /// True for a partition that has none of the wanted rows.
    pub fn is_pruned(&self, env: &Env<'_>) -> SqlResult<bool> {
        for level in &self.partition {
            if let Some(wanted) = &level.wanted
                && wanted.excludes(&level.limits, env)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a node of a value by which it is pruned passes a test.
    pub fn is_pruned_by(&self, test: &dyn Fn(&Expr) -> bool) -> bool {
        self.partition.iter().flat_map(|level| &level.wanted).any(|wanted| wanted.any(test))
    }

    /// Whether it looks up few rows by values of the rows around the plan that it belongs to. `rows`: how many
    /// it is expected to find.
    pub fn looks_up_few(&self, rows: f64) -> bool {
        let is_few = match (self.keys.unique, &self.limit) {
            (true, _) => true,
            // Behind the first rows there may be very many.
            (false, Some(_)) => false,
            // Most of those that it looks at may not pass.
            (false, None) => rows <= if self.filter.is_some() { 10.0 } else { 100.0 },
        };
        is_few && !self.has_groups() && self.keys.reads_outer_row()
    }
}

/// The columns by which an index, or the table itself, is ordered.
pub fn key_columns(table: &Table, index: u16) -> &[IndexColumn] {
    table
        .index(index)
        .filter(|_| index != PRIMARY_INDEX)
        .map_or(&table.key[..], |own| &own.columns[..])
}

/// What is true of all rows of a scan. Columns are named by their ids.
#[derive(Clone, Debug, Default)]
pub struct ColumnFacts {
    /// They have one value.
    pub constant: Vec<u32>,
    /// They are never NULL.
    pub not_null: Vec<u32>,
    /// Indexes and places in them where NULLs can come as they were declared: the columns in front have few values.
    pub movable_nulls: Vec<(u16, usize)>,
}

/// The scan of a partition reads nothing if no wanted key lies within its limits.
#[derive(Clone, Debug)]
pub struct PartitionTest {
    /// The id of the column that the key begins with.
    pub first: Option<u32>,
    pub limits: Arc<Limits>,
    pub wanted: Option<KeyTest>,
}

/// A column that a scan decodes.
#[derive(Clone, Debug)]
pub struct ScanColumn {
    /// Position in the table.
    pub position: usize,
    /// Id in row values.
    pub id: u32,
    /// Its type.
    pub ty: SqlType,
    /// What rows without the column have.
    pub missing: Datum,
    /// Its name in the plan.
    pub column: ColId,
    /// Its large values are not fetched here: an [`Op::Fetch`](super::Op::Fetch) above does that, or nothing needs them.
    pub is_deferred: bool,
}

/// Keys of an index by conditions on its columns.
#[derive(Clone, Debug, Default)]
pub struct KeySpec {
    /// For leading columns, the values they may have (several for IN). Not over slots: constants,
    /// parameters, outer values.
    pub equal: Vec<KeyColumn>,
    /// Bounds on the next column.
    pub range: Option<KeyRange>,
    /// They are bounds on `ctid` instead, and all inclusive.
    pub is_tid_range: bool,
    /// `equal` covers all columns of a unique key: at most one row for each combination.
    pub unique: bool,
    /// Instead of all that: whole keys of rows, as `ctid` shows them.
    pub row: Option<KeyColumn>,
    /// Instead of all that: the keys of any of these, one for each arm of an OR.
    pub union: Vec<KeySpec>,
    /// For lists that multiply to a number that is known only when they run.
    pub limit: Option<KeyLimit>,
}

/// A list that would make too many keys is left out, with all columns behind it. The filters have their conditions too.
#[derive(Clone, Copy, Debug)]
pub struct KeyLimit {
    /// So many leading columns are never left out.
    pub columns: usize,
    pub keys: usize,
}

impl KeySpec {
    /// At most one key, known before anything is read.
    pub fn is_point(&self) -> bool {
        let mut columns = self.equal.iter().chain(&self.row);
        self.unique && self.union.is_empty() && columns.all(KeyColumn::has_one_value)
    }

    /// Keys are listed one by one.
    pub fn is_points(&self) -> bool {
        self.unique
    }

    /// No restriction at all.
    pub fn is_full(&self) -> bool {
        self.equal.is_empty() && self.range.is_none() && self.row.is_none() && self.union.is_empty()
    }

    /// Whether a node of one of its expressions passes a test.
    pub fn any(&self, test: &dyn Fn(&Expr) -> bool) -> bool {
        let values = self.equal.iter().chain(&self.row).flat_map(|column| &column.values);
        let bounds = self.range.iter().flat_map(|range| range.low.iter().chain(&range.high));
        values.chain(bounds.map(|(value, _)| value)).any(|value| value.any(test))
            || self.union.iter().any(|arm| arm.any(test))
    }

    /// Whether a key column has to equal a value of the rows around the plan.
    fn reads_outer_row(&self) -> bool {
        let mut values = self.equal.iter().flat_map(|column| &column.values);
        values.any(|value| value.any(&|e| matches!(e.kind, ExprKind::Outer(_))))
    }
}

/// Values of one key column.
#[derive(Clone, Debug)]
pub struct KeyColumn {
    /// The column's type and direction.
    pub ty: SqlType,
    pub direction: Direction,
    /// What it may equal.
    pub values: Vec<Expr>,
    /// The only value is an array whose elements it may equal.
    pub is_array: bool,
    /// A NULL among the values finds the rows with NULL, as for IS NOT DISTINCT FROM.
    pub null_matches: bool,
}

impl KeyColumn {
    /// True when the column has to equal a single value.
    pub fn has_one_value(&self) -> bool {
        self.values.len() == 1 && !self.is_array
    }
}

/// Bounds on a key column. NULL lies outside, even if there are none.
#[derive(Clone, Debug)]
pub struct KeyRange {
    pub ty: SqlType,
    pub direction: Direction,
    /// Lower bounds and whether they are inclusive: the highest counts.
    pub low: Vec<(Expr, bool)>,
    /// Upper bounds.
    pub high: Vec<(Expr, bool)>,
}

impl KeyRange {
    /// How many of its two ends have a bound.
    pub fn bounded_ends(&self) -> usize {
        usize::from(!self.low.is_empty()) + usize::from(!self.high.is_empty())
    }
}

/// The first rows in an order.
#[derive(Clone, Debug)]
pub struct TopRows {
    /// Over the scan's slots: expression, descending, NULLs first.
    pub keys: Vec<(Expr, bool, bool)>,
    /// How many.
    pub limit: LimitExprs,
}

/// Aggregation on the shards: groups and states are merged by the operator above.
#[derive(Clone, Debug)]
pub struct PartialAggregate {
    /// Over the scan's slots.
    pub groups: Vec<Expr>,
    /// Over the scan's slots; without any the groups alone are wanted.
    pub calls: Vec<AggregateSlot>,
}

// Searches: unions and intersections of the rows that indexes find.

/// A search in indexes. It may find too many rows: the scan's filters have all conditions.
#[derive(Clone, Debug)]
pub struct IndexSearch {
    /// One for each condition; all have to hold.
    pub wanted: Vec<SearchFor>,
    /// If it finds more rows than this, the whole table is read.
    pub rows_max: Option<usize>,
    /// The conditions that the search is made of, for EXPLAIN.
    pub condition: Vec<Expr>,
    /// The other conditions.
    pub filter: Vec<Expr>,
}

/// What a search looks for.
#[derive(Clone, Debug)]
pub enum SearchFor {
    /// In a GIN index.
    Test(SearchTest),
    /// In the ordered index with this number.
    Keys(u16, KeySpec),
    All(Vec<SearchFor>),
    Any(Vec<SearchFor>),
}

impl SearchFor {
    /// The indexes that it reads, each once.
    pub fn indexes(&self) -> BTreeSet<u16> {
        match self {
            SearchFor::Test(test) => BTreeSet::from([test.index]),
            SearchFor::Keys(index, _) => BTreeSet::from([*index]),
            SearchFor::All(parts) | SearchFor::Any(parts) => {
                parts.iter().flat_map(SearchFor::indexes).collect()
            }
        }
    }
}

/// The function, and the operator of a [`SearchTest`], that stands for the rows nearest to a value. Its arguments: the
/// index, the value, LIMIT, OFFSET, the share of rows that pass other conditions, and the column.
pub const NEAREST: &str = "vector.nearest";

/// `column operator operand`.
#[derive(Clone, Debug)]
pub struct SearchTest {
    pub index: u16,
    /// The place of the column in the index.
    pub place: usize,
    pub operator: &'static str,
    /// Not over slots. Most operators have one.
    pub operands: Vec<Expr>,
}
