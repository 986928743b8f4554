//! ALTER TABLE: one operation after the other on the table's descriptor.

use super::messages::{action_refused, not_of_kind, system_catalog, unsupported_for};
use super::passes::{Step, steps};
use super::related::tables_needing;
use super::table_facts::refers_to;
use super::writers::{lets_others_lock_rows, lets_others_write};
use super::{Ddl, typed, view_options};
use catalog::acl::right;
use catalog::{Descriptor, NameKind, Oid, Relation, Table, TableKind, TableLock};
use grammar::utility::trigger::Firing;
use grammar::utility::{SourceChange, TableChange};
use grammar::{StorageChange, storage_change};
use sql::common::missing::missing_relation;
use sql::common::names::{fold, simple};
use sql::locks::fence_wait;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::name_taken;
use sqlparser::ast::{
    AlterColumnOperation, AlterTable, AlterTableOperation, DropBehavior, RenameTableNameKind,
};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn alter_table(&mut self, alter: &AlterTable) -> SqlResult<String> {
        let changes: Vec<_> = alter.operations.iter().cloned().map(TableChange::Plain).collect();
        self.change_table(alter, &changes).await?;
        Ok("ALTER TABLE".to_owned())
    }

    /// Carries out these actions on the table that `alter` names.
    pub(super) async fn change_table(
        &mut self,
        alter: &AlterTable,
        changes: &[TableChange],
    ) -> SqlResult<()> {
        if !self.is_there(&alter.name, alter.if_exists)? {
            return Ok(());
        }
        let found = self.find(&alter.name)?;

        // PostgreSQL asks for the owner before it looks at the kind of the relation.
        self.view().need_owner(found.oid())?;
        let table = match found {
            // For example `ALTER TABLE pg_class …`.
            catalog::Relation::Table(table) if table.kind == TableKind::Virtual => {
                return Err(system_catalog(&table.name));
            }
            catalog::Relation::Table(table) if table.materialized.is_none() => table,
            // PostgreSQL lets ALTER TABLE rename other relations and their columns, too.
            other => {
                for change in changes {
                    match change {
                        TableChange::Plain(AlterTableOperation::OwnerTo { new_owner }) => {
                            self.set_table_owner(&alter.name, new_owner).await?;
                        }
                        // An earlier action may have changed the relation.
                        TableChange::Plain(operation) => {
                            let now = self.view().catalog.relation_by_oid(other.oid());
                            self.alter_other(now.as_ref().unwrap_or(&other), operation).await?;
                        }
                        _ => return Err(no_table(&other, change)),
                    }
                }
                return Ok(());
            }
        };

        self.check_family_settled(&table, alter.only)?;

        let all = |holds: fn(&AlterTableOperation) -> bool| {
            changes.iter().all(|change| matches!(change, TableChange::Plain(plain) if holds(plain)))
        };
        let lock = match all(lets_others_lock_rows) {
            true => TableLock::ShareRowExclusive,
            false => TableLock::Definition,
        };

        let mut tables = vec![table.oid];
        for change in changes {
            if let TableChange::Plain(AlterTableOperation::AddConstraint { constraint, .. }) =
                change
            {
                tables.extend(self.referenced_by(&table, constraint));
            }
        }
        // The ends of new foreign keys take the same lock.
        if tables.len() > 1
            && lock == TableLock::ShareRowExclusive
            && (!alter.only || table.children.is_empty())
        {
            self.keep_writers_out_together(&tables, lock).await?;
        }

        match all(lets_others_write) {
            // Another session may have the table's fence, and change the table.
            true => fence_wait::wait(self.shared, self.tx, table.oid, lock).await?,
            // From the first change on: a later one must not wait for writers that wait for this transaction.
            false if alter.only => self.keep_writers_out(&table, lock).await?,
            false => self.keep_writers_out_below(&table, lock).await?,
        }

        self.run_steps(alter, changes, table.oid).await
    }

    /// Carries the actions out in their order.
    async fn run_steps(
        &mut self,
        alter: &AlterTable,
        changes: &[TableChange],
        table: Oid,
    ) -> SqlResult<()> {
        // Changes of types are one step: each USING reads the row as it was before all of them.
        for step in steps(changes) {
            match step {
                Step::One(TableChange::Plain(AlterTableOperation::OwnerTo { new_owner })) => {
                    self.set_table_owner(&alter.name, new_owner).await?;
                }
                Step::One(TableChange::Plain(operation)) => {
                    self.alter_family(table, operation, alter.only).await?;
                }
                Step::One(TableChange::Source { column, change }) => {
                    self.change_source(table, column, change, alter.only).await?;
                }
                Step::One(TableChange::Constraint { name, modes }) => {
                    self.alter_constraint(table, &fold(name), *modes).await?;
                }
                Step::One(TableChange::RowType(of)) => {
                    self.set_row_type(table, of.as_ref()).await?
                }
                Step::Types(types) => self.alter_types(table, &types, alter.only).await?,
            }
        }
        Ok(())
    }

    /// Fails if statements or deferred constraints are not done with the table or those below it.
    fn check_family_settled(&mut self, table: &Arc<Table>, is_only: bool) -> SqlResult<()> {
        // Tables that inherit from this one change with it, unless the statement says ONLY.
        let mut changed = vec![table.clone()];
        while let Some(table) = changed.pop() {
            self.check_settled("ALTER TABLE", &table)?;
            let view = self.view();
            let below = table.children.iter().filter(|_| !is_only);
            changed.extend(below.filter_map(|oid| view.catalog.table(*oid)).cloned());
        }
        Ok(())
    }
}

