//! Changes of a table that the tables below it follow.
//!
//! ALTER TABLE changes the named table first. What has changed is then read from its two descriptors, before
//! and after, and done to each child: a new column, another name, a dropped index.

use super::errors::not_with_only;
use super::only::check_only;
use crate::Ddl;
use crate::related::{children_of, has_children, parents_of};
use crate::table_facts::find_check_by_oid;
use base::BoxFuture;
use catalog::{Check, Column, Oid, Table};
use grammar::ast::{AlterTableOperation, Expr};
use sql::resolve::statement_context::StatementContext;
use std::collections::BTreeSet;
use std::sync::Arc;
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
        self.alter_operation(oid, operation, is_only).await?;
        self.finish_family(before, is_only, &[]).await
    }

    /// After a change of a table: what becomes of those below it. `before`: the table as it was. `usings`: how
    /// values get another type, by column.
    pub(crate) async fn finish_family(
        &mut self,
        before: Arc<Table>,
        is_only: bool,
        usings: &[(String, &Expr)],
    ) -> SqlResult<()> {
        let (oid, view) = (before.oid, self.view());
        if !has_children(&view.catalog, &before) {
            return Ok(());
        }

        // What has changed tells whether ONLY is allowed.
        if is_only {
            let after = self.lock_table(oid).await?;
            check_only(&before, &after)?;
            self.check_values_below(&before, &after)?;
            self.leave_columns(&before, &after).await?;
            return self.leave_partitions_out(&before, oid).await;
        }
        self.follow(before, usings).await
    }

    /// Does to the children of a table what was done to it. `usings` is how values get another type, by column.
    pub(crate) fn follow<'a>(
        &'a mut self,
        before: Arc<Table>,
        usings: &'a [(String, &'a Expr)],
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let view = self.view();
            let Some(after) = view.catalog.table(before.oid).cloned() else { return Ok(()) };
            for child in &after.children {
                // Dropped children are still in the list.
                if view.catalog.table(*child).is_none() {
                    continue;
                }

                // The tables below the child follow what this step does to it.
                let child_before = self.lock_table(*child).await?;
                self.follow_columns(&before, &after, *child, usings).await?;
                self.follow_checks(&before, &after, *child).await?;

                // Only partitions share indexes and foreign keys with the table above.
                if after.is_partitioned() {
                    self.follow_indexes(&before, &after, *child).await?;
                    self.complete_partition(&after, *child, false).await?;
                }
                self.follow(child_before, usings).await?;
            }
            Ok(())
        })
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

    /// A column that comes from unrelated parents too cannot change with one of them.
    pub(super) fn check_one_line(
        &mut self,
        table: &Table,
        parent: &Table,
        column: &str,
        verb: &str,
    ) -> SqlResult<()> {
        let view = self.view();

        let own = line_of(&view, parent);
        let others = parents_of(&view.catalog, table);
        let mut others = others.filter(|other| other.column_named(column).is_some());
        // Parents with a common ancestor change together.
        if others.all(|other| !line_of(&view, other).is_disjoint(&own)) {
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

/// A table and all that it inherits from.
fn line_of(view: &StatementContext, table: &Table) -> BTreeSet<Oid> {
    let mut above = vec![table.oid];
    let mut at = 0;
    while let Some(oid) = above.get(at).copied() {
        at += 1;
        above.extend(view.catalog.table(oid).iter().flat_map(|table| &table.parents));
    }
    above.into_iter().collect()
}
