//! ATTACH and DETACH PARTITION: tables with rows become partitions, or cease to be.

mod candidate;
mod conflicts;
mod detach;

pub(super) use conflicts::check_triggers;

use crate::ddl::Ddl;
use crate::views::partition_text::checked_condition;
use catalog::{Oid, Table};
use conflicts::check_known_columns;
use sqlparser::ast::{ForValues, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

fn check_partitioned(table: &Table) -> SqlResult<()> {
    match table.is_partitioned() {
        true => Ok(()),
        false => {
            let message = format!("table \"{}\" is not partitioned", table.name);
            Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
        }
    }
}

impl Ddl<'_> {
    /// `ALTER TABLE parent ATTACH PARTITION name …`.
    pub(in crate::ddl) async fn attach_partition(
        &mut self,
        parent: Oid,
        name: &ObjectName,
        values: &ForValues,
    ) -> SqlResult<()> {
        let parent = self.lock_table(parent).await?;
        check_partitioned(&parent)?;
        let child = self.attachable(name)?;
        self.view().need_owner(child.oid)?;

        self.check_may_become_partition(&parent, &child)?;
        self.check_not_referenced(&parent, &child)?;
        self.check_not_above(&parent, &child)?;
        check_triggers(&child, "a partition", "on partitions")?;
        self.check_trigger_names(&parent, &child)?;

        // No session may write rows while they are compared with the bounds.
        self.fence(child.oid).await?;
        let child = self.lock_table(child.oid).await?;
        check_known_columns(&parent, &child)?;

        let bound = self.new_bound(&parent, &child.name, values).await?;
        let mut new = (*child).clone();
        self.adopt(&parent, &mut new)?;
        new.bound = Some(bound);
        let new = self.replace_table(&child, new).await?;

        // The check reads the bound from the catalog, where it is now.
        self.check_rows_belong(&new).await?;
        self.join_family(new.oid, &[parent]).await
    }

    /// The rows that a table has already lie within its bounds.
    async fn check_rows_belong(&mut self, partition: &Arc<Table>) -> SqlResult<()> {
        let view = self.view();
        let Some(stored) = checked_condition(&view.catalog, partition) else { return Ok(()) };
        let condition = crate::views::describe::expression(&view, &stored, Some(partition), false);
        let name = view.display_name(partition.oid);
        let sql = format!("SELECT 1 FROM {name} WHERE NOT ({condition}) LIMIT 1");
        let schema = self.schema_name(partition);
        self.expect_no_rows(&sql, |_| row_out_of_bounds(&schema, &partition.name)).await
    }
}

fn row_out_of_bounds(schema: &str, name: &str) -> SqlError {
    let message = format!("partition constraint of relation \"{name}\" is violated by some row");
    SqlError::new(sqlstate::CHECK_VIOLATION, message).with_table(schema, name)
}
