//! ALTER TABLE: one operation after the other on the table's descriptor.

use super::messages::{action_refused, not_of_kind, system_catalog, unsupported_for};
use super::passes::{Step, steps};
use super::related::tables_needing;
use super::table_facts::refers_to;
use super::writers::{changes_own_key, leaves_children_alone, lock_for};
use super::{Ddl, typed, view_options};
use catalog::acl::right;
use catalog::{Descriptor, NameKind, Oid, Relation, Table, TableKind, TableLock};
use grammar::ast::{
    AlterColumnOperation, AlterTable, AlterTableOperation, ObjectType, SourceChange, StorageChange,
};
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

fn is_rename(change: &AlterTableOperation) -> bool {
    use AlterTableOperation as Op;
    matches!(change, Op::Rename(_) | Op::RenameColumn { .. } | Op::RenameConstraint { .. })
}

/// True if cursors on the tables below do not mind the action.
fn spares_children(change: &AlterTableOperation) -> bool {
    use AlterTableOperation as Op;
    is_rename(change)
        || leaves_children_alone(change)
        || matches!(change, Op::AttachPartition { .. } | Op::DetachPartition { .. })
}

/// A pending check of a plain foreign key needs no names. Other pending events would use the old ones.
fn only_defers_foreign_keys(table: &Table) -> bool {
    table.children.is_empty()
        && !table.is_partition()
        && table.indexes.iter().all(|index| !index.is_deferrable && !index.has_period)
        && table.foreign_keys.iter().all(|key| !key.has_period)
        && table.triggers.iter().all(|trigger| !trigger.is_deferrable)
}

