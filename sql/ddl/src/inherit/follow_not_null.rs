//! The not-null constraints that children have from their parents.

use super::errors::conflicting_check;
use crate::Ddl;
use crate::constraints::not_null::inheritance_differs;
use crate::related::parents_of;
use crate::table_facts::is_in_primary_key;
use catalog::{Column, NotNull, NotNullSyntax, Oid, Table};
use grammar::ast::AlterColumnOperation::DropNotNull;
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

    /// Makes all tables below promise as much for a column as their parent does.
    pub(crate) async fn pass_not_null(&mut self, root: Oid, name: &str) -> SqlResult<()> {
        let mut parents = vec![root];
        while let Some(parent) = parents.pop() {
            let (parent, view) = (self.lock_table(parent).await?, self.view());
            let column = parent.column_named(name).filter(|own| own.has_inheritable_not_null());
            let Some(column) = column else { continue };

            for child in view.catalog.children(&parent) {
                self.inherit_not_null(&parent, column, child.oid).await?;
                parents.push(child.oid);
            }
        }
        Ok(())
    }

    async fn inherit_not_null(
        &mut self,
        parent: &Table,
        column: &Column,
        child: Oid,
    ) -> SqlResult<()> {
        let table = self.lock_table(child).await?;
        let Some(own) = table.column_named(&column.name) else { return Ok(()) };
        let position = table.position(own.id).unwrap_or_default();

        if !own.refuses_nulls() {
            let inherited = inherited_not_null(column, parent.not_null_name(column.id));
            let constraint = NotNull { is_not_valid: !column.is_not_null, ..inherited };
            self.store_not_null(child, position, constraint).await
        } else if own.not_null.no_inherit {
            let is_set = column.not_null.syntax == NotNullSyntax::Plain
                && !is_in_primary_key(parent, column.id);
            let code = if is_set {
                sqlstate::FEATURE_NOT_SUPPORTED
            } else {
                sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE
            };
            Err(inheritance_differs(code, &table, own))
        } else if column.is_not_null && !own.is_not_null {
            self.make_not_null_valid(child, position, own).await
        } else {
            Ok(())
        }
    }

    /// A table that was `before` passes on no not-null constraint for a column any more.
    pub(crate) async fn withdraw_not_null(&mut self, before: &Table, name: &str) -> SqlResult<()> {
        let Some(former) = before.column_named(name) else { return Ok(()) };
        if self.is_constraint(&former.not_null) && !former.has_inheritable_not_null() {
            return Ok(());
        }

        let mut parents = vec![before.oid];
        while let Some(parent) = parents.pop() {
            let (parent, view) = (self.lock_table(parent).await?, self.view());
            for child in view.catalog.children(&parent) {
                let table = self.lock_table(child.oid).await?;
                if self.lose_not_null(&parent, &table, former).await? {
                    parents.push(child.oid);
                }
            }
        }
        Ok(())
    }

    /// The parent's constraint on `former` is gone, or is NO INHERIT now. False if the child keeps its own.
    async fn lose_not_null(
        &mut self,
        parent: &Table,
        table: &Arc<Table>,
        former: &Column,
    ) -> SqlResult<bool> {
        let Some(own) = table.column_named(&former.name) else { return Ok(false) };
        let position = table.position(own.id).unwrap_or_default();
        let stays_above = parent.column_named(&own.name).is_some_and(Column::refuses_nulls);

        // PostgreSQL 15 does not know why a child has it.
        if !stays_above
            && !self.is_constraint(&former.not_null)
            && !self.is_constraint(&own.not_null)
        {
            return self
                .alter_column(table.oid, &own.name, &DropNotNull, true)
                .await
                .map(|()| true);
        }
        if !own.refuses_nulls() {
            return Ok(false);
        }
        if stays_above || is_in_primary_key(table, own.id) {
            return self
                .change_column(table, position, Column::make_not_null_local)
                .await
                .map(|()| false);
        }
        if !own.inherits_not_null() || self.is_not_null_above(table, &own.name) {
            return Ok(false);
        }
        self.drop_not_null(table, position).await.map(|()| true)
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