/// `column "c" of relation "t" does not exist`.
pub(super) fn missing_column(column: &str, table: &str) -> SqlError {
    SqlError::new(
        sqlstate::UNDEFINED_COLUMN,
        format!("column \"{column}\" of relation \"{table}\" does not exist"),
    )
}

pub(super) fn shown_text(value: &types::Datum) -> String {
    match value {
        types::Datum::Text(text) => text.to_string(),
        _ => "null".to_owned(),
    }
}

/// The values of a row of texts as the detail of an error lists them.
pub(super) fn shown_values(row: &[types::Datum]) -> String {
    row.iter().map(shown_text).collect::<Vec<_>>().join(", ")
}

// SET LOGGED and SET UNLOGGED.

impl Ddl<'_> {
    /// SET LOGGED and SET UNLOGGED. A table that is logged refers to such tables alone.
    async fn set_unlogged(&mut self, oid: catalog::Oid, unlogged: bool) -> SqlResult<()> {
        let invalid = |message| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        let old = self.lock_table(oid).await?;

        // PostgreSQL writes no WAL for temporary tables, so neither form says anything about them.
        if old.kind == TableKind::Temporary {
            return invalid(format!(
                "cannot change logged status of table \"{}\" because it is temporary",
                old.name
            ));
        }

        if unlogged
            && self
                .view()
                .catalog
                .all::<catalog::PublishedTable>()
                .any(|entry| entry.table == old.oid)
        {
            let message = format!(
                "cannot change table \"{}\" to unlogged because it is part of a publication",
                old.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .with_detail("Unlogged relations cannot be replicated."));
        }

        let found = in_the_way(&self.view(), &old, unlogged);
        if let Some(found) = found {
            let (to, kind) = if unlogged { ("unlogged", "logged") } else { ("logged", "unlogged") };
            return invalid(format!(
                "could not change table \"{}\" to {to} because it references {kind} table \"{found}\"",
                old.name
            ));
        }

        let mut new = (*old).clone();
        new.is_unlogged = unlogged;
        self.replace_table(&old, new).await.map(|_| ())
    }
}

