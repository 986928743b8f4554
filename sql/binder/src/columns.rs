//! Fresh columns of a statement, and the numbers and places of columns in lists and relations.

use crate::Binder;
use crate::scope::Item;
use plan::expr::ColId;
use plan::{ColumnMeta, OutputColumn};
use schema::{SourceColumn, Table, View};
use types::SqlType;

impl Binder<'_> {
    /// A fresh column of the table reference with this name.
    pub(crate) fn new_column_of(&mut self, relation: &str, name: &str, ty: SqlType) -> ColId {
        let id = self.new_column(name, ty);
        self.meta_mut(id).relation = relation.to_owned();
        id
    }

    /// A fresh output column that comes from no table.
    pub(crate) fn new_output(&mut self, name: &str, ty: SqlType) -> (ColId, OutputColumn) {
        (self.new_column(name, ty), OutputColumn::computed(name.to_owned(), ty))
    }

    /// A fresh column for the keys of stored rows.
    pub(crate) fn new_row_key(&mut self) -> ColId {
        self.new_column("?key?", SqlType::BYTEA)
    }

    pub(crate) fn meta_mut(&mut self, id: ColId) -> &mut ColumnMeta {
        &mut self.columns[id.0 as usize]
    }
}

pub(crate) fn column_ids(output: &[(ColId, OutputColumn)]) -> Vec<ColId> {
    output.iter().map(|(id, _)| *id).collect()
}

/// The columns of a row, each with its place.
pub(crate) fn with_places(row: &[ColId]) -> Vec<(ColId, usize)> {
    row.iter().copied().zip(0..).collect()
}

/// The place in a table of the column that statements know by this name.
pub(crate) fn visible_position(table: &Table, name: &str) -> Option<usize> {
    table.columns.iter().position(|column| column.is_visible() && column.name == name)
}

/// The numbers by which kept texts know the columns of a table.
pub(crate) fn column_numbers(table: &Table) -> Vec<u32> {
    table.visible_columns().map(|column| column.id).collect()
}

/// The same for a row of a view.
pub(crate) fn view_numbers(row: &Item) -> Vec<u32> {
    (1..=row.columns.len() as u32).collect()
}

/// Numbers and names of the columns of a table.
pub(crate) fn numbered_in_table(table: &Table) -> Vec<(u32, String)> {
    table.visible_columns().map(|column| (column.id, column.name.clone())).collect()
}

/// The same of a view.
pub(crate) fn numbered_in_view(view: &View) -> Vec<(u32, String)> {
    // The columns of a view have no ids but their positions, from 1.
    (1..).zip(&view.columns).map(|(at, column)| (at, column.name.clone())).collect()
}

/// Such columns as a kept text remembers them.
pub(crate) fn source_columns(numbered: Vec<(u32, String)>) -> Vec<SourceColumn> {
    let column = |(id, name)| SourceColumn { id, name, ..SourceColumn::default() };
    numbered.into_iter().map(column).collect()
}

/// Numbers of columns or objects in ascending order, each once.
pub(crate) fn sorted_once(mut numbers: Vec<u32>) -> Vec<u32> {
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}
