//! Changes of a table that the tables below it follow.
//!
//! ALTER TABLE changes the named table first, and then runs the action on each table below, whether or not it has
//! changed anything above. What the action has made there, such as a check with its chosen name, is passed down.

use super::errors::not_with_only;
use crate::Ddl;
use crate::related::{family_of, parents_of};
use crate::table_facts::{find_check, find_check_by_oid, inheritable_checks};
use catalog::{CatalogSnapshot, Check, Column, Oid, Table};
use grammar::ast::{
    AlterColumnOperation, AlterTableOperation, SourceChange, StorageChange, TableConstraint,
};
use sql::common::names::fold;
use std::collections::BTreeSet;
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
        let has_children = self.view().catalog.has_children(&before);
        self.need_owner_below(&before, operation, is_only)?;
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

    /// The role has to own the tables below that an action reaches. As in PostgreSQL, that does not hold for what a
    /// partition has as a copy (indexes, foreign keys, triggers, identity), nor for validation.
    pub(crate) fn need_owner_below(
        &mut self,
        table: &Table,
        operation: &AlterTableOperation,
        is_only: bool,
    ) -> SqlResult<()> {
        let view = self.view();
        if view.is_superuser || !view.catalog.has_children(table) {
            return Ok(());
        }

        // PostgreSQL 15 visits the partitions in spite of ONLY, to see that they have NOT NULL already.
        let visits_partitions = table.is_partitioned() && !view.version.is_18();
        let mut reached = Vec::new();
        if !is_only || visits_partitions {
            for column in made_not_null(table, operation) {
                reached.extend(self.reached_by_not_null(&view.catalog, table, &column));
            }
        }
        if !is_only {
            reached.extend(self.reached_by(&view.catalog, table, operation));
        }
        reached.into_iter().try_for_each(|oid| view.need_owner(oid))
    }

    fn reached_by_not_null(
        &self,
        catalog: &CatalogSnapshot,
        table: &Table,
        name: &str,
    ) -> Vec<Oid> {
        let has_it = |own: &Table| own.column_named(name).is_some_and(Column::refuses_nulls);
        match (self.view.version.is_18(), has_it(table)) {
            (true, true) => Vec::new(),
            (true, false) => gaining(catalog, table, has_it),
            (false, true) if table.is_partitioned() => Vec::new(),
            (false, _) => gaining(catalog, table, |_| false),
        }
    }

    /// The tables below that an action reaches, other than by a new NOT NULL.
    fn reached_by(
        &self,
        catalog: &CatalogSnapshot,
        table: &Table,
        operation: &AlterTableOperation,
    ) -> Vec<Oid> {
        use AlterColumnOperation::{DropDefault, DropNotNull, SetDefault};
        use AlterTableOperation as Op;
        use SourceChange::{DropExpression, SetExpression};

        let all = || gaining(catalog, table, |_| false);
        match operation {
            Op::AlterColumn { op: SetDefault(_) | DropDefault, .. }
            | Op::Storage(StorageChange::Statistics(..) | StorageChange::Storage(..))
            | Op::Source { change: SetExpression(_) | DropExpression { .. }, .. }
            | Op::SetType(_)
            | Op::RenameColumn { .. } => all(),
            Op::RenameConstraint { from, .. } if self.passes_constraint(table, &fold(from)) => {
                all()
            }

            Op::AddColumn { column_def, .. } => {
                let has_it = |own: &Table| own.column_named(&fold(&column_def.name)).is_some();
                if has_it(table) { Vec::new() } else { gaining(catalog, table, has_it) }
            }
            Op::AddConstraint { constraint: TableConstraint::Check(new), .. }
                if !new.no_inherit =>
            {
                let name = new.name.as_ref().map(fold);
                let has_it =
                    |own: &Table| name.as_ref().is_some_and(|name| find_check(own, name).is_some());
                if has_it(table) { Vec::new() } else { gaining(catalog, table, has_it) }
            }
            Op::AlterConstraint { name, change } if change.no_inherit == Some(false) => {
                let column =
                    self.find_not_null(table, &fold(name), false).map(|at| &table.columns[at]);
                if column.is_some_and(|own| own.not_null.no_inherit) {
                    gaining(catalog, table, |_| true)
                } else {
                    Vec::new()
                }
            }

            Op::DropColumn { column_name, .. } => losing(catalog, table, |own| {
                own.column_named(&fold(column_name)).map(|column| column.is_inherited)
            }),
            Op::AlterColumn { op: DropNotNull, .. } if !self.view.version.is_18() => all(),
            Op::AlterColumn { column_name, op: DropNotNull } => {
                losing_not_null(catalog, table, &fold(column_name))
            }
            Op::DropConstraint { name, if_exists, .. } => {
                match self.find_not_null(table, &fold(name), *if_exists) {
                    Some(at) if !self.is_constraint(&table.columns[at].not_null) => all(),
                    Some(at) => losing_not_null(catalog, table, &table.columns[at].name),
                    None => losing(catalog, table, |own| {
                        let check = find_check(own, &fold(name)).filter(|check| !check.no_inherit);
                        check.map(|check| check.is_inherited)
                    }),
                }
            }
            _ => Vec::new(),
        }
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
            Op::DropColumn { .. } => self.leave_generated_columns(&family).await,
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

        let view = self.view();
        for child in view.catalog.children(after).filter(|_| has_lost) {
            let old = self.lock_table(child.oid).await?;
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

    /// A child that declares a dropped column itself also keeps those generated from it. A dump must know them as its own.
    async fn leave_generated_columns(&mut self, family: &[Oid]) -> SqlResult<()> {
        for child in &family[1..] {
            let (old, view) = (self.lock_table(*child).await?, self.view());
            let is_left = |column: &Column| {
                column.is_visible()
                    && column.is_inherited
                    && parents_of(&view.catalog, &old)
                        .all(|own| own.column_named(&column.name).is_none())
            };

            if old.columns.iter().any(&is_left) {
                let mut new = (*old).clone();
                new.columns.iter_mut().for_each(|own| own.is_inherited &= !is_left(own));
                self.replace_table(&old, new).await?;
            }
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
            for child in view.catalog.children(after).filter(|_| must_follow) {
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

/// The columns that an action gives a NOT NULL which children inherit.
fn made_not_null(table: &Table, operation: &AlterTableOperation) -> Vec<String> {
    let constraint = match operation {
        AlterTableOperation::AlterColumn { column_name, op: AlterColumnOperation::SetNotNull } => {
            return vec![fold(column_name)];
        }
        AlterTableOperation::AddConstraint { constraint, .. } => constraint,
        _ => return Vec::new(),
    };

    match constraint {
        TableConstraint::NotNull(new) if !new.no_inherit => vec![fold(&new.column)],
        TableConstraint::PrimaryKey(key) => key.columns.iter().map(fold).collect(),
        TableConstraint::UsingIndex(using) if using.is_primary => {
            let index = table.indexes.iter().filter(|index| index.name == fold(&using.index_name));
            let keys = index.flat_map(|index| &index.columns);
            keys.filter_map(|key| table.column(key.column)).map(|own| own.name.clone()).collect()
        }
        _ => Vec::new(),
    }
}

/// The tables below that are offered something new. One that has it already does not pass it on.
fn gaining(catalog: &CatalogSnapshot, table: &Table, has_it: impl Fn(&Table) -> bool) -> Vec<Oid> {
    let (mut found, mut seen, mut open) = (Vec::new(), BTreeSet::new(), vec![table]);
    while let Some(parent) = open.pop() {
        for child in catalog.children(parent).filter(|child| seen.insert(child.oid)) {
            found.push(child.oid);
            open.extend((!has_it(child)).then_some(&**child));
        }
    }
    found
}

/// The tables below that lose something with `table`. `is_inherited` is `None` for one that lacks it.
fn losing(
    catalog: &CatalogSnapshot,
    table: &Table,
    is_inherited: impl Fn(&Table) -> Option<bool>,
) -> Vec<Oid> {
    let (mut found, mut gone) = (Vec::new(), BTreeSet::from([table.oid]));
    let mut open = Vec::from_iter(is_inherited(table).map(|_| table));
    while let Some(parent) = open.pop() {
        for child in catalog.children(parent) {
            let stays = parents_of(catalog, child)
                .any(|other| !gone.contains(&other.oid) && is_inherited(other).is_some());
            if is_inherited(child) == Some(true) && !stays && gone.insert(child.oid) {
                found.push(child.oid);
                open.push(child);
            }
        }
    }
    found
}

fn losing_not_null(catalog: &CatalogSnapshot, table: &Table, name: &str) -> Vec<Oid> {
    losing(catalog, table, |own| {
        let column = own.column_named(name).filter(|column| column.has_inheritable_not_null());
        column.map(Column::inherits_not_null)
    })
}

fn passes_check(table: &Table, name: &str) -> bool {
    find_check(table, name).is_some_and(|check| !check.no_inherit)
}
