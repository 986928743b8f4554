//! ATTACH and DETACH PARTITION: tables with rows become partitions, or cease to be.

use crate::Ddl;
use crate::attached::taken;
use crate::columns::constraint_name;
use crate::constraints::sort_checks;
use crate::messages::{action_refused, unsupported_for};
use crate::related::parents_of;
use crate::table_facts::{is_default_partition, refers_to};
use catalog::{Check, Column, Oid, PartitionStrategy, Relation, Table, TableKind, Trigger};
use grammar::ast::{DetachPartitionMode, ForValues, ObjectName};
use sql::deparse::partition_text::{checked_condition, stored_condition};
use sql::resolve::stored::columns_in;
use sql::state::errors::catalog_changed;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

fn check_partitioned(table: &Table, action: &str, is_18: bool) -> SqlResult<()> {
    match table.is_partitioned() {
        true => Ok(()),
        false if is_18 => Err(unsupported_for("tables", action_refused(action, &table.name))),
        false => {
            let message = format!("table \"{}\" is not partitioned", table.name);
            Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
        }
    }
}

impl Ddl<'_> {
    /// `ALTER TABLE parent ATTACH PARTITION name …`.
    pub(crate) async fn attach_partition(
        &mut self,
        parent: Oid,
        name: &ObjectName,
        values: &ForValues,
    ) -> SqlResult<()> {
        self.fence_parent(parent).await?;
        let parent = self.lock_table(parent).await?;
        check_partitioned(&parent, "ATTACH PARTITION", self.view.version.is_18())?;
        let child = self.attachable(name)?;
        self.view().need_owner(child.oid)?;

        self.check_may_become_partition(&parent, &child)?;
        self.check_not_referenced(&parent, &child)?;
        self.check_not_above(&parent, &child)?;
        check_triggers(&child, "a partition", "on partitions")?;
        self.check_trigger_names(&parent, &child)?;

        // No session may write rows while they are compared with the bounds. As in PostgreSQL, the default partition comes first.
        let view = self.view();
        if let Some(default) = view.catalog.children(&parent).find(|own| is_default_partition(own))
        {
            self.fence(default.oid).await?;
        }
        self.fence(child.oid).await?;
        let child = self.lock_table(child.oid).await?;
        check_known_columns(&parent, &child)?;
        if self.view.version.is_18() {
            check_no_identity(&child)?;
        }

        let bound = self.new_bound(&parent, &child.name, values).await?;
        let mut new = (*child).clone();
        self.adopt(&parent, &mut new)?;
        new.bound = Some(bound);
        let new = self.replace_table(&child, new).await?;

        // The check reads the bound from the catalog, where it is now.
        self.check_rows_belong(&new).await?;
        self.join_family(new.oid, &[parent]).await
    }

    /// The rows that a table has already lie within its bounds.
    async fn check_rows_belong(&mut self, partition: &Arc<Table>) -> SqlResult<()> {
        let view = self.view();
        let Some(condition) = checked_condition(&view.catalog, partition) else { return Ok(()) };
        self.expect_none_in_leaves(partition, &format!("NOT ({condition})"), row_out_of_bounds)
            .await
    }

    /// Reads each leaf whose constraints do not settle it, by its own name: a scan from above is pruned by the very bounds that are in question.
    pub(super) async fn expect_none_in_leaves(
        &mut self,
        table: &Arc<Table>,
        condition: &str,
        violation: impl Fn(&str, &str) -> SqlError + Send + Sync,
    ) -> SqlResult<()> {
        let mut left = vec![table.clone()];
        while let Some(table) = left.pop() {
            self.fence(table.oid).await?;
            let view = self.view();
            if table.is_partitioned() {
                left.extend(view.catalog.children(&table).cloned());
                continue;
            }

            // A check may have been dropped while the fence waited.
            let table = self.lock_table(table.oid).await?;
            if self.is_ruled_out(&table, condition) {
                continue;
            }

            let (name, schema) = (view.display_name(table.oid), self.schema_name(&table));
            let sql = format!("SELECT 1 FROM {name} WHERE {condition} LIMIT 1");
            self.expect_no_rows(&[table.oid], &sql, |_| violation(&schema, &table.name)).await?;
        }
        Ok(())
    }
}

fn row_out_of_bounds(schema: &str, name: &str) -> SqlError {
    let message = format!("partition constraint of relation \"{name}\" is violated by some row");
    SqlError::new(sqlstate::CHECK_VIOLATION, message).with_table(schema, name)
}

// Which tables can become partitions.

/// Why a table that lasts as long as the session cannot stand together with one that stays.
fn differs_in_duration(parent: &Table, child: &Table) -> Option<String> {
    let is_temporary = |table: &Table| table.kind == TableKind::Temporary;
    let (own, other) = match (is_temporary(child), is_temporary(parent)) {
        (true, false) => ("temporary", "permanent"),
        (false, true) => ("permanent", "temporary"),
        _ => return None,
    };
    Some(format!(
        "cannot attach a {own} relation as partition of {other} relation \"{}\"",
        parent.name
    ))
}