/// A table of the other kind that a foreign key ties to this one.
fn in_the_way(view: &StatementContext, old: &Table, unlogged: bool) -> Option<String> {
    // PostgreSQL empties unlogged tables after a crash: logged rows would lose their parents.
    // SET LOGGED asks what this table refers to, SET UNLOGGED what refers to it.
    let found = if unlogged { logged_child(view, old) } else { unlogged_parent(view, old) };
    found.map(|table| table.name.clone())
}

/// Another table that is logged and refers to this one.
fn logged_child<'v>(view: &'v StatementContext, table: &Table) -> Option<&'v Table> {
    let mut others = tables_needing(&view.catalog, table.oid);
    others.find(|other| other.oid != table.oid && !other.is_unlogged && refers_to(other, table.oid))
}

/// Another table that is unlogged and that this one refers to.
fn unlogged_parent<'v>(view: &'v StatementContext, table: &Table) -> Option<&'v Table> {
    let parents = table.foreign_keys.iter().filter_map(|key| view.catalog.table(key.references));

    // A key of the table to itself is no obstacle: both ends change at once.
    parents.map(Arc::as_ref).find(|parent| parent.oid != table.oid && parent.is_unlogged)
}

// The operations of ALTER TABLE: which one is carried out where.

impl Ddl<'_> {
    pub(super) async fn alter_operation(
        &mut self,
        oid: catalog::Oid,
        operation: &AlterTableOperation,
        is_only: bool,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;

        // The columns of `CREATE TABLE t OF ty` change with the type alone.
        if let Some(table) = self.view().catalog.table(oid) {
            typed::check_change(table, operation)?;
        }
        match operation {
            Op::AddColumn { if_not_exists, column_def, .. } => {
                self.add_column(oid, column_def, *if_not_exists).await
            }
            Op::DropColumn { column_names, if_exists, drop_behavior, .. } => {
                let cascade = matches!(drop_behavior, Some(DropBehavior::Cascade));
                for name in column_names {
                    self.drop_column(oid, &fold(name), *if_exists, cascade, is_only).await?;
                }
                Ok(())
            }
            Op::AlterColumn { column_name, op } => {
                self.alter_column(oid, &fold(column_name), op).await
            }
            Op::RenameColumn { old_column_name, new_column_name } => {
                self.rename_column(oid, &fold(old_column_name), fold(new_column_name)).await
            }
            Op::DisableTrigger { name } => {
                self.fire_named(oid, Firing::Disable, name, is_only).await
            }
            Op::EnableTrigger { name } => self.fire_named(oid, Firing::Enable, name, is_only).await,
            Op::EnableReplicaTrigger { name } => {
                self.fire_named(oid, Firing::Replica, name, is_only).await
            }
            Op::EnableAlwaysTrigger { name } => {
                self.fire_named(oid, Firing::Always, name, is_only).await
            }
            other => self.alter_constraints(oid, other).await,
        }
    }

    /// Operations on constraints, and those that [`Ddl::alter_whole`] knows.
    async fn alter_constraints(
        &mut self,
        oid: catalog::Oid,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;
        match operation {
            Op::AddConstraint { constraint, not_valid } => {
                self.add_constraint_to(oid, constraint, *not_valid).await
            }
            Op::DropConstraint { if_exists, name, drop_behavior } => {
                let cascade = matches!(drop_behavior, Some(DropBehavior::Cascade));
                self.drop_constraint(oid, &fold(name), *if_exists, cascade).await
            }
            Op::RenameConstraint { old_name, new_name } => {
                self.rename_constraint(oid, &fold(old_name), fold(new_name)).await
            }
            Op::ValidateConstraint { name } => self.validate_constraint(oid, &fold(name)).await,
            other => self.alter_whole(oid, other).await,
        }
    }

    /// Operations on the table as a whole: its name, its family, how it is stored.
    async fn alter_whole(
        &mut self,
        oid: catalog::Oid,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;
        match operation {
            Op::RenameTable { table_name } => {
                let (RenameTableNameKind::As(name) | RenameTableNameKind::To(name)) = table_name;
                let table = self.lock_table(oid).await?;
                self.rename_relation(&catalog::Relation::Table(table), simple(name)).await
            }
            Op::AttachPartitionOf { partition, for_values } => {
                self.attach_partition(oid, partition, for_values).await
            }
            Op::DetachPartitionOf { partition, mode } => {
                self.detach_partition(oid, partition, mode.as_ref()).await
            }
            Op::Inherit { parent } => self.inherit(oid, parent).await,
            Op::NoInherit { parent } => self.disinherit(oid, parent).await,
            Op::SetLogged => self.set_unlogged(oid, false).await,
            Op::SetUnlogged => self.set_unlogged(oid, true).await,
            Op::ReplicaIdentity { identity } => self.set_replica_identity(oid, identity).await,
            // CLUSTER ON, SET STATISTICS, SET STORAGE and SET COMPRESSION arrive in this form.
            Op::SetTblProperties { table_properties } => {
                match grammar::storage_change(table_properties) {
                    Some(change) => self.change_storage(oid, &change).await,
                    None => Ok(()),
                }
            }
            Op::SetOptionsParens { options } => self.set_storage_options(oid, options).await,
            Op::ResetOptions { options } => self.reset_storage_options(oid, options).await,
            other => self.alter_effects(oid, other).await,
        }
    }

    /// Operations that say when policies and rules of a table have effect.
    async fn alter_effects(
        &mut self,
        oid: catalog::Oid,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;
        match operation {
            // ENABLE makes policies count for all roles but the owner, FORCE for the owner too.
            Op::EnableRowLevelSecurity => {
                self.set_row_security(oid, |t| t.row_security = true).await
            }
            Op::DisableRowLevelSecurity => {
                self.set_row_security(oid, |t| t.row_security = false).await
            }
            Op::ForceRowLevelSecurity => {
                self.set_row_security(oid, |t| t.force_row_security = true).await
            }
            Op::NoForceRowLevelSecurity => {
                self.set_row_security(oid, |t| t.force_row_security = false).await
            }
            // Views have rules too, so these take a relation of any kind.
            Op::EnableRule { .. }
            | Op::DisableRule { .. }
            | Op::EnableAlwaysRule { .. }
            | Op::EnableReplicaRule { .. } => match self.view().catalog.relation_by_oid(oid) {
                Some(relation) => self.fire_rule(&relation, operation).await,
                None => Ok(()),
            },
            other => Err(SqlError::not_supported(format!("ALTER TABLE {other} is not supported"))),
        }
    }
}

