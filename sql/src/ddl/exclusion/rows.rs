//! EXCLUDE constraints of a table with rows: no two of these may conflict.

use crate::ddl::Ddl;
use crate::ddl::alter::shown_values;
use crate::ddl::table_facts::joined_names;
use crate::session::exclusion::elements;
use crate::session::stored::expression_text;
use catalog::{ColumnId, Index, Table};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// ALTER TABLE … ADD EXCLUDE: the index, then the rows that are there.
    pub(in crate::ddl) async fn exclude_rows(
        &mut self,
        old: &Arc<Table>,
        table: Table,
    ) -> SqlResult<()> {
        let Some(index) = table.indexes.last().cloned() else { return Ok(()) };

        // An index on an expression adds a hidden column, which every row needs before the index is
        // built.
        if table.columns.len() > old.columns.len() {
            self.compute_columns(old, table).await?;
        } else {
            let new = self.replace_table(old, table).await?;
            self.build_index(&new, index.id).await?;
        }

        // The query below needs the columns that the table has since the change.
        let table = self.lock_table(old.oid).await?;
        let sql = self.conflicts(&table, &index)?;
        self.expect_no_rows(&sql, |row| rows_in_conflict(&table, &index, row)).await
    }

    /// The query for a pair of rows that the constraint forbids.
    fn conflicts(&mut self, table: &Table, index: &Index) -> SqlResult<String> {
        let view = self.view();
        let elements = elements(&view, table, index)?;

        // Expressions have no names, so the conditions below know them as `c0`, `c1` and so on.
        let named: Vec<String> =
            elements.iter().enumerate().map(|(at, key)| format!("{key} AS c{at}")).collect();

        let condition = match &index.predicate {
            Some(predicate) => expression_text(&view, predicate, Some(table), false)?,
            None => "true".to_owned(),
        };

        // `ctid` tells a row from itself: each row is equal to itself, which is no conflict.
        let rows = format!(
            "(SELECT ctid::text AS place, {} FROM ONLY {} WHERE {condition})",
            named.join(", "),
            view.display_name(table.oid)
        );

        let shown = |side: &str| {
            let columns = (0..elements.len()).map(|at| format!("{side}.c{at}::text"));
            columns.collect::<Vec<_>>().join(", ")
        };

        // Two rows conflict only if all operators hold for them.
        let conflicts: Vec<String> = index
            .exclusion
            .iter()
            .enumerate()
            .map(|(at, operator)| format!("a.c{at} {operator} b.c{at}"))
            .collect();

        Ok(format!(
            "SELECT {}, {} FROM {rows} a JOIN {rows} b ON {} AND a.place <> b.place LIMIT 1",
            shown("a"),
            shown("b"),
            conflicts.join(" AND ")
        ))
    }
}

/// The error for two rows of which the constraint excludes one. `row`: the key of each.
fn rows_in_conflict(table: &Table, index: &Index, row: &[Datum]) -> SqlError {
    let columns: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
    let columns = joined_names(table, &columns, ", ");

    // The query returns the values of one row, then those of the other.
    let (one, other) = row.split_at(row.len() / 2);
    let message = format!("could not create exclusion constraint \"{}\"", index.name);
    SqlError::new(sqlstate::EXCLUSION_VIOLATION, message)
        .with_detail(format!(
            "Key ({columns})=({}) conflicts with key ({columns})=({}).",
            shown_values(one),
            shown_values(other)
        ))
        .with_constraint(&index.name)
}
