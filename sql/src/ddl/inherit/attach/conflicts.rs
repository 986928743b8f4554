//! What a table has that keeps it out of a family: columns, triggers, and keys that refer to it.

use crate::ddl::Ddl;
use crate::ddl::attached::taken;
use crate::ddl::table_facts::refers_to;
use catalog::{Relation, Table, Trigger};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// A trigger for rows that asks for transition tables keeps its table out of a family.
pub(in crate::ddl::inherit) fn check_triggers(
    child: &Table,
    what: &str,
    place: &str,
) -> SqlResult<()> {
    let found = child.triggers.iter().find(|trigger| has_row_transitions(trigger));
    let Some(trigger) = found else {
        return Ok(());
    };
    let (trigger, child) = (&trigger.name, &child.name);
    let message = format!("trigger \"{trigger}\" prevents table \"{child}\" from becoming {what}");
    let detail = format!("ROW triggers with transition tables are not supported {place}.");
    Err(SqlError::not_supported(message).with_detail(detail))
}

pub(super) fn check_known_columns(parent: &Table, child: &Table) -> SqlResult<()> {
    let unknown = child.visible_columns().find(|own| parent.column_named(&own.name).is_none());
    if let Some(column) = unknown {
        let message = format!(
            "table \"{}\" contains column \"{}\" not found in parent \"{}\"",
            child.name, column.name, parent.name
        );
        let detail = "The new partition may contain only the columns present in parent.";
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_detail(detail));
    }
    Ok(())
}

impl Ddl<'_> {
    /// The rows of a partition would refer to the partition itself.
    pub(super) fn check_not_referenced(&mut self, parent: &Table, child: &Table) -> SqlResult<()> {
        if let Some(key) = parent.foreign_keys.iter().find(|key| key.references == child.oid) {
            let message = format!(
                "cannot attach table \"{}\" as a partition because it is referenced by foreign key \"{}\"",
                child.name, key.name
            );
            return Err(SqlError::not_supported(message));
        }

        // The partitions of the new partition become a part of the table too.
        let view = self.view();
        let mut below = child.children.clone();
        while let Some(oid) = below.pop() {
            let Some(table) = view.catalog.table(oid) else { continue };
            if refers_to(parent, oid) {
                return Err(in_use(&table.name));
            }
            below.extend(&table.children);
        }
        Ok(())
    }

    /// A partition gets the row triggers of the tables above it.
    pub(super) fn check_trigger_names(
        &mut self,
        parent: &Arc<Table>,
        child: &Arc<Table>,
    ) -> SqlResult<()> {
        for own in &child.triggers {
            let is_same = |trigger: &Trigger| trigger.is_for_rows && trigger.name == own.name;
            if parent.triggers.iter().any(is_same) || self.inherited(parent, &own.name).is_some() {
                return Err(taken::<Trigger>(&own.name, &Relation::Table(child.clone())));
            }
        }
        Ok(())
    }
}

fn has_row_transitions(trigger: &Trigger) -> bool {
    trigger.is_for_rows && (trigger.old_table.is_some() || trigger.new_table.is_some())
}

fn in_use(table: &str) -> SqlError {
    let message = format!(
        "cannot ALTER TABLE \"{table}\" because it is being used by active queries in this session"
    );
    SqlError::new(sqlstate::OBJECT_IN_USE, message)
}
