//! What tables and views have with a name of its own: triggers and rules. Both act in the order of their names.

use super::Ddl;
use catalog::{Descriptor, Oid, Relation, Rule, TableLock, Trigger};
use grammar::ast::{Ident, ObjectName};
use sql::common::names::{fold, parts};
use sql::depend::Address;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// A trigger or a rule.
pub(super) trait Attached: Sized {
    /// What messages call it.
    const KIND: &'static str;
    /// The lock on the relation under which one is made.
    const LOCK: TableLock;
    fn name(&self) -> &str;
    /// Those of a table or view; nothing has any besides.
    fn list(relation: &Relation) -> &[Self];
    /// The same list, to be changed.
    fn of(relation: &mut Descriptor) -> Option<&mut Vec<Self>>;
}

/// The trigger or the rule of a relation that has this name.
pub(super) fn attached_named<'r, T: Attached>(relation: &'r Relation, name: &str) -> Option<&'r T> {
    T::list(relation).iter().find(|known| known.name() == name)
}

/// The error for a name that one of the relation has already.
pub(super) fn taken<T: Attached>(name: &str, relation: &Relation) -> SqlError {
    let (kind, relation) = (T::KIND, relation.name());
    let message = format!("{kind} \"{name}\" for relation \"{relation}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

impl Attached for Trigger {
    const KIND: &'static str = "trigger";
    const LOCK: TableLock = TableLock::ShareRowExclusive;

    fn name(&self) -> &str {
        &self.name
    }

    fn list(relation: &Relation) -> &[Trigger] {
        match relation {
            Relation::Table(table) => &table.triggers,
            Relation::View(view) => &view.triggers,
            _ => &[],
        }
    }

    fn of(relation: &mut Descriptor) -> Option<&mut Vec<Trigger>> {
        match relation {
            Descriptor::Table(table) => Some(&mut Arc::make_mut(table).triggers),
            Descriptor::View(view) => Some(&mut Arc::make_mut(view).triggers),
            _ => None,
        }
    }
}

impl Attached for Rule {
    const KIND: &'static str = "rule";
    const LOCK: TableLock = TableLock::AccessExclusive;

    fn name(&self) -> &str {
        &self.name
    }

    fn list(relation: &Relation) -> &[Rule] {
        match relation {
            Relation::Table(table) => &table.rules,
            Relation::View(view) => &view.rules,
            _ => &[],
        }
    }

    fn of(relation: &mut Descriptor) -> Option<&mut Vec<Rule>> {
        match relation {
            Descriptor::Table(table) => Some(&mut Arc::make_mut(table).rules),
            Descriptor::View(view) => Some(&mut Arc::make_mut(view).rules),
            _ => None,
        }
    }
}

impl Ddl<'_> {
    /// Who writes to a relation has to know its triggers and rules. Partitions have those of the whole table.
    pub(super) async fn fence_attached(&mut self, relation: Oid, lock: TableLock) -> SqlResult<()> {
        match self.view().catalog.table(relation).cloned() {
            Some(table) if table.is_partitioned() => {
                self.keep_writers_out_below(&table, lock).await
            }
            _ => self.fence_shared(relation, lock).await,
        }
    }

    /// Changes the triggers or the rules of a relation.
    pub(super) async fn change_attached<T: Attached>(
        &mut self,
        relation: Oid,
        change: impl FnOnce(&mut Vec<T>),
    ) -> SqlResult<()> {
        self.fence_attached(relation, T::LOCK).await?;
        let old = self.lock(relation).await?;
        let mut new = old.clone();
        let attached = T::of(&mut new).ok_or_else(|| {
            SqlError::internal(format!("{} has neither triggers nor rules", old.name()))
        })?;

        change(attached);

        // PostgreSQL runs triggers and applies rules in the order of their names.
        attached.sort_by(|a, b| a.name().cmp(b.name()));
        self.replace(&old, new).await
    }

    /// What DROP has found. With IF EXISTS a notice tells that there is no such trigger or rule, or not even
    /// the table.
    pub(super) fn unless_missing<T: Attached>(
        &mut self,
        found: SqlResult<Address>,
        name: &Ident,
        table: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<Address>> {
        let missing =
            [sqlstate::UNDEFINED_OBJECT, sqlstate::UNDEFINED_TABLE, sqlstate::UNDEFINED_SCHEMA];
        let error = match found {
            Ok(found) => return Ok(Some(found)),
            Err(error) if if_exists && missing.contains(&error.code) => error,
            Err(error) => return Err(error),
        };

        // The notice names the table as the statement does, not by its plain name.
        let message = match error.code == sqlstate::UNDEFINED_OBJECT {
            true => {
                let (kind, name, table) = (T::KIND, fold(name), parts(table).join("."));
                format!("{kind} \"{name}\" for relation \"{table}\" does not exist")
            }
            false => error.message.clone(),
        };
        self.skip(&message);
        Ok(None)
    }
}