impl Ddl<'_> {
    fn attachable(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        match self.find(name)? {
            Relation::Table(child) if child.materialized.is_none() => Ok(child),
            other => {
                let message = action_refused("ATTACH PARTITION", other.name());
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
        }
    }

    fn check_may_become_partition(&mut self, parent: &Table, child: &Table) -> SqlResult<()> {
        let wrong = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        if child.is_partition() {
            return wrong(format!("\"{}\" is already a partition", child.name));
        }

        // Its columns come from its type, so they cannot come from a parent.
        if child.of_type != 0 {
            return wrong("cannot attach a typed table as partition".to_owned());
        }

        // A partition has one parent.
        if !child.parents.is_empty() {
            return wrong("cannot attach inheritance child as partition".to_owned());
        }

        if self.view().catalog.has_children(child) && !child.is_partitioned() {
            return wrong("cannot attach inheritance parent as partition".to_owned());
        }
        match differs_in_duration(parent, child) {
            Some(message) => wrong(message),
            None => Ok(()),
        }
    }
}

// What a table has that keeps it out of a family: columns, triggers, and keys that refer to it.

/// A trigger for rows that asks for transition tables keeps its table out of a family.
pub(super) fn check_triggers(child: &Table, what: &str, place: &str) -> SqlResult<()> {
    let found = child.triggers.iter().find(|trigger| has_row_transitions(trigger));
    let Some(trigger) = found else {
        return Ok(());
    };
    let (trigger, child) = (&trigger.name, &child.name);
    let message = format!("trigger \"{trigger}\" prevents table \"{child}\" from becoming {what}");
    let detail = format!("ROW triggers with transition tables are not supported {place}.");
    Err(SqlError::not_supported(message).with_detail(detail))
}

fn check_no_identity(child: &Table) -> SqlResult<()> {
    let Some(column) = child.visible_columns().find(|own| own.identity.is_some()) else {
        return Ok(());
    };
    let message = format!(
        "table \"{}\" being attached contains an identity column \"{}\"",
        child.name, column.name
    );
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail("The new partition may not contain an identity column."))
}

fn check_known_columns(parent: &Table, child: &Table) -> SqlResult<()> {
    let unknown = child.visible_columns().find(|own| parent.column_named(&own.name).is_none());
    if let Some(column) = unknown {
        let message = format!(
            "table \"{}\" contains column \"{}\" not found in parent \"{}\"",
            child.name, column.name, parent.name
        );
        let detail = "The new partition may contain only the columns present in parent.";
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail));
    }
    Ok(())
}

impl Ddl<'_> {
    /// The rows of a partition would refer to the partition itself.
    fn check_not_referenced(&mut self, parent: &Table, child: &Table) -> SqlResult<()> {
        if let Some(key) = parent.foreign_keys.iter().find(|key| key.references == child.oid) {
            let message = format!(
                "cannot attach table \"{}\" as a partition because it is referenced by foreign key \"{}\"",
                child.name, key.name
            );
            return Err(SqlError::not_supported(message));
        }

        // The partitions of the new partition become a part of the table too.
        let view = self.view();
        let mut below: Vec<_> = view.catalog.children(child).collect();
        while let Some(table) = below.pop() {
            if refers_to(parent, table.oid) {
                return Err(in_use(&table.name));
            }
            below.extend(view.catalog.children(table));
        }
        Ok(())
    }

    /// A partition gets the row triggers of the tables above it.
    fn check_trigger_names(&mut self, parent: &Arc<Table>, child: &Arc<Table>) -> SqlResult<()> {
        for own in &child.triggers {
            let is_same = |trigger: &Trigger| trigger.is_for_rows && trigger.name == own.name;
            if parent.triggers.iter().any(is_same) || self.inherited(parent, &own.name).is_some() {
                return Err(taken::<Trigger>(&own.name, &Relation::Table(child.clone())));
            }
        }

        let view = self.view();
        for below in view.catalog.children(child) {
            self.check_trigger_names(parent, below)?;
        }
        Ok(())
    }
}

fn has_row_transitions(trigger: &Trigger) -> bool {
    trigger.is_for_rows && (trigger.old_table.is_some() || trigger.new_table.is_some())
}

fn in_use(table: &str) -> SqlError {
    let message = format!(
        "cannot ALTER TABLE \"{table}\" because it is being used by active queries in this session"
    );
    SqlError::new(sqlstate::OBJECT_IN_USE, message)
}

// Partitions and children become tables of their own.

