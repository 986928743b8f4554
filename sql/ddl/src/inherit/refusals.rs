//! What ALTER TABLE refuses on tables that are part of a family.

use super::errors::conflicting_check;
use crate::Ddl;
use crate::columns::is_system_column;
use crate::related::parents_of;
use crate::table_facts::{inheritable_checks, is_in_primary_key};
use catalog::{Check, Column, Table};
use grammar::ast::{AlterColumnOperation, AlterTableOperation, ColumnOption, ColumnType};
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// What a table has from its parents is changed there.
    pub(crate) fn check_inherited(
        &mut self,
        table: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;

        check_system_columns(operation)?;
        self.check_partition_key(table, operation)?;
        self.check_new_column(table, operation)?;

        let is_inherited = |ddl: &mut Self, name: &str| ddl.is_in_a_parent(table, name);

        let message = match operation {
            Op::DropColumn { column_name, .. } => {
                let name = fold(column_name);
                is_inherited(self, &name)
                    .then(|| format!("cannot drop inherited column \"{name}\""))
            }
            Op::RenameColumn { from, .. } => {
                let name = fold(from);
                is_inherited(self, &name)
                    .then(|| format!("cannot rename inherited column \"{name}\""))
            }
            Op::SetType(ColumnType { column_name, .. }) => {
                let name = fold(column_name);
                is_inherited(self, &name)
                    .then(|| format!("cannot alter inherited column \"{name}\""))
            }
            Op::AlterColumn { column_name, op: AlterColumnOperation::DropNotNull } => {
                self.needs_not_null(table, &fold(column_name))
            }
            Op::DropConstraint { name, if_exists, .. } => {
                self.needs_constraint(table, &fold(name), *if_exists)
            }
            Op::RenameConstraint { from, .. } => self.needs_name(table, &fold(from)),
            _ => None,
        };

        match message {
            Some(message) => Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)),
            None => Ok(()),
        }
    }

    /// Why a column has to stay NOT NULL.
    fn needs_not_null(&mut self, table: &Table, name: &str) -> Option<String> {
        // A primary key comes first, and has an error of its own.
        let own = table.column_named(name).filter(|own| !is_in_primary_key(table, own.id))?;
        if table.is_partition() && self.is_not_null_above(table, name) {
            return Some(format!("column \"{name}\" is marked NOT NULL in parent table"));
        }
        self.needs_constraint(table, &table.not_null_name(own.id), true)
    }

    /// True if a name finds a not-null constraint that a parent has as well.
    fn is_not_null_of_parent(&mut self, table: &Table, name: &str, if_exists: bool) -> bool {
        self.find_not_null(table, name, if_exists)
            .is_some_and(|at| self.is_not_null_above(table, &table.columns[at].name))
    }

    /// Why a constraint has to keep its name.
    fn needs_name(&mut self, table: &Table, name: &str) -> Option<String> {
        // Under another name, the check would not be found as that of the parent any more.
        let found =
            self.is_check_of_parent(table, name) || self.is_not_null_of_parent(table, name, false);
        found.then(|| format!("cannot rename inherited constraint \"{name}\""))
    }

    /// Why a constraint has to stay.
    fn needs_constraint(&mut self, table: &Table, name: &str, if_exists: bool) -> Option<String> {
        // Indexes and foreign keys of a partition belong to those of the table above.
        let is_part = table.indexes.iter().any(|i| i.name == name && i.parent != 0)
            || table.foreign_keys.iter().any(|key| key.name == name && key.parent != 0);
        (is_part
            || self.is_check_of_parent(table, name)
            || self.is_not_null_of_parent(table, name, if_exists))
        .then(|| {
            format!("cannot drop inherited constraint \"{name}\" of relation \"{}\"", table.name)
        })
    }

    /// True for a check that a parent has as well, even if the table has declared it itself.
    pub(super) fn is_check_of_parent(&mut self, table: &Table, name: &str) -> bool {
        let view = self.view();
        let has = |table: &Table| inheritable_checks(table).any(|check| check.name == name);
        has(table) && parents_of(&view.catalog, table).any(|parent| has(parent))
    }

    /// ADD COLUMN: a partition has the columns of the table above, and each identity column a sequence of its own.
    fn check_new_column(
        &mut self,
        table: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        let AlterTableOperation::AddColumn { column_def, .. } = operation else { return Ok(()) };
        if table.is_partition() {
            let message = "cannot add column to a partition";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }

        // Only partitions share the sequence of an identity column.
        if !table.is_partitioned()
            && self.view().catalog.has_children(table)
            && column_def.options.iter().any(is_identity)
        {
            let message = "cannot recursively add identity column to table that has child tables";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        Ok(())
    }

    /// Columns that a partition key is about stay as they are.
    fn check_partition_key(
        &mut self,
        table: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        let (verb, name) = match operation {
            AlterTableOperation::DropColumn { column_name, .. } => ("drop", column_name),
            AlterTableOperation::SetType(change) => ("alter", &change.column_name),
            _ => return Ok(()),
        };

        // The tables below lose the column too, or get it with the new type.
        let view = self.view();
        for child in view.catalog.children(table) {
            self.check_partition_key(child, operation)?;
        }
        if let Some(column) = key_column(table, &fold(name)) {
            let message = format!(
                "cannot {verb} column \"{}\" because it is part of the partition key of relation \"{}\"",
                column.name, table.name
            );
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        Ok(())
    }
}

/// A column of the partition key with this name.
fn key_column<'t>(table: &'t Table, name: &str) -> Option<&'t Column> {
    table.partition_key.iter().flat_map(|key| &key.parts).find_map(|part| {
        // An expression of the key can read several columns.
        let numbers = match &part.expression {
            Some(stored) => grammar::referenced_columns(stored),
            None => table.column(part.column).map(|c| c.attnum).into_iter().collect(),
        };
        let mut columns = table.columns.iter().filter(|c| numbers.contains(&c.attnum));
        columns.find(|column| column.name == name)
    })
}

/// The columns that every table has stay as they are.
fn check_system_columns(operation: &AlterTableOperation) -> SqlResult<()> {
    let (verb, name) = match operation {
        AlterTableOperation::DropColumn { column_name, .. } => ("drop", fold(column_name)),
        AlterTableOperation::RenameColumn { from, .. } => ("rename", fold(from)),
        AlterTableOperation::AlterColumn { column_name, .. } => ("alter", fold(column_name)),
        AlterTableOperation::SetType(change) => ("alter", fold(&change.column_name)),
        _ => return Ok(()),
    };
    match is_system_column(&name) {
        true => Err(SqlError::not_supported(format!("cannot {verb} system column \"{name}\""))),
        false => Ok(()),
    }
}

/// A child's check of the same name has to say the same, which `is_same` tells.
pub(super) fn check_mergeable(
    known: &Check,
    new: &Check,
    is_same: bool,
    relation: &str,
) -> SqlResult<()> {
    let name = &new.name;
    if !is_same {
        let message = format!("constraint \"{name}\" for relation \"{relation}\" already exists");
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
    }

    // The inherited check has to hold for all rows, also in the tables below.
    match known.weakness(new) {
        Some(kind) => Err(conflicting_check(name, kind, &format!("relation \"{relation}\""))),
        None => Ok(()),
    }
}

/// True for GENERATED … AS IDENTITY.
fn is_identity(option: &ColumnOption) -> bool {
    matches!(option, ColumnOption::Identity(_))
}
