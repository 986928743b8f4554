//! The tables below get a new column of their parent, and its new name.

use super::create::in_child;
use super::errors::check_same_type;
use super::follow_not_null::inherited_not_null;
use crate::Ddl;
use catalog::{Column, Oid, Table};
use std::sync::Arc;
use types::{SqlResult, sqlstate};

impl Ddl<'_> {
    /// RENAME COLUMN for the tables of a family but the first.
    pub(super) async fn rename_below(
        &mut self,
        family: &[Oid],
        from: &str,
        to: &str,
    ) -> SqlResult<()> {
        for child in &family[1..] {
            let table = self.lock_table(*child).await?;
            self.check_one_line(&table, family, from, "rename")?;
            self.rename_column(*child, from, to.to_owned()).await?;
        }
        Ok(())
    }

    /// Gives all tables below a column that their parent has got.
    pub(super) async fn pass_column(&mut self, root: Oid, name: &str) -> SqlResult<()> {
        // Depth first and by OID, as in PostgreSQL: that is the order in which rows draw from a sequence.
        let view = self.view();
        let below = |parent: &Table| {
            let mut edges: Vec<_> =
                view.catalog.children(parent).map(|child| (child.oid, parent.oid)).collect();
            edges.sort_unstable_by(|a, b| b.cmp(a));
            edges
        };

        let (mut waiting, mut is_merged) = (below(&*self.lock_table(root).await?), false);
        while let Some((child, parent)) = waiting.pop() {
            let (parent, child) = (self.lock_table(parent).await?, self.lock_table(child).await?);
            let Some(column) = parent.column_named(name) else { continue };

            // A column of that name that the child has already becomes the inherited one.
            if let Some(known) = child.column_named(name) {
                self.join_existing(&child, known, column)?;
                is_merged |= self.is_constraint(&column.not_null);
            } else {
                self.add_inherited(&parent, column, &child).await?;
                waiting.extend(below(&child));
            }
        }

        // A default may read any of the tables, and so those below it.
        for old in std::mem::take(&mut self.unfilled) {
            let new = self.lock_table(old.oid).await?;
            self.fill_rows(&old, &new).await?;
        }
        if is_merged { self.pass_not_null(root, name).await } else { Ok(()) }
    }

    async fn add_inherited(
        &mut self,
        parent: &Table,
        column: &Column,
        old: &Arc<Table>,
    ) -> SqlResult<()> {
        let mut table = (**old).clone();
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

        let is_filled = self.fill_new_column(old, &mut table, position, &[]).await?;
        self.replace_table(old, table).await?;
        self.unfilled.extend(is_filled.then(|| old.clone()));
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
