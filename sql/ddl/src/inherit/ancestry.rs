//! INHERITS and PARTITION OF: the tables that a new one inherits from.

use super::errors::{cannot_inherit_from, inherited_twice};
use crate::Ddl;
use catalog::{PartitionBound, Table, TableKind};
use grammar::ast::CreateTable;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// INHERITS and PARTITION OF.
#[derive(Default)]
pub(crate) struct Ancestry {
    /// The parents in their order, locked.
    pub(crate) parents: Vec<Arc<Table>>,
    /// For a partition: which rows it holds.
    pub(crate) bound: Option<PartitionBound>,
}

/// Whether the table can be a parent behind INHERITS, beside the parents that are known already.
fn check_may_inherit(create: &CreateTable, found: &Table, parents: &[Arc<Table>]) -> SqlResult<()> {
    if found.is_partitioned() {
        return Err(cannot_inherit_from("partitioned table", found));
    }
    if found.is_partition() {
        return Err(cannot_inherit_from("partition", found));
    }
    if parents.iter().any(|known| known.oid == found.oid) {
        return Err(inherited_twice(found));
    }
    check_persistence(create.table.temporary, found)
}

impl Ddl<'_> {
    /// The tables that a new one inherits from.
    pub(crate) async fn ancestry(
        &mut self,
        create: &CreateTable,
        name: &str,
    ) -> SqlResult<Ancestry> {
        let mut ancestry = Ancestry::default();
        if create.partition_by.is_some() && !create.inherits.is_empty() {
            let message = "cannot create partitioned table as inheritance child";
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        for parent in &create.inherits {
            let found = self.find_table(parent)?;
            check_may_inherit(create, &found, &ancestry.parents)?;
            self.view().need_owner(found.oid)?;

            // The parent is locked, since it has to know its new child.
            self.fence_parent(found.oid).await?;
            ancestry.parents.push(self.lock_table(found.oid).await?);
        }

        if let Some((parent, values)) = &create.partition_of {
            let found = self.find_table(parent)?;
            self.check_may_divide(create, &found)?;
            self.view().need_owner(found.oid)?;

            // Writers come to the default partition and to referenced tables by way of the parent, so it is fenced first.
            self.fence_as(found.oid, catalog::TableLock::AccessExclusive).await?;
            let parent = self.lock_table(found.oid).await?;
            ancestry.bound = Some(self.new_bound(&parent, name, values).await?);
            ancestry.parents.push(parent);
        }
        Ok(ancestry)
    }

    /// Whether the table can get a new partition that the statement creates.
    fn check_may_divide(&self, create: &CreateTable, found: &Table) -> SqlResult<()> {
        if !found.is_partitioned() {
            let message = format!("\"{}\" is not partitioned", found.name);
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        // A running INSERT of this session has read the list of partitions already.
        self.check_settled("CREATE TABLE .. PARTITION OF", found)?;
        check_persistence(create.table.temporary, found)?;
        if create.table.temporary && found.kind != TableKind::Temporary {
            return Err(other_persistence("temporary", "permanent", found));
        }
        Ok(())
    }
}

fn check_persistence(is_temporary: bool, parent: &Table) -> SqlResult<()> {
    if is_temporary || parent.kind != TableKind::Temporary {
        return Ok(());
    }
    Err(match parent.is_partitioned() {
        true => other_persistence("permanent", "temporary", parent),
        false => cannot_inherit_from("temporary relation", parent),
    })
}

/// The error for a partition that would last longer or shorter than its table.
fn other_persistence(own: &str, other: &str, parent: &Table) -> SqlError {
    let name = &parent.name;
    let message =
        format!("cannot create a {own} relation as partition of {other} relation \"{name}\"");
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}