impl Ddl<'_> {
    /// `ALTER TABLE parent DETACH PARTITION name`.
    pub(crate) async fn detach_partition(
        &mut self,
        parent: Oid,
        name: &ObjectName,
        mode: Option<&DetachPartitionMode>,
    ) -> SqlResult<()> {
        let state = sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE;
        let parent = self.view().catalog.table(parent).cloned().ok_or_else(catalog_changed)?;
        check_partitioned(&parent, "DETACH PARTITION", self.view.version.is_18())?;
        if mode == Some(&DetachPartitionMode::Concurrently) {
            let view = self.view();

            // A detach changes the bounds of the default partition, which needs a lock.
            let mut partitions = view.catalog.children(&parent);
            if partitions.any(|partition| is_default_partition(partition)) {
                let message =
                    "cannot detach partitions concurrently when a default partition exists";
                return Err(SqlError::new(state, message));
            }
        }

        let child = self.find_table(name)?;
        if !child.is_partition() || !child.parents.contains(&parent.oid) {
            let message = format!(
                "relation \"{}\" is not a partition of relation \"{}\"",
                child.name, parent.name
            );
            return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
        }

        // CONCURRENTLY is done at once, so that nothing is ever left to be completed.
        if mode == Some(&DetachPartitionMode::Finalize) {
            let message = format!("cannot complete detaching partition \"{}\"", child.name);
            return Err(
                SqlError::new(state, message).with_detail("There's no pending concurrent detach.")
            );
        }

        self.fence_for_detach(&parent, &child, mode.is_some()).await?;
        let parent = self.lock_table(parent.oid).await?;
        let is_hashed = parent
            .partition_key
            .as_ref()
            .is_some_and(|key| key.strategy == PartitionStrategy::Hash);
        let child = self.lock_table(child.oid).await?;
        let bound = stored_condition(&self.view().catalog, &child);
        self.leave(&parent, child.oid).await?;

        // The condition of a hash partition names its parent, so it could not outlive that.
        match bound.filter(|_| mode.is_some() && !is_hashed) {
            Some(bound) => self.keep_bound(child.oid, bound).await,
            None => Ok(()),
        }
    }

    /// DETACH CONCURRENTLY leaves the bound as a check of the table. Its rows are known to satisfy that.
    async fn keep_bound(&mut self, table: Oid, expr: String) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        if old.checks.iter().any(|check| check.expr == expr && !check.is_not_valid) {
            return Ok(());
        }

        let column = match columns_in(&expr, &old).as_slice() {
            [one] => old.column(*one).map_or("", |column| &column.name),
            _ => "",
        };
        let name = constraint_name(&old, None, (column, "check"))?;
        let oid = self.new_oid_in(old.schema).await?;
        let mut new = (*old).clone();
        new.checks.push(Check { oid, name: name.clone(), expr, ..Check::default() });
        sort_checks(&mut new);
        self.replace_table(&old, new).await?;
        self.pass_check(table, &name).await
    }

    /// Makes a child a table of its own.
    pub(super) async fn leave(&mut self, parent: &Arc<Table>, child: Oid) -> SqlResult<()> {
        // Other sessions may be writing rows to the table by way of its parent.
        self.fence(child).await?;
        if self.view().catalog.table(child).is_some_and(|table| table.is_partitioned()) {
            self.fence_all_below(child, catalog::TableLock::AccessExclusive).await?;
        }
        let old = self.lock_table(child).await?;
        if old.is_partition() {
            self.forget_partition(&old).await?;
            self.forget_firings(&old).await?;
        }

        // The parent goes first: a foreign key of the child may refer to it, and gets a copy for each partition that is left.
        let old = self.lock_table(parent.oid).await?;
        let mut new = (*old).clone();
        self.list_children_without(&mut new, child);
        self.replace_table(&old, new).await?;

        let old = self.lock_table(child).await?;
        let mut new = (*old).clone();
        new.parents.retain(|oid| *oid != parent.oid);
        new.bound = None;

        // The table still inherits what it has from another parent.
        let view = self.view();
        let others: Vec<&Arc<Table>> = parents_of(&view.catalog, &new).collect();
        for column in &mut new.columns {
            column.is_inherited &= others.iter().any(|o| o.column_named(&column.name).is_some());
            if !others
                .iter()
                .filter_map(|o| o.column_named(&column.name))
                .any(Column::has_inheritable_not_null)
            {
                column.make_not_null_local();
            }
        }
        for check in &mut new.checks {
            let is_same = |known: &catalog::Check| known.name == check.name && !known.no_inherit;
            check.is_inherited &= others.iter().any(|other| other.checks.iter().any(is_same));
        }

        // The indexes stay, as the table's own.
        new.indexes.iter_mut().for_each(|index| index.parent = 0);
        let freed = self.free_foreign_keys(&mut new).await?;
        self.replace_table(&old, new).await?;
        self.renew_triggers(freed).await
    }
}
