//! ALTER TABLE: one operation after the other on the table's descriptor.
//!
//! * `operation`: which operation is carried out where.
//! * `other`: operations on relations that are no tables.
//! * `refused`: their errors.
//! * `logged`: SET LOGGED and SET UNLOGGED.
//! * `rename_relation`: relations with another name.

mod logged;
mod operation;
mod other;
mod refused;
mod rename_relation;

use super::messages::system_catalog;
use super::passes::{Step, steps};
use super::writers::lets_others_write;
use super::{Ddl, fence};
use crate::session::names::fold;
use catalog::{Oid, Table, TableKind, TableLock};
use grammar::utility::TableChange;
use sqlparser::ast::{AlterTable, AlterTableOperation};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn alter_table(&mut self, alter: &AlterTable) -> SqlResult<String> {
        let changes: Vec<_> = alter.operations.iter().cloned().map(TableChange::Plain).collect();
        self.change_table(alter, &changes).await?;
        Ok("ALTER TABLE".to_owned())
    }

    /// Carries out these actions on the table that `alter` names.
    pub(super) async fn change_table(
        &mut self,
        alter: &AlterTable,
        changes: &[TableChange],
    ) -> SqlResult<()> {
        if !self.is_there(&alter.name, alter.if_exists)? {
            return Ok(());
        }
        let found = self.find(&alter.name)?;

        // PostgreSQL asks for the owner before it looks at the kind of the relation.
        self.view().need_owner(found.oid())?;
        let table = match found {
            // For example `ALTER TABLE pg_class …`.
            catalog::Relation::Table(table) if table.kind == TableKind::Virtual => {
                return Err(system_catalog(&table.name));
            }
            catalog::Relation::Table(table) if table.materialized.is_none() => table,
            // PostgreSQL lets ALTER TABLE rename other relations and their columns, too.
            other => {
                for change in changes {
                    match change {
                        TableChange::Plain(AlterTableOperation::OwnerTo { new_owner }) => {
                            self.set_table_owner(&alter.name, new_owner).await?;
                        }
                        // An earlier action may have changed the relation.
                        TableChange::Plain(operation) => {
                            let now = self.view().catalog.relation_by_oid(other.oid());
                            self.alter_other(now.as_ref().unwrap_or(&other), operation).await?;
                        }
                        _ => return Err(refused::no_table(&other, change)),
                    }
                }
                return Ok(());
            }
        };

        self.check_family_settled(&table, alter.only)?;

        let is_light = |change: &TableChange| matches!(change, TableChange::Plain(operation) if lets_others_write(operation));
        match changes.iter().all(is_light) {
            // Another session may have the table's fence, and change the table.
            true => fence::wait(self.shared, self.tx, table.oid, TableLock::Definition).await?,
            // From the first change on: a later one must not wait for writers that wait for this transaction.
            false if alter.only => self.keep_writers_out(&table).await?,
            false => self.keep_writers_out_below(&table).await?,
        }

        self.run_steps(alter, changes, table.oid).await
    }

    /// Carries the actions out in their order.
    async fn run_steps(
        &mut self,
        alter: &AlterTable,
        changes: &[TableChange],
        table: Oid,
    ) -> SqlResult<()> {
        // Changes of types are one step: each USING reads the row as it was before all of them.
        for step in steps(changes) {
            match step {
                Step::One(TableChange::Plain(AlterTableOperation::OwnerTo { new_owner })) => {
                    self.set_table_owner(&alter.name, new_owner).await?;
                }
                Step::One(TableChange::Plain(operation)) => {
                    self.alter_family(table, operation, alter.only).await?;
                }
                Step::One(TableChange::Source { column, change }) => {
                    self.change_source(table, column, change, alter.only).await?;
                }
                Step::One(TableChange::Constraint { name, modes }) => {
                    self.alter_constraint(table, &fold(name), *modes).await?;
                }
                Step::One(TableChange::RowType(of)) => {
                    self.set_row_type(table, of.as_ref()).await?
                }
                Step::Types(types) => self.alter_types(table, &types, alter.only).await?,
            }
        }
        Ok(())
    }

    /// Fails if statements or deferred constraints are not done with the table or those below it.
    fn check_family_settled(&mut self, table: &Arc<Table>, is_only: bool) -> SqlResult<()> {
        // Tables that inherit from this one change with it, unless the statement says ONLY.
        let mut changed = vec![table.clone()];
        while let Some(table) = changed.pop() {
            self.check_settled("ALTER TABLE", &table)?;
            let view = self.view();
            let below = table.children.iter().filter(|_| !is_only);
            changed.extend(below.filter_map(|oid| view.catalog.table(*oid)).cloned());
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
