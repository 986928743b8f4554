//! ALTER TABLE … DROP COLUMN.

use crate::ddl::Ddl;
use crate::ddl::alter::missing_column;
use crate::ddl::inherit::inherited_columns;
use crate::ddl::rewrite::{Changed, RowChange, changed};
use crate::ddl::table_facts::is_computed_from;
use crate::depend::Address;
use crate::session::stored;
use catalog::{ColumnId, Index, Oid, StatisticsObject, Table};
use executor::Kv;
use types::{Datum, SqlResult};

impl Ddl<'_> {
    pub(in crate::ddl) async fn drop_column(
        &mut self,
        oid: Oid,
        name: &str,
        if_exists: bool,
        cascade: bool,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let Some(column) = old.column_named(name).cloned() else {
            return self.skip_if_exists(missing_column(name, &old.name), if_exists);
        };

        // Rows of the table may be values of other columns, of which an expression reads this field.
        if let Some(row) = self.used_row(&old) {
            let shown = format!("column {name} of table {}", self.view().display_name(oid));
            self.leave_field(row, name, &shown, cascade).await?;
        }

        // The tables below lose the column in the same step, since views may need it there alone.
        let mut named = match is_only {
            true => Vec::new(),
            false => inherited_columns(&self.view().catalog, &old, name),
        };
        named.push(Address::column(oid, column.attnum));

        // Views, indexes and constraints may need the column: CASCADE decides about them.
        self.drop_with_dependents(&named, cascade).await
    }

    /// Drops a column that nothing else needs, with the indexes, constraints and sequences that it is
    /// a part of.
    pub(in crate::ddl) async fn remove_column(&mut self, oid: Oid, id: ColumnId) -> SqlResult<()> {
        let known = self.lock_table(oid).await?;
        let (indexes, checks) = parts_with(&known, id);
        if !indexes.is_empty() {
            self.fence(oid).await?;
        }

        let before = self.lock_table(oid).await?;
        let mut table = without_column(&before, id, &indexes, &checks);

        // Without its primary key the table gets a row id in every row.
        if before.is_key_column(id) {
            table.add_row_id();
            self.move_storage(&mut table).await?;
            let new = self.replace_table(&before, table).await?;
            self.rewrite(&before, &new, &mut FreshRowIds).await?;
        } else {
            indexes.iter().for_each(|index| self.abandon(&before, Some(*index)));
            self.replace_table(&before, table).await?;
        }
        self.drop_owned_sequences(oid, Some(id)).await
    }
}

/// The table without a column and what needs it.
fn without_column(before: &Table, id: ColumnId, indexes: &[u16], checks: &[Oid]) -> Table {
    let mut table = before.clone();
    table.indexes.retain(|index| !indexes.contains(&index.id));
    table.foreign_keys.retain(|key| !key.columns.contains(&id));
    table.checks.retain(|check| !checks.contains(&check.oid));

    table.statistics.retain(|object| !needs_column(before, object, id));

    // The column keeps its number, and has the name that PostgreSQL gives to dropped ones.
    for column in table.columns.iter_mut().filter(|c| c.id == id) {
        column.is_dropped = true;
        column.is_not_null = false;
        column.default = None;
        column.generated = None;
        column.sequence = None;
        column.identity = None;
        column.name = format!("........pg.dropped.{}........", column.attnum);
    }
    table
}

/// Numbers of the indexes and OIDs of the checks that a column is a part of.
fn parts_with(table: &Table, column: ColumnId) -> (Vec<u16>, Vec<Oid>) {
    let indexes = table.indexes.iter().filter(|index| is_about(table, index, column));
    let checks = table.checks.iter().filter(|check| reads(&check.expr, table, column));
    (indexes.map(|index| index.id).collect(), checks.map(|check| check.oid).collect())
}

/// True when an index cannot be without a column.
fn is_about(table: &Table, index: &Index, column: ColumnId) -> bool {
    index.predicate.as_deref().is_some_and(|predicate| reads(predicate, table, column))
        || index.has_column(column)
        || index.include.contains(&column)
        || index.columns.iter().any(|key| is_computed_from(table, key.column, column))
}

/// Makes room for the row id of a table that has lost its primary key.
pub(in crate::ddl) struct FreshRowIds;

impl RowChange for FreshRowIds {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, _: &'a mut dyn Kv) -> Changed<'a> {
        row.push(Datum::Null);
        changed(Ok(row))
    }
}

/// True when a statistics object cannot be without a column.
fn needs_column(table: &Table, object: &StatisticsObject, column: ColumnId) -> bool {
    // `CREATE STATISTICS s ON (a + b), c FROM t` also needs `a` and `b`, which are not in its
    // list of columns.
    object.columns.contains(&column)
        || object.expressions.iter().any(|expression| reads(&expression.text, table, column))
}

/// True when a stored expression of the table reads the column.
fn reads(text: &str, table: &Table, column: ColumnId) -> bool {
    stored::columns_in(text, table).contains(&column)
}
