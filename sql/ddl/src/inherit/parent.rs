//! INHERIT and NO INHERIT: a table takes over another parent, or gives one up.

use super::attach::check_triggers;
use super::errors::{
    cannot_inherit_from, check_same_kind, check_same_type, conflicting_check, inherited_twice,
};
use crate::Ddl;
use crate::related::parents_of;
use crate::table_facts::inheritable_checks;
use catalog::{Check, Column, Oid, Table, TableKind};
use grammar::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// `ALTER TABLE child INHERIT parent`.
    pub(crate) async fn inherit(&mut self, child: Oid, name: &ObjectName) -> SqlResult<()> {
        let parent = self.find_owned_table(name)?;
        self.fence_parent(parent.oid).await?;
        let parent = self.lock_table(parent.oid).await?;
        let child = self.lock_table(child).await?;

        check_can_join(&parent, &child)?;

        self.check_not_above(&parent, &child)?;
        check_triggers(&child, "an inheritance child", "in inheritance hierarchies")?;
        let mut new = (*child).clone();
        self.adopt(&parent, &mut new)?;
        self.replace_table(&child, new).await?;
        self.join_family(child.oid, &[parent]).await
    }

    /// `ALTER TABLE child NO INHERIT parent`.
    pub(crate) async fn disinherit(&mut self, child: Oid, name: &ObjectName) -> SqlResult<()> {
        // PostgreSQL asks for the owner of the child only.
        let parent = self.find_table(name)?;
        let child = self.lock_table(child).await?;
        if child.is_partition() {
            let message = "cannot change inheritance of a partition";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }

        if !child.parents.contains(&parent.oid) {
            let message = format!(
                "relation \"{}\" is not a parent of relation \"{}\"",
                parent.name, child.name
            );
            return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
        }

        self.fence_parent(parent.oid).await?;
        let parent = self.lock_table(parent.oid).await?;
        self.leave(&parent, child.oid).await
    }

    /// Notes in a table that it has a new parent, whose columns and checks it must have already.
    pub(super) fn adopt(&mut self, parent: &Table, child: &mut Table) -> SqlResult<()> {
        // Expressions are compared in the form in which the child would keep them.
        let known = child.clone();
        for column in parent.visible_columns() {
            let own =
                child.columns.iter_mut().find(|own| own.is_visible() && own.name == column.name);
            let Some(own) = own else {
                return Err(missing_in_child("column", &column.name));
            };
            check_same_type(column, &known, own)?;
            self.check_child_not_null(column, &known, own)?;
            self.check_generation(column, own)?;
            if parent.is_partitioned() && own.refuses_nulls() {
                own.not_null.is_inherited = Some(column.refuses_nulls());
            }

            // A partition has nothing of its own.
            own.is_inherited |= parent.is_partitioned();
        }

        // Queries on the parent read the rows of the child, so its checks have to hold for them.
        for check in inheritable_checks(parent) {
            let Some(own) = child.checks.iter_mut().find(|own| own.name == check.name) else {
                return Err(missing_in_child("constraint", &check.name));
            };
            let is_same = self.say_the_same((&own.expr, &known), (&check.expr, parent))?;
            check_same_check(check, &known.name, own, is_same)?;
            own.is_inherited |= parent.is_partitioned();
        }
        child.parents.push(parent.oid);
        Ok(())
    }

    /// A child computes the columns that its parent computes. In PostgreSQL 15 it may compute others too.
    pub(super) fn check_generation(&self, column: &Column, own: &Column) -> SqlResult<()> {
        let wrong = match (&column.generated, &own.generated) {
            (Some(_), None) => "must be a generated column",
            (None, Some(_)) if self.has_newer_generation(own) => "must not be a generated column",
            _ => return check_same_kind(sqlstate::DATATYPE_MISMATCH, column, own),
        };
        let message = format!("column \"{}\" in child table {wrong}", column.name);
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
    }

    pub(super) fn check_not_above(
        &mut self,
        parent: &Arc<Table>,
        child: &Arc<Table>,
    ) -> SqlResult<()> {
        // With `ALTER TABLE a INHERIT b`, `b` must not inherit from `a` already.
        let view = self.view();
        let mut above = vec![parent.clone()];
        while let Some(table) = above.pop() {
            if table.oid == child.oid {
                return Err(circular(parent, child));
            }
            above.extend(parents_of(&view.catalog, &table).cloned());
        }
        Ok(())
    }
}

fn check_can_join(parent: &Table, child: &Table) -> SqlResult<()> {
    let wrong = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));

    // A partition needs bounds, so it joins by ATTACH PARTITION only.
    if parent.is_partitioned() {
        return Err(cannot_inherit_from("partitioned table", parent));
    }
    if parent.is_partition() {
        return wrong("cannot inherit from a partition".to_owned());
    }
    if child.is_partition() {
        return wrong("cannot change inheritance of a partition".to_owned());
    }
    if child.is_partitioned() {
        return wrong("cannot change inheritance of partitioned table".to_owned());
    }

    // A temporary table ends with its session, but its children would stay.
    if parent.kind == TableKind::Temporary && child.kind != TableKind::Temporary {
        return Err(cannot_inherit_from("temporary relation", parent));
    }
    if child.parents.contains(&parent.oid) {
        return Err(inherited_twice(parent));
    }
    Ok(())
}

/// A check of a child has to be like the parent's. `name`: the child's; `is_same`: both conditions say the same.
fn check_same_check(check: &Check, name: &str, own: &Check, is_same: bool) -> SqlResult<()> {
    if !is_same {
        let message = format!(
            "child table \"{name}\" has different definition for check constraint \"{}\"",
            check.name
        );
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }

    // The child would not keep what the parent promises for all rows below it.
    match own.weakness(check) {
        Some(kind) => Err(conflicting_check(&check.name, kind, &format!("child table \"{name}\""))),
        None => Ok(()),
    }
}

fn missing_in_child(kind: &str, name: &str) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, format!("child table is missing {kind} \"{name}\""))
}

fn circular(parent: &Table, child: &Table) -> SqlError {
    let detail = format!("\"{}\" is already a child of \"{}\".", parent.name, child.name);
    SqlError::new(sqlstate::DUPLICATE_TABLE, "circular inheritance not allowed").with_detail(detail)
}
