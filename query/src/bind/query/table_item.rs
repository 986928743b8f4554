//! The columns of a table that a query names.

use crate::bind::Binder;
use crate::bind::scope::{Item, ScopeColumn, fold, key_column};
use crate::plan::expr::ColId;
use catalog::{Column, Table, ViewSource};
use sqlparser::ast;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// A table's columns under fresh ids: what names see, and the positions they come from. `known`:
    /// names see the columns that there were when a view was made, under their names of that time.
    #[allow(clippy::type_complexity)]
    pub fn table_item(
        &mut self,
        table: &Table,
        alias: &str,
        aliases: &[ast::TableAliasColumnDef],
        known: Option<&ViewSource>,
    ) -> SqlResult<(Item, Vec<(ColId, usize)>)> {
        let mut columns = Vec::with_capacity(table.columns.len());
        let mut visible: Vec<ScopeColumn> = Vec::with_capacity(table.columns.len());
        let mut aliases = aliases.iter().peekable();
        for (position, column) in table.columns.iter().enumerate() {
            if column.is_dropped {
                continue;
            }

            // A view knows the columns by number, and by the names that they had.
            let own_name = name_then(column, known);
            let is_seen = own_name.is_some() && !column.is_hidden;

            // Aliases are given only to columns that the query can name.
            let name = match aliases.next_if(|_| is_seen) {
                Some(alias) => fold(&alias.name),
                None => own_name.unwrap_or(&column.name).clone(),
            };

            let id = self.table_column(table, column, &name, alias);
            columns.push((id, position));

            let shown = ScopeColumn::new(name, id, column.ty);
            match visible.first() {
                _ if is_seen => visible.push(shown),
                // Columns that are newer than the view belong to its whole rows alone.
                Some(first) if !column.is_hidden => self.facts.added.push((first.id, shown)),
                _ => {}
            }
        }

        // The query of a view was checked when the view was made.
        if aliases.next().is_some_and(|_| known.is_none()) {
            let (has, wanted) = (visible.len(), visible.len() + 1 + aliases.count());
            return Err(too_many_names(alias, has, wanted));
        }

        if visible.is_empty() {
            visible.extend(columns.first().map(|(id, at)| key_column(*id, table.columns[*at].ty)));
        }
        let item = Item { table: Some(table.oid), ..Item::new(alias.to_owned(), visible) };
        Ok((item, columns))
    }

    /// A column for one of a table, under the name that the query has for it.
    fn table_column(&mut self, table: &Table, column: &Column, name: &str, alias: &str) -> ColId {
        let id = self.new_column_of(alias, name, column.ty);
        self.meta_mut(id).origin = (!column.is_hidden).then_some((table.oid, column.attnum));
        id
    }
}

pub(super) fn too_many_names(alias: &str, has: usize, wanted: usize) -> SqlError {
    let message =
        format!("table \"{alias}\" has {has} columns available but {wanted} columns specified");
    SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
}

/// The name of a column when a view was made that knows the table; `None` if it is newer.
fn name_then<'n>(column: &'n Column, known: Option<&'n ViewSource>) -> Option<&'n String> {
    match known {
        Some(known) => known.columns.iter().find(|c| c.id == column.id).map(|c| &c.name),
        None => Some(&column.name),
    }
}
