//! LIKE … INCLUDING CONSTRAINTS.

use crate::ddl::Ddl;
use crate::ddl::constraints::never_inherited;
use crate::ddl::table_facts::find_check;
use catalog::{Check, PartComment, Table};
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn copy_check(
        &mut self,
        table: &mut Table,
        source: &Table,
        check: &Check,
        has_comments: bool,
    ) -> SqlResult<()> {
        if check.no_inherit && table.is_partitioned() {
            return Err(never_inherited(table));
        }
        let oid = self.new_oid().await?;
        let expr = self.restated(&check.expr, source, table, SqlType::BOOL)?;
        if let Some(at) = table.checks.iter().position(|own| own.name == check.name) {
            self.merge_copy(table, at, &expr)?;
        } else {
            // The new table has no rows that could break it.
            let copy =
                Check { oid, expr, is_inherited: false, is_not_valid: false, ..check.clone() };
            table.checks.push(copy);
        }

        if has_comments
            && let Some(own) = find_check(table, &check.name)
            && let Some(comment) = PartComment::find(&source.constraint_comments, check.oid)
        {
            let (own, comment) = (own.oid, Some(comment.to_owned()));
            PartComment::set(&mut table.constraint_comments, own, comment);
        }
        Ok(())
    }

    /// The table has a check of this name already: both have to say the same.
    fn merge_copy(&mut self, table: &mut Table, at: usize, expr: &str) -> SqlResult<()> {
        if !self.say_the_same((&table.checks[at].expr, table), (expr, table))? {
            let message = format!(
                "check constraint \"{}\" already exists with another expression",
                table.checks[at].name
            );
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }

        // LIKE makes it a check of the table itself, even if a parent has it too.
        table.checks[at].is_inherited = false;
        Ok(())
    }
}