// ALTER TABLE for relations that are no tables.

impl Ddl<'_> {
    /// An operation on a relation that is no table.
    async fn alter_other(
        &mut self,
        relation: &catalog::Relation,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        match operation {
            AlterTableOperation::RenameTable { table_name } => {
                let (RenameTableNameKind::As(name) | RenameTableNameKind::To(name)) = table_name;
                self.rename_relation(relation, simple(name)).await?;
            }

            // A materialized view is stored as a table.
            AlterTableOperation::RenameColumn { old_column_name, new_column_name }
                if let catalog::Relation::Table(table) = relation =>
            {
                let (from, to) = (fold(old_column_name), fold(new_column_name));
                self.rename_column(table.oid, &from, to).await?;
            }

            // A view can have other rules besides its query.
            AlterTableOperation::EnableRule { .. } | AlterTableOperation::DisableRule { .. } => {
                self.fire_rule(relation, operation).await?;
            }
            _ => match relation {
                catalog::Relation::View(view) if changes_view(operation) => {
                    self.alter_as_view(view, operation).await?;
                }
                other => return Err(no_table(other, &TableChange::Plain(operation.clone()))),
            },
        }
        Ok(())
    }

    /// What ALTER TABLE changes of a view alone.
    async fn alter_as_view(
        &mut self,
        view: &catalog::View,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        match operation {
            AlterTableOperation::RenameColumn { old_column_name, new_column_name } => {
                let (from, to) = (fold(old_column_name), fold(new_column_name));
                self.rename_view_column(view, &from, to).await?;
            }
            AlterTableOperation::AlterColumn { column_name, op } => {
                self.alter_view_column(view, &fold(column_name), op).await?;
            }
            AlterTableOperation::SetOptionsParens { options } => {
                self.change_options(view, |new| view_options::set(new, options)).await?;
            }
            AlterTableOperation::ResetOptions { options } => {
                let names = options.iter().filter_map(|name| name.0.last()?.as_ident());
                let names: Vec<_> = names.cloned().collect();
                self.change_options(view, |new| view_options::reset(new, &names)).await?;
            }
            other => return Err(SqlError::internal(format!("{other} changes no view"))),
        }
        Ok(())
    }
}

