//! What ANALYZE has found out about tables. It lies outside of descriptors: new statistics are no
//! change of a table, and plans stay as they are.

use crate::descriptor::Oid;
use crate::record::{UnknownFields, record};
use crate::sampled_keys::SampledKey;

/// Statistics of a table.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Statistics {
    /// How many rows it has.
    pub rows: u64,
    /// Those of its columns.
    pub columns: Vec<ColumnStatistics>,
    /// What was found out for CREATE STATISTICS, in the order of the objects' OIDs.
    pub joint: Vec<JointStatistics>,
    /// Another number when they have changed.
    pub mark: u64,
    /// What `pg_restore_relation_stats` and its kin were given since the last ANALYZE, for the views that show it.
    pub restored: Vec<RestoredValue>,
    /// The number of rows is unknown, so plans do without these statistics.
    pub lacks_rows: bool,
    pub unknown: UnknownFields,
}

record!(Statistics { 1: rows, 2: columns, 3: joint, 4: mark, 5: restored, 6: lacks_rows });

impl Statistics {
    /// Keeps the counts, and nothing that tells a value of a row.
    pub fn forget_values(&mut self) {
        self.joint.iter_mut().for_each(|joint| joint.common.clear());
        let expressions = self.joint.iter_mut().flat_map(|joint| &mut joint.expressions);
        for own in self.columns.iter_mut().chain(expressions) {
            (own.common, own.bounds, own.search_keys) = Default::default();
        }
        self.restored
            .retain(|own| !own.name.starts_with("most_common") && !own.name.contains("bounds"));
    }
}

/// A statistic as it was given.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RestoredValue {
    /// The id of the index or of the column that it is about; neither for the table.
    pub index: Option<u16>,
    pub column: Option<u32>,
    /// Its column in `pg_class` or `pg_stats`.
    pub name: String,
    pub text: String,
    pub unknown: UnknownFields,
}

record!(RestoredValue { 1: index, 2: column, 3: name, 4: text });

/// Statistics of a column.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ColumnStatistics {
    /// Its id in the table.
    pub column: u32,
    /// About how many different values it has, NULL left out.
    pub distinct: u64,
    /// How many rows were looked at; 0 in statistics of older versions, which count in parts of
    /// [`ALL_ROWS`].
    pub seen: u32,
    /// How many of them have NULL there.
    pub nulls: u32,
    /// Values that are far more frequent than others, the most frequent one first.
    pub common: Vec<CommonValue>,
    /// The beginnings of some values as keys, lowest first. Between two of them lie about as many rows
    /// as between any other two.
    pub bounds: Vec<Vec<u8>>,
    /// The frequent search keys of a few rows, in their order.
    pub search_keys: Vec<SampledKey>,
    /// How many of the rows have their value out of line. Since cluster version 9.
    pub large: u32,
    pub unknown: UnknownFields,
}

record!(ColumnStatistics {
    1: column,
    2: distinct,
    3: nulls,
    4: common,
    5: bounds,
    6: seen,
    7: search_keys,
    8: large
});

/// Shares of a table's rows were counted in parts of this number.
pub const ALL_ROWS: u32 = 1_000_000;

/// A frequent value.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CommonValue {
    /// The value as a key.
    pub key: Vec<u8>,
    /// How many of the rows have it.
    pub rows: u32,
    pub unknown: UnknownFields,
}

record!(CommonValue { 1: key, 2: rows });

/// How several columns and expressions go together: what a statistics object asks for. They are its
/// parts, counted from 0: first the columns, then the expressions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JointStatistics {
    /// The statistics object.
    pub object: Oid,
    /// Ids of the columns.
    pub columns: Vec<u32>,
    /// What is known of each expression.
    pub expressions: Vec<ColumnStatistics>,
    /// How many rows were looked at.
    pub seen: u32,
    pub distinct: Vec<Combinations>,
    pub dependencies: Vec<ValueDependency>,
    pub common: Vec<CommonTuple>,
    pub unknown: UnknownFields,
}

record!(JointStatistics {
    1: object,
    2: columns,
    3: expressions,
    4: seen,
    5: distinct,
    6: dependencies,
    7: common,
});

/// How many different combinations of values some parts have.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Combinations {
    pub parts: Vec<u16>,
    pub count: u64,
    pub unknown: UnknownFields,
}

record!(Combinations { 1: parts, 2: count });

/// How far the values of some parts decide on the value of the last one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ValueDependency {
    pub parts: Vec<u16>,
    /// How many of the rows go along with it.
    pub rows: u32,
    pub unknown: UnknownFields,
}

record!(ValueDependency { 1: parts, 2: rows });

/// A frequent combination of values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CommonTuple {
    /// The value of each part as a key, NULL included.
    pub keys: Vec<Vec<u8>>,
    /// How many of the rows have the combination.
    pub rows: u32,
    /// How many have each of the values.
    pub alone: Vec<u32>,
    pub unknown: UnknownFields,
}

record!(CommonTuple { 1: keys, 2: rows, 3: alone });

/// So many rows of those that were looked at, as a share.
pub fn share_of(rows: u32, seen: u32) -> f64 {
    let all = if seen == 0 { ALL_ROWS } else { seen };
    f64::from(rows) / f64::from(all)
}

impl ColumnStatistics {
    /// A column with about so many different values.
    pub fn of_distinct(column: u32, distinct: u64) -> ColumnStatistics {
        ColumnStatistics { column, distinct, ..ColumnStatistics::default() }
    }

    /// The share of rows with NULL.
    pub fn share_of_nulls(&self) -> f64 {
        share_of(self.nulls, self.seen)
    }

    /// The share of rows with a frequent value.
    pub fn share_of_common(&self, common: &CommonValue) -> f64 {
        share_of(common.rows, self.seen)
    }
}

impl Statistics {
    /// A table with so many rows.
    pub fn of_rows(rows: u64) -> Statistics {
        Statistics { rows, ..Statistics::default() }
    }

    /// The text of a restored statistic.
    pub fn restored(&self, index: Option<u16>, column: Option<u32>, name: &str) -> Option<&str> {
        let is_meant =
            |own: &&RestoredValue| (own.index, own.column) == (index, column) && own.name == name;
        self.restored.iter().find(is_meant).map(|own| own.text.as_str())
    }

    /// What is known of a column, if it was looked at.
    pub fn column(&self, column: u32) -> Option<&ColumnStatistics> {
        self.columns.iter().find(|found| found.column == column)
    }
}
