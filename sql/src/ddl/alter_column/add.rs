//! ALTER TABLE … ADD COLUMN.

use crate::ddl::Ddl;
use crate::ddl::columns::{check_not_inside, is_made_of, next_value_of};
use crate::ddl::place::unplaced;
use crate::ddl::rename::column_exists;
use crate::ddl::rewrite::{Changed, RowChange};
use crate::ddl::type_kinds::default_of_domain;
use crate::session::names::fold;
use crate::session::stored::expression_text;
use catalog::{Descriptor, Table};
use executor::{Kv, RowExpr};
use sqlparser::ast::ColumnDef;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    /// Other tables may have columns whose values are rows of this one: those would stay as they are.
    pub(in crate::ddl) fn check_rows_not_stored(&mut self, table: &Table) -> SqlResult<()> {
        let view = self.view();
        for other in view.catalog.tables().filter(|_| table.row_type != 0) {
            if let Some(column) =
                other.visible_columns().find(|column| is_made_of(column.ty.oid, table.row_type))
            {
                return Err(row_type_in_use(&table.name, &other.name, &column.name));
            }
        }
        Ok(())
    }

    /// Gives every row the value of a new column, which is the last one. `old`: the table without it. Triggers and
    /// rules have no part in this.
    pub(in crate::ddl) async fn fill_rows(
        &mut self,
        old: &Arc<Table>,
        new: &Arc<Table>,
    ) -> SqlResult<()> {
        let Some(column) = new.columns.last() else { return Ok(()) };
        let view = self.view();
        let text = match (&column.generated, &column.default, column.sequence) {
            (Some(stored), ..) => expression_text(&view, stored, Some(old), false)?,
            (None, Some(default), _) => default.clone(),
            (None, None, Some(sequence)) => next_value_of(sequence),
            (None, None, None) => {
                default_of_domain(column.ty.oid).unwrap_or_else(|| "NULL".to_owned())
            }
        };
        let expr = self.row_expression(old, &format!("({text})"))?;
        let mut change = NewColumn { expr, to: column.ty, settings: self.shared.settings() };

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        let mut table = (**new).clone();
        self.move_storage(&mut table).await?;
        let table = self.replace_table(new, table).await?;
        self.rewrite(old, &table, &mut change).await
    }
}

/// Puts the value of a new column behind the others.
struct NewColumn {
    expr: RowExpr,
    to: SqlType,
    settings: Settings,
}

impl RowChange for NewColumn {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn Kv) -> Changed<'a> {
        Box::pin(async move {
            let value = self.expr.value(&row, txn).await?;
            row.push(types::cast::cast(value, self.expr.ty(), self.to, false, &self.settings)?);
            Ok(row)
        })
    }
}

impl Ddl<'_> {
    pub(in crate::ddl) async fn add_column(
        &mut self,
        oid: catalog::Oid,
        def: &ColumnDef,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        if !self.is_new_column(&old, &fold(&def.name), if_not_exists)? {
            return Ok(());
        }

        let plan = self.plan_column(&old.name, def)?;

        // `ALTER TABLE t ADD COLUMN c t` would put rows of the table into themselves.
        check_not_inside(&old.name, old.row_type, plan.column.ty)?;
        let mut table = (*old).clone();
        let position = self.place_column(&mut table, plan.column.clone())?;
        let constraints = plan.constraints.clone();

        // Names of new sequences, which the catalog does not show yet.
        let mut taken = BTreeSet::new();
        let plans = [(position, plan)];
        let sequences = self.finish_columns(&mut table, &plans, &mut taken).await;
        let sequences = sequences.map_err(unplaced)?;
        let is_filled = self.fill_new_column(&old, &mut table, position, &sequences).await?;

        // The statements below have to find the column in the catalog.
        let new = self.replace_table(&old, table).await?;

        // The sequence has to be there before rows take their values from it.
        for sequence in sequences {
            self.create(Descriptor::Sequence(Arc::new(sequence))).await?;
        }

        if is_filled {
            self.fill_rows(&old, &new).await?;
        }

        // Constraints come last: they check the values that the rows have now.
        for constraint in &constraints {
            self.add_constraint_to(oid, constraint, false).await?;
        }
        Ok(())
    }

    /// False, with a notice, for a column that is there and that the statement names with IF NOT EXISTS.
    fn is_new_column(&self, old: &Table, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        if old.column_named(name).is_none() {
            return Ok(true);
        }

        // `ADD COLUMN IF NOT EXISTS a` keeps a column `a` of any type.
        self.skip_if_not_exists(column_exists(name, &old.name), if_not_exists)?;
        Ok(false)
    }
}

/// The error for a change of a table whose rows are the values of a column of `other`.
fn row_type_in_use(table: &str, other: &str, column: &str) -> SqlError {
    SqlError::not_supported(format!(
        "cannot alter table \"{table}\" because column \"{other}.{column}\" uses its row type"
    ))
}
