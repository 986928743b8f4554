//! ALTER TABLE ONLY: some changes cannot be made to a table and not to its children.

use crate::Ddl;
use crate::columns::has_constraint;
use crate::table_facts::inheritable_checks;
use catalog::Table;
use grammar::ast::{AlterTableOperation, TableConstraint};
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Fails unless the children of a table can do without an action on it.
    pub(super) fn check_only(
        &self,
        table: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;

        let had = |column| table.column_named(&fold(column)).is_some();
        let is_known = |name| has_constraint(table, &fold(name));
        let message = match operation {
            Op::AddColumn { column_def, .. } if !had(&column_def.name) => {
                "column must be added to child tables too".to_owned()
            }
            // A table that inherits keeps the column as its own. A partition cannot.
            Op::DropColumn { column_name, .. } if had(column_name) && table.is_partitioned() => {
                "cannot drop column from only the partitioned table when partitions exist"
                    .to_owned()
            }
            Op::RenameColumn { from, .. } => {
                format!("inherited column \"{}\" must be renamed in child tables too", fold(from))
            }

            // A check with a known name is merged with that one, or refused.
            Op::AddConstraint { constraint: TableConstraint::Check(check), .. }
                if !check.no_inherit && !check.name.as_ref().is_some_and(is_known) =>
            {
                "constraint must be added to child tables too".to_owned()
            }
            Op::RenameConstraint { from, .. } if self.passes_constraint(table, &fold(from)) => {
                format!(
                    "inherited constraint \"{}\" must be renamed in child tables too",
                    fold(from)
                )
            }
            Op::ValidateConstraint(name)
                if inheritable_checks(table)
                    .any(|own| own.name == fold(name) && own.is_not_valid) =>
            {
                "constraint must be validated on child tables too".to_owned()
            }
            _ => return Ok(()),
        };
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }
}
