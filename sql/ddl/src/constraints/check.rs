//! CHECK.

use crate::Ddl;
use crate::columns::constraint_name;
use crate::inherit::conflicting_check;
use crate::passes::reads_column;
use binder::Stored;
use catalog::{Check, Table};
use grammar::ast::CheckConstraint;
use sql::common::names::fold;
use sql::resolve::stored;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn add_check(
        &mut self,
        table: &mut Table,
        check: &CheckConstraint,
    ) -> SqlResult<()> {
        if check.no_inherit && table.is_partitioned() {
            return Err(never_inherited(table));
        }

        // The check sees the expression as the user wrote it, so that errors have their place.
        self.check_expression(&check.expr, Some(table), Stored::Check, SqlType::BOOL)?;
        let expr = self.stored_text(&check.expr, Some(table), SqlType::BOOL)?;
        if self.merge_check(table, check, &expr)? {
            return Ok(());
        }

        // PostgreSQL names a check after its column if it reads a single one.
        let used = stored::columns_in(&expr, table);
        let column = match used.as_slice() {
            [one] if !reads_column(&check.expr, "tableoid") => {
                table.column(*one).map_or("", |column| &column.name)
            }
            _ => "",
        };
        let name = constraint_name(table, check.name.as_ref(), (column, "check"))?;

        let oid = self.new_oid_in(table.schema).await?;
        let &CheckConstraint { no_inherit, is_not_enforced, .. } = check;
        table.checks.push(Check {
            oid,
            name,
            expr,
            no_inherit,
            is_not_enforced,
            is_not_valid: is_not_enforced,
            ..Check::default()
        });

        sort_checks(table);
        Ok(())
    }

    /// What a parent has already becomes the table's own too; true if this is such a check.
    fn merge_check(
        &mut self,
        table: &mut Table,
        check: &CheckConstraint,
        expr: &str,
    ) -> SqlResult<bool> {
        let given = check.name.as_ref().map(fold);
        let is_named = |known: &Check| known.is_inherited && Some(&known.name) == given.as_ref();
        let Some(at) = table.checks.iter().position(is_named) else { return Ok(false) };

        // A partition has nothing of its own, so only CREATE TABLE may repeat a check.
        let is_partition = table.is_partition();
        if is_partition && self.view().catalog.table(table.oid).is_some()
            || !self.say_the_same((&table.checks[at].expr, table), (expr, table))?
        {
            return Ok(false);
        }

        let known = &mut table.checks[at];
        match (known.is_not_enforced, check.is_not_enforced) {
            (false, true) => {
                let place = format!("relation \"{}\"", table.header.name);
                return Err(conflicting_check(&known.name, "NOT ENFORCED", &place));
            }
            (true, false) => (known.is_not_enforced, known.is_not_valid) = (false, false),
            _ => {}
        }
        known.is_inherited = is_partition;
        self.notice_merged_check(&known.name);
        Ok(true)
    }
}

/// The rows of a partitioned table are in its partitions, which would not have the constraint.
pub(crate) fn never_inherited(table: &Table) -> SqlError {
    let message =
        format!("cannot add NO INHERIT constraint to partitioned table \"{}\"", table.name);
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
}

impl Ddl<'_> {
    /// The rows that are there satisfy a check of the table.
    pub(crate) async fn validate_check(
        &mut self,
        table: &Arc<Table>,
        check: Option<&catalog::Check>,
    ) -> SqlResult<()> {
        let Some(check) = check.filter(|check| !check.is_not_enforced) else { return Ok(()) };
        let name = self.view().display_name(table.oid);

        // The tables below this one check their own rows.
        let condition = grammar::expression_reference(&check.expr);
        let sql = format!("SELECT 1 FROM ONLY {name} WHERE NOT ({condition}) LIMIT 1");
        let schema = self.schema_name(table);

        self.expect_no_rows(&[table.oid], &sql, |_| violated(&check.name, &schema, &table.name))
            .await
    }
}

/// Puts the checks of a table in the order in which rows are held to them.
pub(crate) fn sort_checks(table: &mut Table) {
    // PostgreSQL checks in the order of the names, which decides about the error.
    table.checks.sort_by(|a, b| a.name.cmp(&b.name));
}

/// The error for a check that a row of the table does not satisfy.
fn violated(check: &str, schema: &str, table: &str) -> SqlError {
    let message =
        format!("check constraint \"{check}\" of relation \"{table}\" is violated by some row");
    let error = SqlError::new(sqlstate::CHECK_VIOLATION, message);
    error.with_table(schema, table).with_constraint(check)
}
