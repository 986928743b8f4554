//! What ALTER TABLE does to columns is done to those of the children, too.

use super::create::in_child;
use super::errors::check_same_type;
use super::follow_not_null::inherited_not_null;
use crate::Ddl;
use crate::column_type::NewType;
use catalog::{Column, ColumnId, Oid, Table};
use grammar::ast::Expr;
use types::{SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn follow_columns(
        &mut self,
        before: &Table,
        after: &Table,
        child: Oid,
        usings: &[(String, &Expr)],
    ) -> SqlResult<()> {
        let mut types = Vec::new();
        for column in after.columns.iter().filter(|column| !column.is_hidden) {
            let Some(old) = before.column(column.id) else {
                self.add_inherited(after, column, child).await?;
                continue;
            };
            // The children's part of a dropped column has gone with it.
            if *old == *column || column.is_dropped {
                continue;
            }

            let table = self.lock_table(child).await?;
            let Some(own) = table.column_named(&old.name).cloned() else { continue };
            let position = table.position(own.id).unwrap_or_default();
            if old.name != column.name || old.ty != column.ty {
                let verb = if old.ty == column.ty { "rename" } else { "alter" };
                self.check_one_line(&table, after, &old.name, verb)?;
            }

            if old.name != column.name {
                self.rename_column(child, &old.name, column.name.clone()).await?;
            }

            // The child may have the new type already, by way of another parent.
            let is_kept =
                |other: &Column| (other.ty, other.collation) == (column.ty, column.collation);
            if !is_kept(old) && !is_kept(&own) {
                let using = usings.iter().find(|(name, _)| *name == old.name);
                types.push((own.id, column, using.map(|(_, using)| *using)));
            }

            Box::pin(self.follow_not_null((before, old), (after, column), child, position)).await?;

            self.follow_rest(child, own.id, old, column).await?;
        }

        self.follow_types(child, &types).await
    }

    /// The rest says nothing about the rows that are there.
    async fn follow_rest(
        &mut self,
        child: Oid,
        own: ColumnId,
        old: &Column,
        column: &Column,
    ) -> SqlResult<()> {
        let table = self.lock_table(child).await?;
        let mut new = (*table).clone();
        let position = table.position(own).unwrap_or_default();
        take_over(&mut new.columns[position], old, column);
        if new.columns[position] != table.columns[position] {
            self.replace_table(&table, new).await?;
        }
        Ok(())
    }

    /// Gives columns of a child, by their numbers there, the types that the parent's have now.
    async fn follow_types(
        &mut self,
        child: Oid,
        types: &[(ColumnId, &Column, Option<&Expr>)],
    ) -> SqlResult<()> {
        if types.is_empty() {
            return Ok(());
        }

        let table = self.lock_table(child).await?;
        let types = types.iter().map(|(id, column, using)| NewType {
            position: table.position(*id).unwrap_or_default(),
            ty: column.ty,
            collation: column.collation,
            using: *using,
        });
        let types: Vec<NewType<'_>> = types.collect();

        // These indexes are made again afterwards, with the new type.
        let mut indexes = Vec::new();
        for new in &types {
            indexes.extend(self.remove_expression_indexes(child, new).await?);
        }
        self.set_types(child, &types).await?;
        self.restore_indexes(&indexes).await
    }

    /// Gives a child a column that its parent has got.
    async fn add_inherited(
        &mut self,
        parent: &Table,
        column: &Column,
        child: Oid,
    ) -> SqlResult<()> {
        let old = self.lock_table(child).await?;

        // A column of that name that the child has already becomes the inherited one.
        if let Some(known) = old.column_named(&column.name) {
            self.join_existing(&old, known, column)?;
            if !self.is_constraint(&column.not_null) {
                return Ok(());
            }
            let (nullable, position) =
                (Column::new(0, 0, "", column.ty), old.position(known.id).unwrap_or_default());
            return Box::pin(self.follow_not_null(
                (parent, &nullable),
                (parent, column),
                child,
                position,
            ))
            .await;
        }

        let mut table = (*old).clone();
        let mut copy = Column {
            is_virtual: column.is_virtual,
            storage: column.storage,
            default: column.default.clone(),
            collation: column.collation,
            is_inherited: true,
            ..Column::new(0, 0, &column.name, column.ty)
        };
        if column.has_inheritable_not_null() {
            copy.set_not_null(Some(inherited_not_null(column, parent.not_null_name(column.id))));
        }
        let position = self.place_column(&mut table, copy)?;

        // The expression names the parent's columns by number, and the child has other numbers.
        if let Some(stored) = &column.generated {
            table.columns[position].generated = Some(in_child(stored, parent, &table)?);
        }

        let is_filled = self.fill_new_column(&old, &mut table, position, &[]).await?;
        let new = self.replace_table(&old, table).await?;
        if is_filled {
            self.fill_rows(&old, &new).await?;
        }
        Ok(())
    }

    fn join_existing(&mut self, child: &Table, known: &Column, column: &Column) -> SqlResult<()> {
        check_same_type(column, child, known)?;
        if column.is_virtual || known.is_virtual {
            self.check_generation(column, known)?;
        }
        let (column, child) = (&column.name, &child.name);
        let message = format!("merging definition of column \"{column}\" for child \"{child}\"");
        self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
        Ok(())
    }
}

/// Changes a child's column as that of its parent was changed, `old` being the parent's column of before.
fn take_over(own: &mut Column, old: &Column, new: &Column) {
    if old.default != new.default {
        own.default.clone_from(&new.default);
    }

    // DROP EXPRESSION: from now on the values are written.
    if new.generated.is_none() && old.generated.is_some() {
        own.generated = None;
    }

    // SET COMPRESSION is for one table alone, as in PostgreSQL.
    if old.statistics_target != new.statistics_target {
        own.statistics_target = new.statistics_target;
    }
    if old.storage != new.storage {
        own.storage = new.storage;
    }
}