impl Ddl<'_> {
    /// ALTER TABLE, VIEW and MATERIALIZED VIEW.
    pub(super) async fn alter_table(&mut self, alter: &AlterTable) -> SqlResult<()> {
        if !self.is_there(&alter.name, alter.if_exists)? {
            return Ok(());
        }

        // PostgreSQL renames the columns of a relation of any kind.
        let changes = alter.operations.as_slice();
        let renames_column = matches!(changes, [AlterTableOperation::RenameColumn { .. }]);
        let kind = if renames_column { ObjectType::Table } else { alter.kind };
        let lock = changes.iter().map(lock_for).max().unwrap_or(TableLock::AccessExclusive);
        let table = match self.find_to_alter(kind, &alter.name)? {
            // For example `ALTER TABLE pg_class …`.
            catalog::Relation::Table(table) if table.kind == TableKind::Virtual => {
                return Err(system_catalog(&table.name));
            }
            catalog::Relation::Table(table) if table.materialized.is_none() => table,
            // PostgreSQL lets ALTER TABLE rename other relations and their columns, too.
            other => {
                match &other {
                    // The options of a view change its meaning.
                    Relation::View(view) => {
                        self.fence_shared(view.oid, TableLock::AccessExclusive).await?
                    }
                    Relation::Table(table) => self.fence_shared(table.oid, lock).await?,
                    Relation::Sequence(_) | Relation::Index(..) => {}
                }
                for change in changes {
                    // An earlier action may have changed the relation.
                    let now = self.view().catalog.relation_by_oid(other.oid());
                    self.alter_other(now.as_ref().unwrap_or(&other), change).await?;
                }
                return Ok(());
            }
        };

        if table.is_foreign()
            && let Some(refused) = changes.iter().find(|own| super::foreign::is_refused(own))
        {
            return Err(no_table(&Relation::Table(table), refused));
        }

        // These take their own locks, and leave tables alone that merely inherit.
        let all = |holds: fn(&AlterTableOperation) -> bool| changes.iter().all(holds);
        if all(|change| matches!(change, AlterTableOperation::FireTrigger(..))) {
            self.check_unused("ALTER TABLE", &table)?;
            return self.run_steps(alter, table.oid).await;
        }

        if !(all(is_rename) && only_defers_foreign_keys(&table))
            || self.tx.firing.contains(&table.oid)
        {
            let check = if all(spares_children) { Ddl::check_settled } else { Ddl::check_unused };
            self.check_family_settled(&table, alter.only, check)?;
        }
        if !all(is_rename) {
            self.check_unused("ALTER TABLE", &table)?;
        }

        let mut tables = vec![table.oid];
        for change in changes {
            if let AlterTableOperation::AddConstraint { constraint, .. } = change {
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

        let stays_here = |change| leaves_children_alone(change) || changes_own_key(&table, change);
        match lock == TableLock::ShareUpdateExclusive {
            // Another session may have the table's fence, and change the table.
            true => self.await_fence(table.oid, lock).await?,
            // From the first change on: a later one must not wait for writers that wait for this transaction.
            false if alter.only || changes.iter().all(stays_here) => {
                self.keep_writers_out(&table, lock).await?
            }
            false => self.keep_writers_out_below(&table, lock).await?,
        }

        self.run_steps(alter, table.oid).await
    }

    /// Carries the actions out in their order.
    async fn run_steps(&mut self, alter: &AlterTable, table: Oid) -> SqlResult<()> {
        use AlterTableOperation as Op;

        // Changes of types are one step: each USING reads the row as it was before all of them.
        let mut added = Vec::new();
        for step in steps(&alter.operations) {
            if let Step::One(operation @ (Op::Source { .. } | Op::AlterConstraint { .. })) = step {
                let known = self.lock_table(table).await?;
                self.need_owner_below(&known, operation, alter.only)?;
            }
            match step {
                Step::One(operation @ Op::AddColumn { column_def, .. }) => {
                    let known = self.lock_table(table).await?;
                    added.extend(
                        known.column_named(&fold(&column_def.name)).is_none().then_some(column_def),
                    );
                    self.alter_family(table, operation, alter.only).await?
                }
                Step::OfColumn(column, add)
                    if added.iter().any(|own| std::ptr::eq(*own, column)) =>
                {
                    self.alter_family(table, &add, alter.only).await?
                }
                Step::OfColumn(..) => {}
                Step::One(Op::OwnerTo(to)) => {
                    let found = self.find(&alter.name)?;
                    self.set_table_owner(&found, to).await?
                }
                Step::One(Op::Source { column_name, change }) => {
                    self.change_source(table, column_name, change, alter.only).await?
                }
                Step::One(Op::AlterConstraint { name, change }) => {
                    Box::pin(self.alter_constraint(table, &fold(name), *change, alter.only)).await?
                }
                Step::One(Op::RowType(of)) => self.set_row_type(table, of.as_ref()).await?,
                Step::One(Op::FireTrigger(firing, choice)) => {
                    self.fire_chosen(table, *firing, choice, alter.only).await?
                }
                Step::One(operation) => self.alter_family(table, operation, alter.only).await?,
                Step::Types(types) => self.alter_types(table, &types, alter.only).await?,
            }
        }
        Ok(())
    }

    /// Fails if statements or deferred constraints are not done with the table or those below it.
    fn check_family_settled(
        &mut self,
        table: &Arc<Table>,
        is_only: bool,
        check: fn(&Self, &str, &Table) -> SqlResult<()>,
    ) -> SqlResult<()> {
        // Tables that inherit from this one change with it, unless the statement says ONLY.
        let mut changed = vec![table.clone()];
        while let Some(table) = changed.pop() {
            check(self, "ALTER TABLE", &table)?;
            let view = self.view();
            let below = view.catalog.children(&table).filter(|_| !is_only);
            changed.extend(below.cloned());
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

        if old.is_partitioned() && self.view.version.is_18() {
            let action = if unlogged { "SET UNLOGGED" } else { "SET LOGGED" };
            return Err(unsupported_for("partitioned tables", action_refused(action, &old.name)));
        }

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

        // A partitioned table has no rows to log, and PostgreSQL 15 leaves it as it is.
        let mut new = (*old).clone();
        new.is_unlogged = if old.is_partitioned() { old.is_unlogged } else { unlogged };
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
            Op::AddColumn { if_not_exists, column_def } => {
                self.add_column(oid, column_def, *if_not_exists).await
            }
            Op::DropColumn { column_name, if_exists, cascade } => {
                self.drop_column(oid, &fold(column_name), *if_exists, *cascade, is_only).await
            }
            Op::AlterColumn { column_name, op } => {
                self.alter_column(oid, &fold(column_name), op, is_only).await
            }
            Op::RenameColumn { from, to } => self.rename_column(oid, &fold(from), fold(to)).await,

            Op::AddConstraint { constraint, not_valid } => {
                self.add_constraint_to(oid, constraint, *not_valid).await
            }
            Op::DropConstraint { name, if_exists, cascade } => {
                self.drop_constraint(oid, &fold(name), *if_exists, *cascade).await
            }
            Op::RenameConstraint { from, to } => {
                self.rename_constraint(oid, &fold(from), fold(to)).await
            }
            Op::ValidateConstraint(name) => self.validate_constraint(oid, &fold(name)).await,

            Op::Rename(name) => {
                let table = self.lock_table(oid).await?;
                self.rename_relation(&Relation::Table(table), fold(name)).await
            }
            Op::AttachPartition { partition, for_values } => {
                self.attach_partition(oid, partition, for_values).await
            }
            Op::DetachPartition { partition, mode } => {
                self.detach_partition(oid, partition, mode.as_ref()).await
            }
            Op::Inherit(parent) => self.inherit(oid, parent).await,
            Op::NoInherit(parent) => self.disinherit(oid, parent).await,

            Op::SetLogged(is_logged) => self.set_unlogged(oid, !is_logged).await,
            Op::ReplicaIdentity(identity) => self.set_replica_identity(oid, identity).await,
            Op::Storage(change) => self.change_storage(oid, change).await,
            Op::SetOptions(options) => self.set_storage_options(oid, options).await,
            Op::ResetOptions(options) => self.reset_storage_options(oid, options).await,
            Op::SetTablespace(name) => self.set_tablespace(oid, name).await,
            Op::ForeignOptions(column, changes) => {
                self.change_foreign_options(oid, column.as_ref(), changes).await
            }
            Op::Nothing(_) => Ok(()),

            // ENABLE makes policies count for all roles but the owner, FORCE for the owner too.
            Op::RowSecurity(on) => self.set_row_security(oid, |t| t.row_security = *on).await,
            Op::ForceRowSecurity(on) => {
                self.set_row_security(oid, |t| t.force_row_security = *on).await
            }
            Op::FireRule(firing, name) => match self.view().catalog.relation_by_oid(oid) {
                Some(relation) => self.fire_rule(&relation, *firing, name).await,
                None => Ok(()),
            },

            Op::SetType(_)
            | Op::Source { .. }
            | Op::AlterConstraint { .. }
            | Op::OwnerTo(_)
            | Op::RowType(_)
            | Op::FireTrigger(..) => Err(SqlError::internal("an action that is a step of its own")),
        }
    }
}

// ALTER TABLE for relations that are no tables.

impl Ddl<'_> {
    /// An operation on a relation that is no table.
    async fn alter_other(
        &mut self,
        relation: &Relation,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterColumnOperation::{DropDefault, SetDefault};
        use AlterTableOperation as Op;
        match (operation, relation) {
            (Op::Rename(name), _) => self.rename_relation(relation, fold(name)).await,
            (Op::OwnerTo(to), _) => self.set_table_owner(relation, to).await,
            // A view can have other rules besides its query.
            (Op::FireRule(firing, name), _) => self.fire_rule(relation, *firing, name).await,

            // A materialized view is stored as a table.
            (
                Op::RenameColumn { .. }
                | Op::Storage(_)
                | Op::SetOptions(_)
                | Op::ResetOptions(_)
                | Op::SetTablespace(_)
                | Op::Nothing(_),
                Relation::Table(table),
            ) => self.alter_operation(table.oid, operation, true).await,

            (Op::RenameColumn { from, to }, Relation::View(view)) => {
                self.rename_view_column(view, &fold(from), fold(to)).await
            }
            (Op::AlterColumn { column_name, op: SetDefault(value) }, Relation::View(view)) => {
                self.set_view_default(view, &fold(column_name), Some(value)).await
            }
            (Op::AlterColumn { column_name, op: DropDefault }, Relation::View(view)) => {
                self.set_view_default(view, &fold(column_name), None).await
            }
            (Op::SetOptions(options), Relation::View(view)) => {
                self.change_options(view, |new| view_options::set(new, options)).await
            }
            (Op::ResetOptions(options), Relation::View(view)) => {
                self.change_options(view, |new| view_options::reset(new, options)).await
            }
            _ => Err(no_table(relation, operation)),
        }
    }
}

