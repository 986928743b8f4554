//! Which indexed expressions need no place in rows (`docs/design/catalog.md#expression-indexes`).
//!
//! A writer finds a row's old entries by computing the expression again. So **nothing but the row may decide its value.**

use crate::Ddl;
use base::{BoxFuture, Version};
use catalog::{Column, DependencyKind, Oid, Table};
use functions::Volatility;
use grammar::ast::CreateIndex;
use plan::expr::{Expr, ExprKind};
use plan::simplify::is_stable_cast;
use std::sync::Arc;
use types::{SqlResult, SqlType, oid};

impl Ddl<'_> {
    /// Decides about the hidden columns that a table has got since `old`. True if rows need none of them.
    pub(super) fn mark_unstored(&mut self, old: &Table, table: &mut Table) -> bool {
        let added = &mut table.columns[old.columns.len()..];
        for column in added.iter_mut() {
            column.is_unstored = self.is_reproducible(old, column);
        }
        added.iter().all(|column| column.is_unstored)
    }

    /// True if a new index will leave the rows alone. Errors are left to the build.
    pub(super) fn keeps_rows(&mut self, old: &Table, create: &CreateIndex) -> bool {
        let mut table = old.clone();
        create.columns.iter().all(|element| {
            let id = self.indexed_column(&mut table, super::collated(element).0).ok();
            let column = id.and_then(|id| table.column(id));
            column.is_none_or(|own| !own.is_hidden || self.is_reproducible(old, own))
        })
    }

    /// Writes the descriptor of a fenced table, and builds the indexes that are new since `old`.
    pub(super) async fn build_on_unstored(
        &mut self,
        old: &Arc<Table>,
        table: Table,
    ) -> SqlResult<()> {
        let mut shared = table.clone();
        super::expressions::share_new_columns(old, &mut shared);
        let table = self.replace_table(old, table).await?;
        for index in &table.indexes {
            if old.index(index.id).is_none() && index.is_stored() && table.has_rows() {
                self.build_index(&table, index.id).await?;
            }
        }

        // Queries prefer a column for all rows, so partial indexes on the same expression move to it.
        for (index, moved) in table.indexes.iter().zip(&shared.indexes) {
            if index.columns != moved.columns && index.is_valid() && table.has_rows() {
                self.move_index(table.oid, index.oid).await?;
            }
        }
        Ok(())
    }

    /// Boxed by name, since a rebuild leads back here.
    fn move_index(&mut self, table: Oid, index: Oid) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(self.rebuild_index(table, index))
    }

    fn is_reproducible(&mut self, table: &Table, column: &Column) -> bool {
        let (view, Some(text)) = (self.view(), &column.generated) else { return false };
        if self.shared.engine.client().active_version() < Version::DDL_WITHOUT_REWRITE {
            return false;
        }

        // A user's function can be replaced, also one that is inlined.
        let named = grammar::References::of(text);
        let is_of_extension = |oid: &Oid| {
            let mut needs =
                view.catalog.object(*oid).into_iter().flat_map(|own| &own.header().dependencies);
            needs.any(|needed| needed.kind == DependencyKind::Extension)
        };
        let mut read = table.visible_columns().filter(|own| named.columns.contains(&own.attnum));

        named.functions.iter().chain(&named.operators).all(is_of_extension)
            && !read.any(|own| own.is_virtual)
            && view
                .stored_expression(table, text)
                .is_ok_and(|planned| planned.expr().is_none_or(|expr| !expr.any(&needs_storing)))
    }
}

fn needs_storing(expr: &Expr) -> bool {
    // A composite type can gain fields. Searches recheck each row, and to parse its document again would be slow.
    if types::has_part(expr.ty.oid, &types::is_row_type) || expr.ty.oid == oid::TSVECTOR {
        return true;
    }

    let as_text =
        |ty: SqlType| if oid::is_citext(types::code_of(ty.oid)) { SqlType::TEXT } else { ty };
    match &expr.kind {
        ExprKind::Awaited { .. } => true,
        ExprKind::Call(callee, _) => callee.volatility() != Volatility::Immutable,
        ExprKind::Cast { arg, .. } => {
            let (from, to) = (as_text(types::plain_type(arg.ty)), as_text(expr.ty));
            from.oid != to.oid && !is_stable_cast(from, to)
        }
        _ => false,
    }
}
