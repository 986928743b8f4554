//! Where the rows of a relation come from.
//!
//! A relation is a file: what its rows are made of (a Rust value each), and how each column follows
//! from that. Columns that are not listed are false, 0, empty or NULL, and always NULL in statistics. Only the columns that a query
//! reads are computed. One list has the columns of all versions; an `int4` also does for a `smallint`.
//!
//! ```ignore
//! source! {
//!     "pg_namespace", Items::Now(schemas), |schema: Arc<Schema>, view| {
//!         oid => id(schema.oid),
//!         nspname => text(&schema.name),
//!     }
//! }
//! ```

use super::cell::empty;
use super::describe::as_text;
use super::one_of::OneOf;
use super::shape::shapes;
use base::BoxFuture;
use catalog::{Oid, Table};
use sql::resolve::statement_context::StatementContext;
use std::sync::OnceLock;
use types::{Datum, PostgresVersion, SqlResult, oid};

/// What a query reads of a relation.
pub(crate) struct ScanRequest<'a> {
    /// Positions of columns, in the order in which rows are to have them.
    pub(crate) columns: &'a [usize],
    /// Values that a column has to equal one of. The query checks that itself: a source may use it to
    /// look rows up, and may give more rows than these.
    pub(crate) equal: &'a [(usize, Vec<Datum>)],
    /// Of rows that are equal in these columns, the first is enough.
    pub(crate) ignores_duplicates: bool,
    /// The relation.
    pub(crate) table: &'a Table,
}

impl ScanRequest<'_> {
    /// The OIDs that a column may have; `None` for any.
    pub(super) fn oids(&self, column: &str) -> Option<Vec<Oid>> {
        Some(ascending(self.values(column)?.iter().filter_map(as_oid)))
    }

    /// The OIDs of the first of two columns for which the query names any.
    pub(super) fn oids_of_either(&self, first: &str, second: &str) -> Option<Vec<Oid>> {
        self.oids(first).or_else(|| self.oids(second))
    }

    /// The same for a column that is 0 where it does not apply: `None` also if such rows are wanted.
    pub(super) fn nonzero_oids(&self, column: &str) -> Option<Vec<Oid>> {
        self.oids(column).filter(|oids| !oids.contains(&0))
    }

    pub(super) fn reads(&self, column: &str) -> bool {
        self.columns.iter().any(|at| self.table.columns[*at].name == column)
    }

    /// The names that a column may have; `None` for any.
    pub(super) fn names(&self, column: &str) -> Option<Vec<&str>> {
        Some(ascending(self.values(column)?.iter().filter_map(as_text)))
    }

    /// The values that a column may have; `None` for any.
    pub(super) fn values(&self, column: &str) -> Option<&[Datum]> {
        let found = self.equal.iter().find(|(at, _)| self.table.columns[*at].name == column);
        found.map(|(_, values)| values.as_slice())
    }
}

fn as_oid(value: &Datum) -> Option<Oid> {
    match value {
        Datum::Oid(oid) => Some(*oid),
        Datum::Int4(n) => Some(*n as Oid),
        Datum::Int8(n) => Oid::try_from(*n).ok(),
        _ => None,
    }
}

/// These values in ascending order, each once.
pub(super) fn ascending<T: Ord>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut values: Vec<T> = values.into_iter().collect();
    values.sort_unstable();
    values.dedup();
    values
}

/// Rows, or what has to be waited for to get them.
pub(super) enum ScanResult<'a> {
    Rows(Vec<Vec<Datum>>),
    Later(BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>>),
}

/// The rows of one relation.
pub(super) trait Source: Sync {
    /// The relation's name.
    fn name(&self) -> &'static str;

    /// Its rows.
    fn rows<'a>(
        &'a self,
        view: &'a StatementContext,
        wanted: &'a ScanRequest<'a>,
    ) -> ScanResult<'a>;
}

/// What rows are made of.
pub(super) enum Items<I> {
    /// Known to this process.
    Now(fn(&StatementContext, &ScanRequest<'_>) -> Vec<I>),
    /// Asked of the cluster.
    Later(for<'a> fn(&'a StatementContext, &ScanRequest<'_>) -> BoxFuture<'a, SqlResult<Vec<I>>>),
}

/// How the value of a column follows from what the row is made of.
pub(super) type Cell<I> = fn(&I, &StatementContext) -> Datum;

type Cells<I> = Vec<Option<Cell<I>>>;

/// A relation with its columns: see [`source!`].
pub(super) struct Relation<I: 'static> {
    name: &'static str,
    items: Items<I>,
    cells: &'static [(&'static str, Cell<I>)],
    /// By version, for each column of the relation its cell; found at the first use.
    by_position: [OnceLock<Cells<I>>; 2],
}

