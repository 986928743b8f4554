//! Typed tables, which follow the changes of a composite type.

use super::super::Ddl;
use catalog::{Object, Oid, Table, Type};
use grammar::ast::{AlterTableOperation, AttributeDef, ColumnDef, ColumnType};
use grammar::utility::TypeChange;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    fn typed_tables(&mut self, ty: Oid) -> Vec<Arc<Table>> {
        let view = self.view();
        let tables = view.catalog.referencing(ty).filter_map(Table::of);
        tables.filter(|table| table.of_type == ty).cloned().collect()
    }

    /// Typed tables change with their type, if CASCADE says so.
    pub(super) fn check_typed_tables(&mut self, ty: &Type, cascade: bool) -> SqlResult<()> {
        if cascade || self.typed_tables(ty.oid).is_empty() {
            return Ok(());
        }
        let message =
            format!("cannot alter type \"{}\" because it is the type of a typed table", ty.name);
        Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .with_hint("Use ALTER ... CASCADE to alter the typed tables too."))
    }

    /// Does to the typed tables what was done to their type.
    pub(super) async fn change_typed_tables(
        &mut self,
        ty: &Type,
        change: &TypeChange,
    ) -> SqlResult<()> {
        for table in self.typed_tables(ty.oid) {
            self.view().need_owner(table.oid)?;
            self.keep_writers_out(&table, catalog::TableLock::AccessExclusive).await?;

            // A typed table refuses changes of its own. For the moment it has no type.
            let old = self.lock_table(table.oid).await?;
            let free = Table { of_type: 0, ..Table::clone(&old) };
            self.replace_table(&old, free).await?;

            let operation = on_column(change);
            match &operation {
                // As in ALTER TABLE, a change of types is a step of its own.
                Some(new_type @ AlterTableOperation::SetType(_)) => {
                    Box::pin(self.alter_types(table.oid, &[new_type], false)).await?;
                }
                Some(other) => Box::pin(self.alter_family(table.oid, other, false)).await?,
                None => {}
            }

            let old = self.lock_table(table.oid).await?;
            let typed = Table { of_type: ty.oid, ..Table::clone(&old) };
            self.replace_table(&old, typed).await?;
        }
        Ok(())
    }
}

/// What a change of a field is for the column of a typed table.
fn on_column(change: &TypeChange) -> Option<AlterTableOperation> {
    Some(match change.clone() {
        TypeChange::AddAttribute(AttributeDef { name, data_type, .. }) => {
            let column_def = ColumnDef { name, data_type: Some(data_type), options: Vec::new() };
            AlterTableOperation::AddColumn { column_def, if_not_exists: false }
        }

        // The command on the type has said CASCADE: without it no typed table changes.
        TypeChange::DropAttribute { name, .. } => {
            AlterTableOperation::DropColumn { column_name: name, if_exists: true, cascade: true }
        }
        TypeChange::AlterAttribute(AttributeDef { name, data_type, .. }) => {
            AlterTableOperation::SetType(ColumnType {
                column_name: name,
                data_type,
                collation: None,
                using: None,
            })
        }
        TypeChange::RenameAttribute { from, to } => AlterTableOperation::RenameColumn { from, to },
        TypeChange::SetSchema(_) => return None,
    })
}