/// True for what [`Ddl::alter_as_view`] carries out.
fn changes_view(operation: &AlterTableOperation) -> bool {
    use AlterColumnOperation::{DropDefault, SetDefault};
    match operation {
        AlterTableOperation::AlterColumn { op, .. } => {
            matches!(op, SetDefault { .. } | DropDefault)
        }
        other => matches!(
            other,
            AlterTableOperation::RenameColumn { .. }
                | AlterTableOperation::SetOptionsParens { .. }
                | AlterTableOperation::ResetOptions { .. }
        ),
    }
}

// The errors of ALTER TABLE for relations that are no tables.

/// `ALTER action ADD COLUMN cannot be performed on relation "v"`.
fn no_table(relation: &Relation, change: &TableChange) -> SqlError {
    let name = relation.name();
    let Some(action) = action(change) else {
        return not_of_kind(name, "a table");
    };

    // A materialized view is stored as a table.
    let kinds = match relation {
        Relation::Table(_) => "materialized views",
        Relation::View(_) => "views",
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    unsupported_for(kinds, action_refused(action, name))
}

/// What PostgreSQL calls an action.
fn action(change: &TableChange) -> Option<&'static str> {
    Some(match change {
        TableChange::Plain(operation) => return of_operation(operation),
        TableChange::Source { change, .. } => match change {
            SourceChange::DropExpression { .. } => "ALTER COLUMN ... DROP EXPRESSION",
            SourceChange::DropIdentity { .. } => "ALTER COLUMN ... DROP IDENTITY",
            SourceChange::AlterIdentity { .. } => "ALTER COLUMN ... SET",
        },
        TableChange::Constraint { .. } => "ALTER CONSTRAINT",
        TableChange::RowType(Some(_)) => "OF",
        TableChange::RowType(None) => "NOT OF",
    })
}

fn of_operation(operation: &AlterTableOperation) -> Option<&'static str> {
    use AlterTableOperation as Op;
    Some(match operation {
        Op::AddColumn { .. } => "ADD COLUMN",
        Op::DropColumn { .. } => "DROP COLUMN",
        Op::AlterColumn { op, .. } => return of_column(op),
        Op::AddConstraint { .. } => "ADD CONSTRAINT",
        Op::DropConstraint { .. } => "DROP CONSTRAINT",
        Op::ValidateConstraint { .. } => "VALIDATE CONSTRAINT",
        Op::AttachPartitionOf { .. } => "ATTACH PARTITION",
        Op::DetachPartitionOf { .. } => "DETACH PARTITION",
        Op::Inherit { .. } => "INHERIT",
        Op::NoInherit { .. } => "NO INHERIT",
        Op::SetLogged => "SET LOGGED",
        Op::SetUnlogged => "SET UNLOGGED",
        Op::ReplicaIdentity { .. } => "REPLICA IDENTITY",
        Op::EnableRowLevelSecurity => "ENABLE ROW SECURITY",
        Op::DisableRowLevelSecurity => "DISABLE ROW SECURITY",
        Op::ForceRowLevelSecurity => "FORCE ROW SECURITY",
        Op::NoForceRowLevelSecurity => "NO FORCE ROW SECURITY",
        Op::SetOptionsParens { .. } => "SET",
        Op::ResetOptions { .. } => "RESET",
        Op::SetTblProperties { table_properties } => match storage_change(table_properties)? {
            StorageChange::Cluster(Some(_)) => "CLUSTER ON",
            StorageChange::Cluster(None) => "SET WITHOUT CLUSTER",
            StorageChange::Statistics(..) => "ALTER COLUMN ... SET STATISTICS",
            StorageChange::Storage(..) => "ALTER COLUMN ... SET STORAGE",
            StorageChange::Compression(..) => "ALTER COLUMN ... SET COMPRESSION",
            StorageChange::Options(..) => "ALTER COLUMN ... SET",
            StorageChange::ResetOptions(..) => "ALTER COLUMN ... RESET",
        },
        _ => return None,
    })
}