impl<I> Relation<I> {
    pub(super) const fn new(
        name: &'static str,
        items: Items<I>,
        cells: &'static [(&'static str, Cell<I>)],
    ) -> Relation<I> {
        Relation { name, items, cells, by_position: [OnceLock::new(), OnceLock::new()] }
    }

    fn fill(
        &self,
        items: &[I],
        view: &StatementContext,
        wanted: &ScanRequest<'_>,
    ) -> Vec<Vec<Datum>> {
        let by_position = self.by_position[view.version as usize]
            .get_or_init(|| self.match_columns(wanted.table));
        let cells: Vec<Result<Cell<I>, Datum>> = wanted
            .columns
            .iter()
            .map(|at| {
                by_position[*at].ok_or_else(|| empty(wanted.table, &wanted.table.columns[*at]))
            })
            .collect();
        let value = |item: &I, cell: &Result<Cell<I>, Datum>| match cell {
            Ok(cell) => cell(item, view),
            Err(empty) => empty.clone(),
        };

        // Rows with other values than the query wants would only be made to be thrown away.
        let tests = wanted.equal.iter();
        let tests = tests.filter_map(|(at, values)| Some((by_position[*at]?, OneOf::new(values))));
        let tests: Vec<(Cell<I>, OneOf<'_>)> = tests.collect();
        let is_wanted =
            |item: &&I| tests.iter().all(|(cell, values)| values.may_be(&cell(item, view)));
        let row = |item: &I| cells.iter().map(|cell| value(item, cell)).collect();
        narrowed(items.iter().filter(is_wanted).map(row).collect(), wanted)
    }

    fn match_columns(&self, table: &Table) -> Cells<I> {
        let versions = PostgresVersion::ALL.map(|version| shapes(version).get(&table.oid));
        for (name, _) in self.cells {
            debug_assert!(
                versions
                    .iter()
                    .flatten()
                    .any(|own| own.table.column_named(name.trim_start_matches("r#")).is_some()),
                "{}.{name}",
                self.name
            );
        }
        let cell = |name: &str| {
            self.cells.iter().find(|(other, _)| other.trim_start_matches("r#") == name)
        };
        table.columns.iter().map(|column| cell(&column.name).map(|(_, cell)| *cell)).collect()
    }
}

/// Some columns of the type `integer` have become `smallint` in version 18.
fn narrowed(mut rows: Vec<Vec<Datum>>, wanted: &ScanRequest<'_>) -> Vec<Vec<Datum>> {
    let is_small = |place: &usize| wanted.table.columns[wanted.columns[*place]].ty.oid == oid::INT2;
    for place in (0..wanted.columns.len()).filter(is_small) {
        for row in &mut rows {
            if let Datum::Int4(number) = row[place] {
                row[place] = Datum::Int2(number.try_into().unwrap_or(i16::MAX));
            }
        }
    }
    rows
}

impl<I: Send + Sync> Source for Relation<I> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn rows<'a>(
        &'a self,
        view: &'a StatementContext,
        wanted: &'a ScanRequest<'a>,
    ) -> ScanResult<'a> {
        match self.items {
            Items::Now(items) => ScanResult::Rows(self.fill(&items(view, wanted), view, wanted)),
            Items::Later(items) => ScanResult::Later(Box::pin(async move {
                let items = items(view, wanted).await?;
                Ok(self.fill(&items, view, wanted))
            })),
        }
    }
}

/// Makes the `SOURCE` of a relation's file.
macro_rules! source {
    (
        $name:literal, $items:expr, |$item:ident: $ty:ty, $view:ident| {
            $($column:ident => $value:expr),* $(,)?
        }
    ) => {
        #[allow(unused_variables, reason = "not every column needs all that it may use")]
        pub(crate) static SOURCE: $crate::source::Relation<$ty> =
            $crate::source::Relation::new(
                $name,
                $items,
                &[$((
                    stringify!($column),
                    |$item: &$ty, $view: &sql::resolve::statement_context::StatementContext| $value,
                ),)*],
            );
    };
}

pub(super) use source;
