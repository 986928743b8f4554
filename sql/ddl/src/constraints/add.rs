//! ALTER TABLE … ADD CONSTRAINT: the descriptor, then the rows that are there.

use crate::Ddl;
use crate::inherit::conflicting_check;
use crate::rewrite::NoChange;
use catalog::acl::right;
use catalog::{Index, Table};
use grammar::ast::TableConstraint;
use sql::common::place::unplaced;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// ALTER TABLE … ADD CONSTRAINT: the descriptor, then the rows that are there.
    pub(crate) async fn add_constraint_to(
        &mut self,
        oid: catalog::Oid,
        constraint: &TableConstraint,
        not_valid: bool,
    ) -> SqlResult<()> {
        // Rows that are written during the check would escape it.
        self.fence(oid).await?;
        let old = self.lock_table(oid).await?;
        let mut table = (*old).clone();
        let mut taken = BTreeSet::new();

        // These make an index, which is a relation of the schema.
        if let TableConstraint::PrimaryKey(_)
        | TableConstraint::Unique(_)
        | TableConstraint::Exclude(_) = constraint
        {
            self.view().need_of(old.schema, right::CREATE)?;
        }

        // `ADD PRIMARY KEY USING INDEX i` makes an index that is there already the constraint's.
        if let TableConstraint::UsingIndex(using) = constraint {
            return self.adopt_index(oid, using).await;
        }

        if let TableConstraint::NotNull(written) = constraint {
            return self.add_not_null(&old, written, not_valid).await;
        }
        self.add_constraint(&mut table, constraint, &mut taken).await.map_err(unplaced)?;

        // NOT VALID: only new rows are checked, until VALIDATE CONSTRAINT.
        if not_valid {
            mark_not_valid(&old, &mut table);
        } else if let TableConstraint::Check(_) = constraint {
            refuse_unvalidated_merge(&old, &table)?;
        }

        self.add_checked(&old, table, constraint, not_valid).await
    }

    /// Writes a table with a new constraint, once the rows that are there satisfy it.
    pub(crate) async fn add_checked(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
        constraint: &TableConstraint,
        not_valid: bool,
    ) -> SqlResult<()> {
        let is_new = |index: &&Index| old.index_by_oid(index.oid).is_none();
        if table.indexes.iter().find(is_new).is_some_and(Index::is_exclusion) {
            return self.exclude_rows(old, table).await;
        }

        // The index of a deferrable key lets duplicates in, so a query looks for them.
        if let Some(index) = table.indexes.iter().find(is_new).filter(|i| i.is_deferrable).cloned()
        {
            return self.add_deferrable(old, table, &index).await;
        }
        match constraint {
            TableConstraint::PrimaryKey(_) => {
                // Rows are stored by their primary key, so they move.
                self.move_storage(&mut table).await?;
                let new = self.replace_table(old, table).await?;
                self.rewrite(old, &new, &mut NoChange).await
            }
            TableConstraint::Unique(_) => {
                // `add_constraint` has put the new index at the end of the list.
                let id = table.indexes.last().map_or(0, |index| index.id);
                let new = self.replace_table(old, table).await?;
                self.build_index(&new, id).await
            }
            _ => self.add_condition(old, table, constraint, not_valid).await,
        }
    }

    /// The same for CHECK and FOREIGN KEY, which have no index.
    pub(crate) async fn add_condition(
        &mut self,
        old: &Arc<Table>,
        table: Table,
        constraint: &TableConstraint,
        not_valid: bool,
    ) -> SqlResult<()> {
        match constraint {
            TableConstraint::Check(_) if !not_valid => {
                // The checks are sorted by name, so the new one can be anywhere in the list.
                let check = table.checks.iter().find(|c| !old.checks.contains(c)).cloned();
                let new = self.replace_table(old, table).await?;
                self.validate_check(&new, check.as_ref()).await
            }
            TableConstraint::ForeignKey(_) if !not_valid => {
                let new = self.replace_table(old, table).await?;

                self.validate_new_key(old, &new).await
            }
            // NOT VALID: the rows that are there are not read.
            _ => self.replace_table(old, table).await.map(|_| ()),
        }
    }

    /// Checks the rows with the foreign key that the table has got.
    pub(crate) async fn validate_new_key(
        &mut self,
        old: &Table,
        new: &Arc<Table>,
    ) -> SqlResult<()> {
        // The copy for a partition is checked with the key that it was made from.
        let is_new = |key: &&catalog::ForeignKey| {
            key.parent == 0 && !old.foreign_keys.iter().any(|known| known.oid == key.oid)
        };
        let Some(key) = new.foreign_keys.iter().find(is_new) else { return Ok(()) };
        self.validate_foreign_key(new, key).await
    }
}

/// Marks the new constraints of a table as NOT VALID: older rows may break them.
fn mark_not_valid(old: &Table, table: &mut Table) {
    let is_new = |check: &&mut catalog::Check| !old.checks.contains(check);
    table.checks.iter_mut().filter(is_new).for_each(|check| check.is_not_valid = true);
    let is_new = |key: &&mut catalog::ForeignKey| !old.foreign_keys.contains(key);
    table.foreign_keys.iter_mut().filter(is_new).for_each(|key| key.is_not_valid = true);
}

/// A valid check cannot become one with an inherited one that is NOT VALID.
fn refuse_unvalidated_merge(old: &Table, new: &Table) -> SqlResult<()> {
    for before in old.checks.iter().filter(|own| own.is_not_valid && !own.is_not_enforced) {
        if new
            .checks
            .iter()
            .any(|own| own.oid == before.oid && own.is_inherited != before.is_inherited)
        {
            let place = format!("relation \"{}\"", old.name);
            return Err(conflicting_check(&before.name, "NOT VALID", &place));
        }
    }
    Ok(())
}
