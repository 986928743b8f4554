//! What existing rows have in a new column.

use super::{is_volatile, type_text};
use crate::ddl::Ddl;
use crate::ddl::rewrite::contains_nulls;
use crate::session::internal;
use catalog::{Sequence, Table};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Decides what existing rows have in a new column: a constant is kept in the descriptor; true
    /// when rows have to be written.
    pub(in crate::ddl) async fn fill_new_column(
        &mut self,
        old: &Arc<Table>,
        table: &mut Table,
        position: usize,
        sequences: &[Sequence],
    ) -> SqlResult<bool> {
        let column = table.columns[position].clone();

        // SERIAL, identity and generated columns have another value in each row.
        let is_computed = column.generated.is_some() || !sequences.is_empty();

        // Without a default of its own the column takes that of its domain.
        let of_domain = types::domain_of(column.ty.oid).and_then(|domain| domain.default.as_ref());
        let default = column.default.as_ref().or(of_domain);

        // Columns of other tables that hold rows of this one would lack the new value.
        if default.is_some() || is_computed {
            self.check_rows_not_stored(old)?;
        }

        match default {
            Some(default) if !is_computed && !is_volatile(default, &self.view().catalog) => {
                self.fill_with_constant(old, table, position, default).await?;
                Ok(false)
            }
            None if !is_computed => {
                self.leave_without_value(old, &column).await?;
                Ok(false)
            }
            _ => {
                // Rows that other sessions write meanwhile would lack the value.
                self.fence(old.oid).await?;
                Ok(true)
            }
        }
    }

    /// The rows have NULL in the new column, if they may.
    async fn leave_without_value(
        &mut self,
        old: &Arc<Table>,
        column: &catalog::Column,
    ) -> SqlResult<()> {
        if types::domain_of(column.ty.oid).is_some() {
            // The domain says whether the rows can have NULL there.
            let (ty, table) = (type_text(column.ty), self.view().display_name(old.oid));
            let sql = format!("SELECT 1 FROM {table} WHERE NULL::{ty} IS NOT NULL LIMIT 1");
            self.expect_no_rows(&sql, |_| SqlError::internal("NULL is a value")).await?;
        }
        self.forbid_nulls(old, column).await
    }

    /// Keeps a default without functions that change as the value of the rows that lack the column.
    async fn fill_with_constant(
        &mut self,
        old: &Arc<Table>,
        table: &mut Table,
        position: usize,
        default: &str,
    ) -> SqlResult<()> {
        let column = &table.columns[position];

        // The default is the same for all rows, so it is computed once.
        let view = self.view();
        let value =
            internal::value_in_column(self.shared, self.tx, &view, default, column.ty).await;
        let value = match value {
            // The domain refuses the value, which matters if there are rows.
            Err(error) if is_refused_by_domain(&error) => {
                return self.expect_empty(old, |_| error).await;
            }
            value => value?,
        };

        // Rows that lack the column have this value when they are read, so none has to be
        // written.
        if !matches!(value, Datum::Null) {
            let settings = types::Settings::default();
            let text = types::text::to_string(&value, column.ty, &settings);
            table.columns[position].missing = Some(text);
            return Ok(());
        }

        // `DEFAULT NULL` gives the rows no value, which NOT NULL does not allow.
        self.forbid_nulls(old, column).await
    }

    /// A NOT NULL column without a value for existing rows needs that there are none.
    async fn forbid_nulls(&mut self, old: &Arc<Table>, column: &catalog::Column) -> SqlResult<()> {
        if !column.is_not_null {
            return Ok(());
        }
        let (table, name) = (old.clone(), column.name.clone());
        let schema = self.schema_name(old);
        self.expect_empty(old, |_| contains_nulls(&schema, &table, &name)).await
    }

    /// Refuses a table with rows, and keeps others from writing any.
    async fn expect_empty(
        &mut self,
        table: &Arc<Table>,
        violation: impl FnOnce(&[Datum]) -> SqlError,
    ) -> SqlResult<()> {
        self.fence(table.oid).await?;
        let sql = format!("SELECT 1 FROM ONLY {} LIMIT 1", self.view().display_name(table.oid));
        self.expect_no_rows(&sql, violation).await
    }
}

fn is_refused_by_domain(error: &SqlError) -> bool {
    [sqlstate::CHECK_VIOLATION, sqlstate::NOT_NULL_VIOLATION].contains(&error.code)
}
