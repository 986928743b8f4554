//! Which tables can become partitions.

use crate::ddl::Ddl;
use crate::ddl::messages::action_refused;
use crate::ddl::related::has_children;
use catalog::{Relation, Table, TableKind};
use sqlparser::ast::ObjectName;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// Why a table that lasts as long as the session cannot stand together with one that stays.
fn differs_in_duration(parent: &Table, child: &Table) -> Option<String> {
    let is_temporary = |table: &Table| table.kind == TableKind::Temporary;
    let (own, other) = match (is_temporary(child), is_temporary(parent)) {
        (true, false) => ("temporary", "permanent"),
        (false, true) => ("permanent", "temporary"),
        _ => return None,
    };
    Some(format!(
        "cannot attach a {own} relation as partition of {other} relation \"{}\"",
        parent.name
    ))
}

impl Ddl<'_> {
    pub(super) fn attachable(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        match self.find(name)? {
            Relation::Table(child) if child.materialized.is_none() => Ok(child),
            other => {
                let message = action_refused("ATTACH PARTITION", other.name());
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
        }
    }

    pub(super) fn check_may_become_partition(
        &mut self,
        parent: &Table,
        child: &Table,
    ) -> SqlResult<()> {
        let wrong = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        if child.is_partition() {
            return wrong(format!("\"{}\" is already a partition", child.name));
        }

        // Its columns come from its type, so they cannot come from a parent.
        if child.of_type != 0 {
            return wrong("cannot attach a typed table as partition".to_owned());
        }

        // A partition has one parent.
        if !child.parents.is_empty() {
            return wrong("cannot attach inheritance child as partition".to_owned());
        }

        if has_children(&self.view().catalog, child) && !child.is_partitioned() {
            return wrong("cannot attach inheritance parent as partition".to_owned());
        }
        match differs_in_duration(parent, child) {
            Some(message) => wrong(message),
            None => Ok(()),
        }
    }
}
