//! Typed tables, which follow the changes of a composite type.

use super::super::Ddl;
use catalog::{Object, Oid, Table, Type};
use grammar::utility::TypeChange;
use sqlparser::ast::{AlterColumnOperation, AlterTableOperation, ColumnDef, DataType, Ident};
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
            self.keep_writers_out(&table, catalog::TableLock::Definition).await?;

            // A typed table refuses changes of its own. For the moment it has no type.
            let old = self.lock_table(table.oid).await?;
            let free = Table { of_type: 0, ..Table::clone(&old) };
            self.replace_table(&old, free).await?;

            let operation = on_column(change);
            match &operation {
                // As in ALTER TABLE, a change of types is a step of its own.
                Some(new_type @ AlterTableOperation::AlterColumn { .. }) => {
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
    let column_def = |name: &Ident, data_type: &DataType| ColumnDef {
        name: name.clone(),
        data_type: data_type.clone(),
        options: Vec::new(),
    };
    Some(match change {
        TypeChange::AddAttribute { name, data_type } => AlterTableOperation::AddColumn {
            column_keyword: true,
            if_not_exists: false,
            column_def: column_def(name, data_type),
            column_position: None,
        },
        TypeChange::DropAttribute { name, .. } => AlterTableOperation::DropColumn {
            has_column_keyword: true,
            column_names: vec![name.clone()],
            if_exists: true,
            // The command on the type has said CASCADE: without it no typed table changes.
            drop_behavior: Some(sqlparser::ast::DropBehavior::Cascade),
        },
        TypeChange::AlterAttribute { name, data_type } => AlterTableOperation::AlterColumn {
            column_name: name.clone(),
            op: AlterColumnOperation::SetDataType {
                data_type: data_type.clone(),
                using: None,
                had_set: false,
            },
        },
        TypeChange::RenameAttribute { from, to } => AlterTableOperation::RenameColumn {
            old_column_name: from.clone(),
            new_column_name: to.clone(),
        },
        TypeChange::SetSchema(_) => return None,
    })
}
