//! References to WITH queries in FROM.

use super::cte::CteEntry;
use crate::bind::Binder;
use crate::bind::scope::{Item, ScopeColumn};
use crate::bind::syntax::{alias_columns, aliased};
use crate::plan::expr::ColId;
use crate::plan::rel::Rel;
use crate::print::tree::Source;
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use types::{SqlResult, sqlstate};

impl Binder<'_> {
    /// A reference to a WITH query in FROM.
    pub(super) fn cte_reference(
        &mut self,
        name: &str,
        alias: &str,
        table_alias: Option<&ast::TableAlias>,
        span: Span,
    ) -> SqlResult<Option<(Rel, Item)>> {
        // The innermost WITH query of a name hides the others.
        let Some(entry) = self.ctes.iter_mut().rev().find(|e| e.name == name) else {
            return Ok(None);
        };
        entry.is_read = true;
        let entry = entry.clone();
        if !entry.readable {
            return Err(self.error_at(
                span,
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("WITH query \"{name}\" does not have a RETURNING clause"),
            ));
        }

        let (columns, visible) = self.reference_columns(&entry, alias, alias_columns(table_alias));

        let item = Item::new(alias.to_owned(), visible);
        self.record_reference(|| Source::Cte(name.to_owned()), table_alias, &item, None);
        Ok(Some((Rel::CteRef { cte: entry.cte, name: name.to_owned(), columns }, item)))
    }

    /// Columns for a reference to a WITH query, with their places in its rows, and what names see
    /// of them.
    fn reference_columns(
        &mut self,
        entry: &CteEntry,
        alias: &str,
        column_aliases: &[ast::TableAliasColumnDef],
    ) -> (Vec<(ColId, usize)>, Vec<ScopeColumn>) {
        // Each reference has columns of its own, as a query may join a WITH query to itself.
        let mut columns = Vec::with_capacity(entry.columns.len());
        let mut visible = Vec::with_capacity(entry.columns.len());
        for (i, (column, ty)) in entry.columns.iter().enumerate() {
            let column = aliased(column_aliases, i, column);
            let id = self.new_column_of(alias, &column, *ty);
            columns.push((id, i));
            visible.push(ScopeColumn::new(column, id, *ty));
        }

        // The step may name the columns of SEARCH and CYCLE, but `*` leaves them out.
        for (i, (column, ty)) in (entry.columns.len()..).zip(&entry.carried) {
            let id = self.new_column(column, *ty);
            columns.push((id, i));
            let name = column.clone();
            visible.push(ScopeColumn { name, id, ty: *ty, merged: false, system: true });
        }
        (columns, visible)
    }
}
