//! ALTER and DROP TRIGGER, and the triggers of TRUNCATE.
//!
//! * `firing`: ENABLE TRIGGER and DISABLE TRIGGER.
//! * `of_truncate`: triggers that TRUNCATE runs.

mod firing;
mod of_truncate;

pub(super) use firing::firing_of;

use super::Ddl;
use super::attached::{attached_named, taken};
use super::messages::no_part_of_table;
use crate::depend::{Address, TRIGGER};
use crate::session::names::fold;
use crate::views::trigger::copied_oid;
use catalog::{Column, Oid, PartComment, Relation, Table, Trigger};
use sqlparser::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The trigger of this name that a partition has from a table above it, and that table.
    pub(super) fn inherited(
        &mut self,
        table: &Arc<Table>,
        name: &str,
    ) -> Option<(Oid, Arc<Table>)> {
        let view = self.view();
        let mut below = table.clone();
        while below.is_partition() {
            let above = view.catalog.table(*below.parents.first()?)?.clone();
            if let Some(found) = above.triggers.iter().find(|t| t.is_for_rows && t.name == name) {
                return Some((found.oid, above));
            }
            below = above;
        }
        None
    }

    /// A trigger by its name.
    fn find_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        verb: &str,
    ) -> SqlResult<(Relation, Oid)> {
        let (relation, name) = (self.find(table)?, fold(name));
        let found = attached_named::<Trigger>(&relation, &name);

        // PostgreSQL has a copy of the trigger with each partition and does not drop or rename it.
        // Here only the table above has the trigger.
        if let (None, Relation::Table(table)) = (&found, &relation)
            && let Some((_, above)) = self.inherited(table, &name)
        {
            return Err(of_table_above(&name, (&table.name, &above.name), verb));
        }

        let oid = found.ok_or_else(|| no_part_of_table("trigger", &name, relation.name()))?.oid;

        // PostgreSQL reports a missing trigger before it asks for the owner.
        self.view().need_owner(relation.oid())?;
        Ok((relation, oid))
    }

    pub(super) async fn drop_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let found = self.find_trigger(name, table, "drop");
        let found = found.map(|(_, trigger)| Address::new(TRIGGER, trigger));
        if let Some(trigger) = self.unless_missing::<Trigger>(found, name, table, if_exists)? {
            self.drop_with_dependents(&[trigger], cascade).await?;
        }
        Ok(())
    }

    pub(super) async fn rename_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        to: &Ident,
    ) -> SqlResult<()> {
        let (relation, oid) = self.find_trigger(name, table, "rename")?;
        let to = fold(to);
        if attached_named::<Trigger>(&relation, &to).is_some() {
            return Err(taken::<Trigger>(&to, &relation));
        }
        self.change_attached(relation.oid(), |triggers: &mut Vec<Trigger>| {
            triggers.iter_mut().filter(|t| t.oid == oid).for_each(|t| t.name.clone_from(&to));
        })
        .await
    }

    pub(super) async fn comment_on_trigger(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        text: Option<String>,
    ) -> SqlResult<()> {
        // An empty comment is none.
        let text = text.filter(|text| !text.is_empty());

        // The catalog shows a partition's copy of a trigger as an object of its own, with a comment of its own.
        if let Relation::Table(partition) = self.find(table)?
            && !partition.triggers.iter().any(|trigger| trigger.name == fold(name))
            && let Some((trigger, _)) = self.inherited(&partition, &fold(name))
        {
            self.view().need_owner(partition.oid)?;
            let old = self.lock_table(partition.oid).await?;
            let mut new = (*old).clone();
            let copy = copied_oid(trigger, partition.oid);
            PartComment::set(&mut new.trigger_comments, copy, text);
            return self.replace_table(&old, new).await.map(|_| ());
        }

        let (relation, oid) = self.find_trigger(name, table, "comment on")?;
        self.change_attached(relation.oid(), |triggers: &mut Vec<Trigger>| {
            triggers.iter_mut().filter(|t| t.oid == oid).for_each(|t| t.comment.clone_from(&text));
        })
        .await
    }

    /// Removes a trigger that nothing needs any more.
    pub(super) async fn remove_trigger(&mut self, relation: Oid, trigger: Oid) -> SqlResult<()> {
        self.change_attached(relation, |triggers: &mut Vec<Trigger>| {
            // A constraint trigger is also known by the OID of its constraint.
            triggers.retain(|known| known.oid != trigger && known.constraint != trigger);
        })
        .await
    }
}

/// The error for a trigger that a partition has from a table above it.
fn of_table_above(name: &str, (table, above): (&str, &str), verb: &str) -> SqlError {
    if verb == "drop" {
        return required_by_trigger_above(name, table, above);
    }
    SqlError::internal(format!("cannot {verb} trigger \"{name}\" on table \"{table}\""))
        .with_hint(format!("Rename the trigger on the partitioned table \"{above}\" instead."))
}

fn required_by_trigger_above(name: &str, table: &str, above: &str) -> SqlError {
    let whole = format!("trigger {name} on table {above}");
    let message =
        format!("cannot drop trigger {name} on table {table} because {whole} requires it");
    SqlError::new(sqlstate::DEPENDENT_OBJECTS_STILL_EXIST, message)
        .with_hint(format!("You can drop {whole} instead."))
}

/// Whether UPDATE OF or WHEN of a trigger names a column of its table.
pub(crate) fn names_column(trigger: &Trigger, column: &Column) -> bool {
    let condition = trigger.condition.as_deref().unwrap_or_default();
    trigger.columns.contains(&column.id)
        || grammar::referenced_columns(condition).contains(&column.attnum)
}
