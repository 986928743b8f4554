//! The operations of ALTER TABLE: which one is carried out where.

use crate::ddl::{Ddl, typed};
use crate::session::names::{fold, simple};
use grammar::utility::trigger::Firing;
use sqlparser::ast::{AlterTableOperation, DropBehavior, RenameTableNameKind};
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(in crate::ddl) async fn alter_operation(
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

    /// Operations that say when policies, triggers and rules of a table have effect.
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
            Op::DisableTrigger { name } => self.fire_named(oid, Firing::Disable, name).await,
            Op::EnableTrigger { name } => self.fire_named(oid, Firing::Enable, name).await,
            Op::EnableReplicaTrigger { name } => self.fire_named(oid, Firing::Replica, name).await,
            Op::EnableAlwaysTrigger { name } => self.fire_named(oid, Firing::Always, name).await,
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
