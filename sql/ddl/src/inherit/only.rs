//! ALTER TABLE ONLY: some changes cannot be made to a table and not to its children.

use crate::Ddl;
use crate::table_facts::{find_check_by_oid, inheritable_checks};
use catalog::{Check, Table};
use grammar::ast::AlterTableOperation;
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Fails unless the children can do without an action that has taken their parent from `before` to `after`.
    pub(super) fn check_only(
        &self,
        before: &Table,
        after: &Table,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        use AlterTableOperation as Op;

        let had = |column| before.column_named(&fold(column)).is_some();
        let is_new = |check: &Check| find_check_by_oid(before, check.oid).is_none();
        let message = match operation {
            Op::AddColumn { column_def, .. } if !had(&column_def.name) => {
                "column must be added to child tables too".to_owned()
            }
            // A table that inherits keeps the column as its own. A partition cannot.
            Op::DropColumn { column_name, .. } if had(column_name) && after.is_partitioned() => {
                "cannot drop column from only the partitioned table when partitions exist"
                    .to_owned()
            }
            Op::RenameColumn { from, .. } => {
                format!("inherited column \"{}\" must be renamed in child tables too", fold(from))
            }

            Op::AddConstraint { .. } if inheritable_checks(after).any(is_new) => {
                "constraint must be added to child tables too".to_owned()
            }
            Op::RenameConstraint { from, .. } if self.passes_constraint(before, &fold(from)) => {
                format!(
                    "inherited constraint \"{}\" must be renamed in child tables too",
                    fold(from)
                )
            }
            Op::ValidateConstraint(name)
                if inheritable_checks(before)
                    .any(|own| own.name == fold(name) && own.is_not_valid) =>
            {
                "constraint must be validated on child tables too".to_owned()
            }
            _ => return Ok(()),
        };
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }
}
