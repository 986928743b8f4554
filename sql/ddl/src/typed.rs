//! Typed tables: `CREATE TABLE t OF type`. Their columns are the fields of a composite type.

use super::Ddl;
use super::data_type::TypeLookup;
use super::messages::not_of_kind;
use catalog::{Attribute, Column, Oid, Table, Type, TypeBody};
use grammar::ast::{AlterTableOperation, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Gives a new table the columns of its type. They count as inherited until [`Ddl::own_columns`], so that
    /// definitions of the statement are joined with them.
    pub(super) fn typed_columns(&mut self, table: &mut Table, name: &ObjectName) -> SqlResult<()> {
        let (ty, fields) = self.row_type_named(name)?;
        table.of_type = ty.oid;
        for field in &fields {
            let column = Column::new(0, 0, &field.name, field.ty);
            self.place_column(table, Column { is_inherited: true, ..column })?;
        }
        Ok(())
    }

    fn row_type_named(&mut self, name: &ObjectName) -> SqlResult<(Arc<Type>, Vec<Attribute>)> {
        if let TypeLookup::Type(ty) = self.find_type(name)?
            && let TypeBody::Composite(body) = &ty.body
        {
            self.view().need_type(ty.oid)?;
            let fields = body.attributes.clone();
            return Ok((ty.clone(), fields));
        }
        let message = format!("type {name} is not a composite type");
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
    }

    /// ALTER TABLE … OF and NOT OF.
    pub(super) async fn set_row_type(
        &mut self,
        table: Oid,
        of: Option<&ObjectName>,
    ) -> SqlResult<()> {
        let table = self.lock_table(table).await?;
        let of_type = match of {
            Some(name) => {
                let (ty, fields) = self.row_type_named(name)?;
                if !table.parents.is_empty() {
                    let message = "typed tables cannot inherit";
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
                // The table keeps its columns, so they have to fit the type already.
                check_columns(&table, &fields)?;
                ty.oid
            }
            None if table.of_type == 0 => {
                return Err(not_of_kind(&table.name, "a typed table"));
            }
            None => 0,
        };

        let new = Table { of_type, ..Table::clone(&table) };
        self.replace_table(&table, new).await.map(|_| ())
    }
}

/// The columns of a typed table belong to it once all definitions are joined with them.
pub(super) fn own_columns(table: &mut Table) {
    table.columns.iter_mut().for_each(|column| column.is_inherited = false);
}

/// Columns of a typed table change with its type alone.
pub(super) fn check_change(table: &Table, operation: &AlterTableOperation) -> SqlResult<()> {
    if table.of_type == 0 {
        return Ok(());
    }
    let refused = match operation {
        AlterTableOperation::AddColumn { .. } => "cannot add column to typed table",
        AlterTableOperation::DropColumn { .. } => "cannot drop column from typed table",
        AlterTableOperation::RenameColumn { .. } => "cannot rename column of typed table",
        AlterTableOperation::SetType(_) => "cannot alter column type of typed table",
        // The columns come from the type, so they cannot come from a parent.
        AlterTableOperation::Inherit(_) | AlterTableOperation::NoInherit(_) => {
            "cannot change inheritance of typed table"
        }
        // All other properties, such as constraints and defaults, are the table's own.
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, refused))
}

/// The table has the fields of the type, in their order, and no other columns.
fn check_columns(table: &Table, fields: &[Attribute]) -> SqlResult<()> {
    let wrong = |message| Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));

    // Rows of the table are values of the type, so the order of the columns counts.
    let mut columns = table.visible_columns();
    for field in fields {
        let Some(column) = columns.next() else {
            return wrong(format!("table is missing column \"{}\"", field.name));
        };
        if column.name != field.name {
            return wrong(format!(
                "table has column \"{}\" where type requires \"{}\"",
                column.name, field.name
            ));
        }
        if column.ty != field.ty {
            return wrong(format!(
                "table \"{}\" has different type for column \"{}\"",
                table.name, column.name
            ));
        }
    }

    match columns.next() {
        Some(column) => wrong(format!("table has extra column \"{}\"", column.name)),
        None => Ok(()),
    }
}
