//! Hidden columns that hold the values of indexed expressions.

use crate::ddl::Ddl;
use crate::ddl::rewrite::{Changed, RowChange};
use crate::session::stored::expression_text;
use binder::Stored;
use catalog::{ColumnId, Table};
use executor::{Kv, RowExpr};
use sqlparser::ast::Expr;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// The column that holds an expression: one that another index has, or a new one.
    pub(super) fn computed_column(
        &mut self,
        table: &mut Table,
        expr: &Expr,
    ) -> SqlResult<ColumnId> {
        let ty = self.check_expression(expr, Some(table), Stored::Index, SqlType::UNKNOWN)?;
        if ty.oid == types::oid::RECORD {
            let message = "column \"row\" has pseudo-type record";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let text = self.stored_text(expr, Some(table), ty)?;

        // Indexes on the same expression share its column.
        let known = table.computed_columns().find(|c| c.generated.as_ref() == Some(&text));
        if let Some(known) = known {
            return Ok(known.id);
        }

        // The name tells definitions whether the expression needs parentheses.
        let shown = expression_text(&self.view(), &text, Some(table), false)?;
        let shown = if matches!(expr, Expr::Function(_)) { shown } else { format!("({shown})") };
        Ok(table.add_computed(&shown, ty, text))
    }

    /// Calls the columns that indexes on expressions hold like these expressions.
    pub(in crate::ddl) fn name_computed(&mut self, table: &mut Table) -> SqlResult<()> {
        let known = table.clone();
        for column in table.columns.iter_mut().filter(|column| column.is_hidden) {
            let Some(stored) = &column.generated else { continue };
            let text = expression_text(&self.view(), stored, Some(&known), false)?;
            column.name = if column.name.starts_with('(') { format!("({text})") } else { text };
        }
        Ok(())
    }

    /// Writes every row of the table anew, with its new columns at the end, and all indexes.
    pub(in crate::ddl) async fn compute_columns(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
    ) -> SqlResult<()> {
        // pg_dump makes the indexes of a materialized view before its rows.
        if old.materialized.as_ref().is_some_and(|materialized| !materialized.is_populated) {
            return self.replace_table(old, table).await.map(|_| ());
        }

        let mut columns = Vec::new();
        for column in &table.columns[old.columns.len()..] {
            let stored = column.generated.as_deref().unwrap_or_default();
            let text = expression_text(&self.view(), stored, Some(old), false)?;
            columns.push(self.row_expression(old, &text)?);
        }

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        self.move_storage(&mut table).await?;
        let new = self.replace_table(old, table).await?;
        self.rewrite(old, &new, &mut AddColumns(columns)).await
    }
}

/// Puts the values of expressions behind a row.
struct AddColumns(Vec<RowExpr>);

impl RowChange for AddColumns {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn Kv) -> Changed<'a> {
        Box::pin(async move {
            // All expressions read the row as it was, so their values are added at the end.
            let mut values = Vec::with_capacity(self.0.len());
            for expr in &mut self.0 {
                values.push(expr.value(&row, &mut *txn).await?);
            }
            row.extend(values);
            Ok(row)
        })
    }
}
