//! Fresh columns of a statement, and the numbers and places of columns in lists and relations.

use super::scope::Item;
use super::{Binder, ColumnMeta, OutputColumn};
use crate::plan::expr::ColId;
use catalog::{SourceColumn, Table, View};
use types::SqlType;

impl Binder<'_> {
    /// A fresh column of the table reference with this name.
    pub(super) fn new_column_of(&mut self, relation: &str, name: &str, ty: SqlType) -> ColId {
        let id = self.new_column(name, ty);
        self.meta_mut(id).relation = relation.to_owned();
        id
    }

    /// A fresh output column that comes from no table.
    pub(super) fn new_output(&mut self, name: &str, ty: SqlType) -> (ColId, OutputColumn) {
        (self.new_column(name, ty), OutputColumn::computed(name.to_owned(), ty))
    }

    /// A fresh column for the keys of stored rows.
    pub(super) fn new_row_key(&mut self) -> ColId {
        self.new_column("?key?", SqlType::BYTEA)
    }

    pub(super) fn meta_mut(&mut self, id: ColId) -> &mut ColumnMeta {
        &mut self.columns[id.0 as usize]
    }
}

pub(super) fn column_ids(output: &[(ColId, OutputColumn)]) -> Vec<ColId> {
    output.iter().map(|(id, _)| *id).collect()
}

/// The columns of a row, each with its place.
pub(super) fn with_places(row: &[ColId]) -> Vec<(ColId, usize)> {
    row.iter().copied().zip(0..).collect()
}

/// The place in a table of the column that statements know by this name.
pub(super) fn visible_position(table: &Table, name: &str) -> Option<usize> {
    table.columns.iter().position(|column| column.is_visible() && column.name == name)
}

/// The numbers by which kept texts know the columns of a table.
pub(super) fn column_numbers(table: &Table) -> Vec<u32> {
    table.visible_columns().map(|column| column.id).collect()
}

/// The same for a row of a view.
pub(super) fn view_numbers(row: &Item) -> Vec<u32> {
    (1..=row.columns.len() as u32).collect()
}

/// Numbers and names of the columns of a table.
pub(super) fn numbered_in_table(table: &Table) -> Vec<(u32, String)> {
    table.visible_columns().map(|column| (column.id, column.name.clone())).collect()
}

/// The same of a view.
pub(super) fn numbered_in_view(view: &View) -> Vec<(u32, String)> {
    // The columns of a view have no ids but their positions, from 1.
    (1..).zip(&view.columns).map(|(at, column)| (at, column.name.clone())).collect()
}

/// Such columns as a kept text remembers them.
pub(super) fn source_columns(numbered: Vec<(u32, String)>) -> Vec<SourceColumn> {
    let column = |(id, name)| SourceColumn { id, name, ..SourceColumn::default() };
    numbered.into_iter().map(column).collect()
}

/// Numbers of columns or objects in ascending order, each once.
pub(super) fn sorted_once(mut numbers: Vec<u32>) -> Vec<u32> {
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}
