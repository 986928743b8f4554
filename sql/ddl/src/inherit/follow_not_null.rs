//! The not-null constraints that children have from their parents.

use super::errors::conflicting_check;
use crate::Ddl;
use crate::constraints::not_null::inheritance_differs;
use crate::related::parents_of;
use crate::table_facts::is_in_primary_key;
use catalog::{Column, NotNull, NotNullSyntax, Oid, Table};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// The constraint that a child gets from a column of its parent, where it has this name.
pub(super) fn inherited_not_null(column: &Column, name: String) -> NotNull {
    NotNull { name, syntax: column.not_null.syntax, is_inherited: Some(true), ..NotNull::default() }
}

impl Ddl<'_> {
    /// True if a parent passes on a not-null constraint for a column.
    pub(crate) fn is_not_null_above(&mut self, table: &Table, column: &str) -> bool {
        let view = self.view();
        parents_of(&view.catalog, table)
            .any(|parent| parent.column_named(column).is_some_and(Column::has_inheritable_not_null))
    }

    /// Does to the column at a position of a child what was done to the constraint of the parent's.
    pub(super) async fn follow_not_null(
        &mut self,
        (before, old): (&Table, &Column),
        (after, new): (&Table, &Column),
        child: Oid,
        position: usize,
    ) -> SqlResult<()> {
        let table = self.lock_table(child).await?;
        let own = &table.columns[position];
        let name = after.not_null_name(new.id);

        match (old.has_inheritable_not_null(), new.has_inheritable_not_null(), own.refuses_nulls())
        {
            (false, true, false) => {
                let constraint =
                    NotNull { is_not_valid: !new.is_not_null, ..inherited_not_null(new, name) };
                self.store_not_null(child, position, constraint).await
            }
            (false, true, true) if own.not_null.no_inherit => {
                let is_set = new.not_null.syntax == NotNullSyntax::Plain
                    && !is_in_primary_key(after, new.id);
                let code = if is_set {
                    sqlstate::FEATURE_NOT_SUPPORTED
                } else {
                    sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE
                };
                Err(inheritance_differs(code, &table, own))
            }
            (_, true, true) if new.is_not_null && !own.is_not_null => {
                self.make_not_null_valid(child, position, own).await
            }
            (true, true, true) => {
                let former = before.not_null_name(old.id);
                if former == name || former != table.not_null_name(own.id) {
                    return Ok(());
                }
                self.check_not_null_name(&table, &name)?;
                self.change_column(&table, position, |own| own.not_null.name = name).await
            }
            (true, false, true) => self.lose_not_null(&table, position, old, new).await,
            _ => Ok(()),
        }
    }

    /// The parent's constraint is gone, or is NO INHERIT now.
    async fn lose_not_null(
        &mut self,
        table: &Arc<Table>,
        position: usize,
        old: &Column,
        new: &Column,
    ) -> SqlResult<()> {
        let own = &table.columns[position];
        if new.refuses_nulls() || is_in_primary_key(table, own.id) {
            return self.change_column(table, position, Column::make_not_null_local).await;
        }

        // PostgreSQL 15 does not know why a child has it.
        let has_reason = !own.inherits_not_null() || self.is_not_null_above(table, &own.name);
        if has_reason && (self.is_constraint(&old.not_null) || self.is_constraint(&own.not_null)) {
            return Ok(());
        }
        self.change_column(table, position, |own| own.set_not_null(None)).await
    }

    /// A table that becomes a child has to promise as much as its parent.
    pub(super) fn check_child_not_null(
        &self,
        column: &Column,
        child: &Table,
        own: &Column,
    ) -> SqlResult<()> {
        if !column.has_inheritable_not_null() {
            return Ok(());
        }
        let place = format!("child table \"{}\"", child.name);
        if !own.refuses_nulls() {
            let place =
                if self.is_constraint(&column.not_null) { place.as_str() } else { "child table" };
            let message = format!("column \"{}\" in {place} must be marked NOT NULL", column.name);
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }

        let kind = match own.not_null {
            NotNull { no_inherit: true, .. } => "non-inherited",
            NotNull { is_not_valid: true, .. } if column.is_not_null => "NOT VALID",
            _ => return Ok(()),
        };
        Err(conflicting_check(&child.not_null_name(own.id), kind, &place))
    }
}
