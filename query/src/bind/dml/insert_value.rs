//! The values of a new row: those that are given, and defaults.

use super::written::Written;
use super::{generated_only, identity_only, is_default};
use crate::bind::Binder;
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use catalog::{Identity, Table};
use sqlparser::ast::{self, Spanned};
use types::SqlResult;

impl Binder<'_> {
    pub(super) fn insert_value(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        value: &ast::Expr,
        written: &Written,
        position: usize,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let table = &written.table;
        let column = &table.columns[position];

        // DEFAULT may go to generated columns too, other values may not.
        if is_default(value) {
            return self.inserted_default(written, position);
        }
        self.check_generated(overriding, table, position)?;
        let bound = self.expr(value, scope)?;
        self.assign(bound, column.ty, &column.name).map_err(|e| self.place(e, value.span()))
    }

    pub(super) fn check_generated(
        &self,
        overriding: Option<ast::InsertOverriding>,
        table: &Table,
        position: usize,
    ) -> SqlResult<()> {
        let column = &table.columns[position];
        if column.generated.is_some() {
            return Err(generated_only(column, "inserted"));
        }

        // Both forms of OVERRIDING allow a value; with USER it is ignored later.
        if column.identity == Some(Identity::Always) && overriding.is_none() {
            return Err(identity_only(column, "inserted")
                .with_hint("Use OVERRIDING SYSTEM VALUE to override."));
        }
        Ok(())
    }

    /// The value of every column of the table: what is given, else its default.
    pub(super) fn row_values(
        &mut self,
        overriding: Option<ast::InsertOverriding>,
        written: &Written,
        positions: &[usize],
        given: Vec<Expr>,
    ) -> SqlResult<Vec<Expr>> {
        // OVERRIDING USER VALUE: identity columns take the next number instead of the given value.
        let user = matches!(overriding, Some(ast::InsertOverriding::User));
        let mut given: Vec<Option<Expr>> = given.into_iter().map(Some).collect();
        let mut out = Vec::with_capacity(written.table.columns.len());
        for (position, column) in written.table.columns.iter().enumerate() {
            let at = positions.iter().position(|&p| p == position);
            let value = at.and_then(|i| given[i].take());
            out.push(match value {
                Some(value) if !(user && column.identity.is_some()) => value,
                None if written.shown_default(position).is_some() => {
                    self.inserted_default(written, position)?
                }
                // The executor computes generated columns from the whole row.
                _ if column.is_dropped || column.is_hidden || column.generated.is_some() => {
                    Expr::null(column.ty)
                }
                _ => self.default_value(column)?,
            });
        }

        Ok(out)
    }

    /// The default of a column of the target: a view's, else the table's own.
    fn inserted_default(&mut self, written: &Written, position: usize) -> SqlResult<Expr> {
        let column = &written.table.columns[position];
        let Some(default) = written.shown_default(position) else {
            return self.default_value(column);
        };
        // It is a value like any other.
        self.check_generated(None, &written.table, position)?;
        self.stored_default(default, column)
    }
}
