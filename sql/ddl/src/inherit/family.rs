//! Changes of a table that the tables below it follow.
//!
//! ALTER TABLE changes the named table first, and then runs the action on each table below, whether or not it has
//! changed anything above. What the action has made there, such as a check with its chosen name, is passed down.

use super::errors::not_with_only;
use crate::Ddl;
use crate::related::{children_of, family_of, has_children, parents_of};
use crate::table_facts::{find_check, find_check_by_oid, inheritable_checks};
use catalog::{Check, Column, Oid, Table};
use grammar::ast::{AlterColumnOperation, AlterTableOperation, StorageChange, TableConstraint};
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// One operation of ALTER TABLE on a table that is part of a family.
    pub(crate) async fn alter_family(
        &mut self,
        oid: Oid,
        operation: &AlterTableOperation,
        is_only: bool,
    ) -> SqlResult<()> {
        let before = self.lock_table(oid).await?;
        self.check_inherited(&before, operation)?;
        self.check_new_foreign_key(&before, operation, is_only)?;
        let has_children = has_children(&self.view().catalog, &before);
        if has_children && is_only {
            self.check_only(&before, operation)?;
        }
        self.alter_operation(oid, operation, is_only).await?;
        if !has_children {
            return Ok(());
        }

        let after = self.lock_table(oid).await?;
        if !is_only {
            return Box::pin(self.alter_children(&before, &after, operation)).await;
        }
        self.check_values_below(&before, &after)?;
        self.leave_columns(&before, &after).await?;
        self.leave_partitions_out(&before, oid).await
    }

    /// Runs an action on the tables below the one that it has taken from `before` to `after`. Dropped columns, indexes
    /// and foreign keys take their counterparts with them as dependents.
    async fn alter_children(
        &mut self,
        before: &Table,
        after: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterColumnOperation::{DropDefault, DropNotNull, SetDefault, SetNotNull};
        use AlterTableOperation as Op;

        let family = family_of(&self.view().catalog, after.oid);
        match operation {
            Op::AlterColumn { op: SetDefault(_) | DropDefault, .. }
            | Op::Storage(StorageChange::Statistics(..) | StorageChange::Storage(..)) => {
                for child in &family[1..] {
                    self.alter_operation(*child, operation, true).await?;
                }
                Ok(())
            }
            Op::RenameColumn { from, to } => {
                self.rename_below(&family, &fold(from), &fold(to)).await
            }
            Op::AddColumn { column_def, .. } => match fold(&column_def.name) {
                name if before.column_named(&name).is_some() => Ok(()),
                name => self.pass_column(after.oid, &name).await,
            },
            Op::AlterColumn { column_name, op: SetNotNull } => {
                self.pass_not_null(after.oid, &fold(column_name)).await
            }
            Op::AlterColumn { column_name, op: DropNotNull } => {
                self.withdraw_not_null(before, &fold(column_name)).await
            }

            Op::AddConstraint { constraint, .. } => {
                self.pass_constraint(before, after, constraint).await
            }
            Op::DropConstraint { name, if_exists, .. } => {
                match self.find_not_null(before, &fold(name), *if_exists) {
                    Some(at) => self.withdraw_not_null(before, &before.columns[at].name).await,
                    None if passes_check(before, &fold(name)) => {
                        self.withdraw_check(after.oid, &fold(name)).await
                    }
                    None => Ok(()),
                }
            }
            Op::RenameConstraint { from, to } => {
                self.rename_constraint_below(before, &family, &fold(from), &fold(to)).await
            }
            Op::ValidateConstraint(name) => match self.find_not_null(after, &fold(name), false) {
                Some(at) => self.pass_not_null(after.oid, &after.columns[at].name).await,
                None => Ok(()),
            },
            _ => Ok(()),
        }
    }

    /// Gives the tables below a constraint that their parent has got.
    async fn pass_constraint(
        &mut self,
        before: &Table,
        after: &Table,
        constraint: &TableConstraint,
    ) -> SqlResult<()> {
        let is_new = |check: &&Check| find_check_by_oid(before, check.oid).is_none();
        if let Some(check) = inheritable_checks(after).find(is_new) {
            return self.pass_check(after.oid, &check.name).await;
        }

        let is_primary = match constraint {
            TableConstraint::NotNull(written) => {
                return self.pass_not_null(after.oid, &fold(&written.column)).await;
            }
            TableConstraint::UsingIndex(using) => using.is_primary,
            other => matches!(other, TableConstraint::PrimaryKey(_)),
        };

        // A child that merely inherits gets no index, but the NOT NULL of a primary key.
        let keys = after.indexes.iter().filter(|index| is_primary && index.is_primary);
        let columns =
            keys.flat_map(|index| &index.columns).filter_map(|key| after.column(key.column));
        for name in columns.map(|column| &column.name).collect::<Vec<_>>() {
            self.pass_not_null(after.oid, name).await?;
        }
        self.complete_partitions(after.oid).await
    }

    /// RENAME CONSTRAINT for the tables of a family but the first, which was `before`.
    async fn rename_constraint_below(
        &mut self,
        before: &Table,
        family: &[Oid],
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        if !self.passes_constraint(before, from) {
            return Ok(());
        }

        for child in &family[1..] {
            let (table, view) = (self.lock_table(*child).await?, self.view());
            let mut others = parents_of(&view.catalog, &table).filter(|p| !family.contains(&p.oid));
            if others.any(|other| self.passes_constraint(other, from)) {
                let message = format!("cannot rename inherited constraint \"{from}\"");
                return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
            }

            // A child that had a not-null constraint of its own has another name for it.
            if self.passes_constraint(&table, from) {
                self.rename_constraint(*child, from, to.to_owned()).await?;
            }
        }
        Ok(())
    }

    /// True if the children of a table have its check or not-null constraint of this name.
    pub(super) fn passes_constraint(&self, table: &Table, name: &str) -> bool {
        match self.find_not_null(table, name, false) {
            Some(at) => table.columns[at].has_inheritable_not_null(),
            None => passes_check(table, name),
        }
    }

    /// Columns and checks that a table has lost alone are its children's own from then on.
    async fn leave_columns(&mut self, before: &Table, after: &Table) -> SqlResult<()> {
        let is_lost = |column: &&Column| {
            !column.is_dropped && after.column(column.id).is_none_or(|now| now.is_dropped)
        };
        let lost: Vec<&Column> = before.columns.iter().filter(is_lost).collect();
        let is_lost = |check: &&Check| find_check_by_oid(after, check.oid).is_none();
        let checks: Vec<&Check> = before.checks.iter().filter(is_lost).collect();
        let is_freed = |column: &&Column| {
            column.refuses_nulls() && after.column(column.id).is_none_or(|now| !now.refuses_nulls())
        };
        let freed: Vec<&Column> = before.visible_columns().filter(is_freed).collect();
        let has_lost = !lost.is_empty() || !freed.is_empty() || !checks.is_empty();

        for child in after.children.iter().filter(|_| has_lost) {
            // Dropped children are still in the list.
            if self.view().catalog.table(*child).is_none() {
                continue;
            }

            let old = self.lock_table(*child).await?;
            let mut new = (*old).clone();
            for column in &lost {
                // This holds for a column of another parent, too: it stays when that one drops it.
                let own = new.columns.iter_mut().find(|own| own.name == column.name);
                own.into_iter().for_each(|own| own.is_inherited = false);
            }
            for column in &freed {
                new.columns
                    .iter_mut()
                    .filter(|own| own.name == column.name)
                    .for_each(Column::make_not_null_local);
            }
            for check in &checks {
                let own = new.checks.iter_mut().filter(|own| own.name == check.name);
                own.for_each(|own| own.is_inherited = false);
            }
            self.replace_table(&old, new).await?;
        }
        Ok(())
    }

    /// A column that must have values in a partitioned table must have them in the partitions.
    fn check_values_below(&mut self, before: &Table, after: &Table) -> SqlResult<()> {
        let view = self.view();
        let promise = |column: &Column| (column.has_inheritable_not_null(), column.is_not_null);
        let promises_more = |column: &&Column| {
            column.has_inheritable_not_null()
                && before.column(column.id).is_some_and(|old| promise(old) < promise(column))
        };
        for column in after.visible_columns().filter(promises_more) {
            // In PostgreSQL 15 only partitions have to follow: another child may have NULL there.
            let must_follow = after.is_partitioned() || self.is_constraint(&column.not_null);
            for child in children_of(&view.catalog, after).filter(|_| must_follow) {
                if child
                    .column_named(&column.name)
                    .is_none_or(|own| promise(own) >= promise(column))
                {
                    continue;
                }

                let message = "constraint must be added to child tables too";
                let detail = format!(
                    "Column \"{}\" of relation \"{}\" is not already NOT NULL.",
                    column.name, child.name
                );
                return Err(not_with_only(message).with_detail(detail));
            }
        }
        Ok(())
    }

    /// A column that also comes from a parent outside of the altered `family` cannot change.
    pub(crate) fn check_one_line(
        &mut self,
        table: &Table,
        family: &[Oid],
        column: &str,
        verb: &str,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut others = parents_of(&view.catalog, table).filter(|own| !family.contains(&own.oid));
        if others.all(|other| other.column_named(column).is_none()) {
            return Ok(());
        }

        let message = match verb {
            "rename" => format!("cannot rename inherited column \"{column}\""),
            _ => {
                format!("cannot alter inherited column \"{column}\" of relation \"{}\"", table.name)
            }
        };
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }

    /// Whether a table that this one inherits from has a column of this name.
    pub(crate) fn is_in_a_parent(&mut self, table: &Table, column: &str) -> bool {
        let view = self.view();
        parents_of(&view.catalog, table).any(|parent| parent.column_named(column).is_some())
    }
}

fn passes_check(table: &Table, name: &str) -> bool {
    find_check(table, name).is_some_and(|check| !check.no_inherit)
}
