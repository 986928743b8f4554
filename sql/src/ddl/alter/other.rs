//! ALTER TABLE for relations that are no tables.

use super::refused::no_table;
use crate::ddl::{Ddl, view_options};
use crate::session::names::{fold, simple};
use grammar::utility::TableChange;
use sqlparser::ast::{AlterColumnOperation, AlterTableOperation, RenameTableNameKind};
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// An operation on a relation that is no table.
    pub(super) async fn alter_other(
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
