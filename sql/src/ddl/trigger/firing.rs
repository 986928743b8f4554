//! ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER.

use crate::ddl::Ddl;
use crate::ddl::messages::no_part_of_table;
use crate::session::names::fold;
use catalog::{Descriptor, Oid, Trigger, TriggerFiring};
use grammar::utility::trigger::{Firing, TriggerChoice};
use sqlparser::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::SqlResult;

impl Ddl<'_> {
    /// ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER.
    pub(in crate::ddl) async fn fire_triggers(
        &mut self,
        table: &ObjectName,
        changes: &[(Firing, TriggerChoice)],
    ) -> SqlResult<()> {
        let table = self.find_owned_table(table)?;
        for (firing, choice) in changes {
            self.fire_chosen(table.oid, *firing, choice).await?;
        }
        Ok(())
    }

    /// The same among other operations of ALTER TABLE. The name can be one of the words ALL and USER.
    pub(in crate::ddl) async fn fire_named(
        &mut self,
        table: Oid,
        firing: Firing,
        name: &Ident,
    ) -> SqlResult<()> {
        // `ENABLE TRIGGER "all"` is about one trigger, which has this name.
        let choice = match (name.quote_style, fold(name).as_str()) {
            (None, "all") => TriggerChoice::All,
            (None, "user") => TriggerChoice::User,
            _ => TriggerChoice::Named(name.clone()),
        };
        self.fire_chosen(table, firing, &choice).await
    }

    async fn fire_chosen(
        &mut self,
        table: Oid,
        firing: Firing,
        choice: &TriggerChoice,
    ) -> SqlResult<()> {
        let table = self.lock_table(table).await?;
        let name = match choice {
            TriggerChoice::Named(name) => Some(fold(name)),
            TriggerChoice::All | TriggerChoice::User => None,
        };

        // Without a name the change is for all triggers.
        let is_meant = |trigger: &Trigger| name.as_ref().is_none_or(|n| *n == trigger.name);
        if name.is_some() && !table.triggers.iter().any(is_meant) {
            return Err(no_part_of_table("trigger", &name.unwrap_or_default(), &table.name));
        }

        let firing = firing_of(firing);
        self.change_attached(table.oid, |triggers: &mut Vec<Trigger>| {
            triggers.iter_mut().filter(|t| is_meant(t)).for_each(|t| t.firing = firing);
        })
        .await?;

        // Foreign keys are triggers in PostgreSQL. ALL means them too, USER does not.
        if *choice == TriggerChoice::All {
            self.check_foreign_keys(table.oid, firing != TriggerFiring::Disabled).await?;
        }
        Ok(())
    }

    /// Foreign keys are triggers of their tables, too, as far as ALL means them.
    async fn check_foreign_keys(&mut self, table: Oid, is_on: bool) -> SqlResult<()> {
        let old = self.lock(table).await?;
        let mut new = old.clone();
        if let Descriptor::Table(table) = &mut new {
            Arc::make_mut(table).skips_foreign_keys = !is_on;
        }
        self.replace(&old, new).await
    }
}

/// When a trigger runs, as the catalog keeps it.
pub(in crate::ddl) fn firing_of(firing: Firing) -> TriggerFiring {
    match firing {
        Firing::Enable => TriggerFiring::Origin,
        Firing::Disable => TriggerFiring::Disabled,
        Firing::Replica => TriggerFiring::Replica,
        Firing::Always => TriggerFiring::Always,
    }
}
