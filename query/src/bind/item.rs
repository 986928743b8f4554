//! What the binder asks of a table reference: its names and its columns.

use super::scope::{Item, ScopeColumn};
use crate::plan::expr::{ColId, Expr};
use catalog::Table;
use std::collections::BTreeSet;

/// A column with its name, and what stands in front of that.
pub(super) type QualifiedName = (ColId, (Option<String>, String));

impl Item {
    /// A table under its own name, over columns that stand for these places of it.
    pub(super) fn of_table(table: &Table, columns: &[(ColId, usize)]) -> Item {
        let columns = columns.iter().map(|(id, at)| (*id, &table.columns[*at]));
        let visible = columns.filter(|(_, column)| column.is_visible());
        let shown =
            visible.map(|(id, column)| ScopeColumn::new(column.name.clone(), id, column.ty));
        Item { table: Some(table.oid), ..Item::new(table.name.clone(), shown.collect()) }
    }

    /// Whether `name` or `schema.name` means it.
    pub(super) fn is_named(&self, schema: Option<&str>, name: &str) -> bool {
        self.name == name && (schema.is_none() || schema == self.schema.as_deref())
    }

    /// Its first column, by which marks and facts know it.
    pub(super) fn first_id(&self) -> Option<ColId> {
        self.columns.first().map(|column| column.id)
    }

    /// Its columns without the system columns.
    pub(super) fn own_columns(&self) -> impl Iterator<Item = &ScopeColumn> {
        self.columns.iter().filter(|column| !column.system)
    }

    /// The columns that `*` stands for, or `name.*` if it is `qualified`.
    pub(super) fn star_columns(&self, qualified: bool) -> impl Iterator<Item = &ScopeColumn> {
        self.own_columns().filter(move |column| qualified || !column.merged)
    }

    /// The values of its row.
    pub(super) fn values(&self) -> impl Iterator<Item = Expr> {
        self.own_columns().map(ScopeColumn::value)
    }

    /// Whether one of these columns belongs to it.
    pub(super) fn has_any(&self, used: &BTreeSet<ColId>) -> bool {
        self.columns.iter().any(|column| used.contains(&column.id))
    }

    /// Its columns as they are printed with its name in front.
    pub(super) fn qualified_names(&self) -> impl Iterator<Item = QualifiedName> {
        self.columns.iter().map(|c| (c.id, (Some(self.name.clone()), c.name.clone())))
    }
}
