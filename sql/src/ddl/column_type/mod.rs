//! ALTER TABLE … ALTER COLUMN … TYPE.
//!
//! * `set`: new types for the columns of one table.
//! * `convert`: how the values change.
//! * `readers`: what else reads a column, and has to go together with its new type.

mod convert;
mod readers;
mod set;

use super::alter::missing_column;
use super::collation::collation_of;
use super::column_source::check_alterable;
use super::columns::check_not_inside;
use super::{Ddl, typed};
use crate::session::names::fold;
use catalog::{Column, ColumnId, Oid, Table};
use grammar::node;
use sqlparser::ast::{
    AlterColumnOperation, AlterTableOperation, DataType, Expr, ObjectName, SequenceOptions,
};
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// A new type for a column.
pub(super) struct NewType<'a> {
    pub(super) position: usize,
    pub(super) ty: SqlType,
    /// 0 is the type's own.
    pub(super) collation: Oid,
    pub(super) using: Option<&'a Expr>,
}

impl Ddl<'_> {
    /// All ALTER COLUMN … TYPE of one statement. Their USING see the rows as they were before the statement.
    pub(super) async fn alter_types(
        &mut self,
        oid: Oid,
        operations: &[&AlterTableOperation],
        is_only: bool,
    ) -> SqlResult<()> {
        let before = self.lock_table(oid).await?;
        let mut wanted: Vec<(ColumnId, SqlType, Oid, Option<&Expr>)> = Vec::new();
        let (mut usings, mut indexes) = (Vec::new(), Vec::new());

        for operation in operations {
            let AlterTableOperation::AlterColumn { column_name, op } = operation else { continue };
            let AlterColumnOperation::SetDataType { data_type, using, .. } = op else { continue };
            self.check_inherited(&before, operation)?;
            typed::check_change(&before, operation)?;

            let name = fold(column_name);
            let column =
                before.column_named(&name).ok_or_else(|| missing_column(&name, &before.name))?;
            check_alterable(&before, column, op)?;
            if wanted.iter().any(|(id, ..)| *id == column.id) {
                let message = format!("cannot alter type of column \"{name}\" twice");
                return Err(SqlError::not_supported(message));
            }

            let (using, collation) = node::type_collation(using.as_ref());
            let (ty, collation) = self.wanted_type(&before, column, data_type, collation).await?;

            // Indexes on expressions with the column are made again with its new type.
            indexes.extend(self.remove_expression_indexes(oid, column.id).await?);
            check_using(column, using)?;
            wanted.push((column.id, ty, collation, using));
            usings.extend(using.map(|using| (name, using)));
        }

        let table = self.lock_table(oid).await?;
        let new_type = |(id, ty, collation, using)| {
            let position = table.position(id).unwrap_or_default();
            NewType { position, ty, collation, using }
        };
        let types: Vec<NewType<'_>> = wanted.into_iter().map(new_type).collect();
        self.set_types(oid, &types).await?;
        self.restore_indexes(&indexes).await?;
        self.finish_family(before, is_only, &usings).await
    }

    /// The new type of a column, and its collation. The sequence of an identity column takes the
    /// type.
    async fn wanted_type(
        &mut self,
        before: &Table,
        column: &Column,
        data_type: &DataType,
        collation: Option<ObjectName>,
    ) -> SqlResult<(SqlType, Oid)> {
        let ty = self.part_type(data_type)?;

        // With `ALTER a TYPE t`, rows of the table `t` would hold rows of the table `t`.
        check_not_inside(&before.name, before.row_type, ty)?;
        let collation = collation.map_or(Ok(0), |collation| collation_of(&collation, ty))?;
        if let Some(sequence) = column.identity.and(column.sequence) {
            // It gives values of the column's type.
            let options = [SequenceOptions::DataType(data_type.clone())];
            self.change_sequence(sequence, &options, None).await?;
        }
        Ok((ty, collation))
    }
}

/// A generated column gets its new values from its own expression.
fn check_using(column: &Column, using: Option<&Expr>) -> SqlResult<()> {
    if using.is_none() || column.generated.is_none() {
        return Ok(());
    }
    let message = "cannot specify USING when altering type of generated column";
    Err(SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message)
        .with_detail(format!("Column \"{}\" is a generated column.", column.name)))
}