// The errors of ALTER TABLE for relations that are no tables.

/// `ALTER action ADD COLUMN cannot be performed on relation "v"`.
fn no_table(relation: &Relation, change: &AlterTableOperation) -> SqlError {
    let name = relation.name();
    let Some(action) = action(change) else {
        return not_of_kind(name, "a table");
    };

    // A materialized view is stored as a table.
    let kinds = match relation {
        Relation::Table(table) if table.is_foreign() => "foreign tables",
        Relation::Table(_) => "materialized views",
        Relation::View(_) => "views",
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    unsupported_for(kinds, action_refused(action, name))
}

/// What PostgreSQL calls an action.
fn action(operation: &AlterTableOperation) -> Option<&'static str> {
    use AlterTableOperation as Op;
    Some(match operation {
        Op::Source { change, .. } => match change {
            SourceChange::DropExpression { .. } => "ALTER COLUMN ... DROP EXPRESSION",
            SourceChange::SetExpression(_) => "ALTER COLUMN ... SET EXPRESSION",
            SourceChange::DropIdentity { .. } => "ALTER COLUMN ... DROP IDENTITY",
            SourceChange::AlterIdentity { .. } => "ALTER COLUMN ... SET",
        },
        Op::AlterConstraint { .. } => "ALTER CONSTRAINT",
        Op::RowType(Some(_)) => "OF",
        Op::RowType(None) => "NOT OF",

        Op::AddColumn { .. } => "ADD COLUMN",
        Op::DropColumn { .. } => "DROP COLUMN",
        Op::AlterColumn { op, .. } => of_column(op),
        Op::SetType(_) => "ALTER COLUMN ... SET DATA TYPE",
        Op::AddConstraint { .. } => "ADD CONSTRAINT",
        Op::DropConstraint { .. } => "DROP CONSTRAINT",
        Op::ValidateConstraint(_) => "VALIDATE CONSTRAINT",
        Op::AttachPartition { .. } => "ATTACH PARTITION",
        Op::DetachPartition { .. } => "DETACH PARTITION",
        Op::Inherit(_) => "INHERIT",
        Op::NoInherit(_) => "NO INHERIT",
        Op::SetLogged(true) => "SET LOGGED",
        Op::SetLogged(false) => "SET UNLOGGED",
        Op::ReplicaIdentity(_) => "REPLICA IDENTITY",
        Op::RowSecurity(true) => "ENABLE ROW SECURITY",
        Op::RowSecurity(false) => "DISABLE ROW SECURITY",
        Op::ForceRowSecurity(true) => "FORCE ROW SECURITY",
        Op::ForceRowSecurity(false) => "NO FORCE ROW SECURITY",
        Op::SetOptions(_) => "SET",
        Op::ResetOptions(_) => "RESET",
        Op::SetTablespace(_) => "SET TABLESPACE",
        Op::ForeignOptions(None, _) => "OPTIONS",
        Op::ForeignOptions(Some(_), _) => "ALTER COLUMN ... OPTIONS",
        Op::Nothing(name) => name,
        Op::Storage(change) => match change {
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

fn of_column(operation: &AlterColumnOperation) -> &'static str {
    match operation {
        AlterColumnOperation::SetNotNull => "ALTER COLUMN ... SET NOT NULL",
        AlterColumnOperation::DropNotNull => "ALTER COLUMN ... DROP NOT NULL",
        AlterColumnOperation::SetDefault(_) | AlterColumnOperation::DropDefault => {
            "ALTER COLUMN ... SET DEFAULT"
        }
        AlterColumnOperation::AddIdentity(_) => "ALTER COLUMN ... ADD IDENTITY",
    }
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
                self.fence_shared(sequence.oid, TableLock::AccessExclusive).await?;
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