fn of_column(operation: &AlterColumnOperation) -> Option<&'static str> {
    Some(match operation {
        AlterColumnOperation::SetNotNull => "ALTER COLUMN ... SET NOT NULL",
        AlterColumnOperation::DropNotNull => "ALTER COLUMN ... DROP NOT NULL",
        AlterColumnOperation::SetDefault { .. } | AlterColumnOperation::DropDefault => {
            "ALTER COLUMN ... SET DEFAULT"
        }
        AlterColumnOperation::SetDataType { .. } => "ALTER COLUMN ... SET DATA TYPE",
        AlterColumnOperation::AddGenerated { .. } => "ALTER COLUMN ... ADD IDENTITY",
        _ => return None,
    })
}

// Relations with another name.

impl Ddl<'_> {
    /// ALTER VIEW and what else renames relations by ALTER TABLE.
    pub(super) async fn rename_relation(
        &mut self,
        relation: &catalog::Relation,
        name: String,
    ) -> SqlResult<()> {
        // The new name is one that the role might have given to a new relation.
        self.view().need_of(relation.schema(), right::CREATE)?;

        // The store finds the names of other objects alone, not those of the relation itself and its indexes.
        if self.view().catalog.relation(relation.schema(), &name).is_some() {
            return Err(name_taken(NameKind::Relation, &name));
        }
        match relation {
            catalog::Relation::Table(table) => self.rename_table(table.oid, name).await,
            // An index has no descriptor of its own: it is a part of its table's.
            catalog::Relation::Index(table, index) => {
                self.rename_index(table.oid, *index, name).await
            }
            catalog::Relation::View(view) => {
                // The lock reads the newest descriptor, and `view` may be older.
                let old = self.lock(view.oid).await?;
                let Descriptor::View(locked) = &old else {
                    return Err(missing_relation(None, &view.name));
                };
                let mut new = (**locked).clone();
                new.name = name;
                self.replace(&old, Descriptor::View(Arc::new(new))).await
            }
            catalog::Relation::Sequence(sequence) => {
                let old = self.lock(sequence.oid).await?;
                let Descriptor::Sequence(locked) = &old else {
                    return Err(missing_relation(None, &sequence.name));
                };
                let mut new = (**locked).clone();
                new.name = name;
                self.replace(&old, Descriptor::Sequence(Arc::new(new))).await
            }
        }
    }

    async fn rename_index(
        &mut self,
        table: catalog::Oid,
        index: catalog::Oid,
        name: String,
    ) -> SqlResult<()> {
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        if let Some(found) = new.all_indexes_mut().find(|i| i.oid == index) {
            // The index of a constraint has the constraint's name, so checks and foreign
            // keys must not have it.
            if found.is_constraint {
                self.check_constraint_is_new(&old, &name, true)?;
            }
            found.name = name;
        }
        self.replace_table(&old, new).await.map(|_| ())
    }
}
