//! CREATE, ALTER and DROP EVENT TRIGGER.

use super::Ddl;
use super::trigger::firing_of;
use catalog::{DdlEvent, Descriptor, EventTrigger, Header, NameKind, Oid};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::event_trigger::EventTriggerCommand;
use grammar::utility::role::RoleName;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::depend::{Address, EVENT_TRIGGER};
use sql::routine::events::{is_command, is_told};
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn event_trigger(&mut self, command: &EventTriggerCommand) -> SqlResult<()> {
        match command {
            EventTriggerCommand::Create { name, event, filters, function } => {
                self.create_event_trigger(name, event, filters, function).await
            }
            EventTriggerCommand::Fire { name, firing } => {
                let firing = firing_of(*firing);
                self.change_event_trigger(name, |trigger| trigger.firing = firing).await
            }
            EventTriggerCommand::Rename { name, to } => {
                let to = fold(to);
                self.check_event_trigger_name(&to)?;
                self.change_event_trigger(name, |trigger| trigger.header.name = to).await
            }
            EventTriggerCommand::Give { name, to } => self.give_event_trigger(name, to).await,
            EventTriggerCommand::Comment { name, text } => {
                let found = self.event_trigger_named(name)?;
                self.set_comment(found.oid, text.clone()).await
            }
            EventTriggerCommand::Drop { names, if_exists, cascade } => {
                self.drop_event_triggers(names, *if_exists, *cascade).await
            }
        }
    }

    /// OWNER TO.
    async fn give_event_trigger(&mut self, name: &Ident, to: &RoleName) -> SqlResult<()> {
        let found = self.event_trigger_named(name)?;
        let to = self.role_named(to)?;
        if to.oid == found.owner {
            return Ok(());
        }
        self.view().need_owner(found.oid)?;

        // An event trigger acts on commands of all roles, also on those of superusers.
        if !to.is_superuser {
            return Err(owner_is_no_superuser(&found.name));
        }
        self.give(found.oid, to.oid).await
    }

    async fn drop_event_triggers(
        &mut self,
        names: &[Ident],
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut named = Vec::new();
        for name in names {
            match self.event_trigger_named(name) {
                Ok(found) => {
                    self.view().need_owner(found.oid)?;
                    named.push(Address::new(EVENT_TRIGGER, found.oid));
                }
                Err(missing) => self.skip_if_exists(missing, if_exists)?,
            }
        }
        self.drop_with_dependents(&named, cascade).await
    }

    async fn create_event_trigger(
        &mut self,
        name: &Ident,
        event: &Ident,
        filters: &[(Ident, Vec<String>)],
        function: &ObjectName,
    ) -> SqlResult<()> {
        let (name, view) = (fold(name), self.view());

        // An event trigger runs for commands of all roles.
        if !view.is_superuser {
            let message = format!("permission denied to create event trigger \"{name}\"");
            let hint = "Must be superuser to create an event trigger.";
            return Err(refused(message).with_hint(hint));
        }

        let event = event_named(&fold(event))?;
        if event == DdlEvent::Login && !filters.is_empty() {
            return Err(SqlError::not_supported(
                "tag filtering is not supported for login event triggers",
            ));
        }
        let tags = tags(filters)?;

        self.check_event_trigger_name(&name)?;
        let trigger = EventTrigger {
            header: Header::new(self.new_oid().await?, 0, name),
            database: self.shared.database,
            event,
            tags,
            function: self.event_function(function)?,
            ..EventTrigger::default()
        };
        self.create(trigger.into()).await
    }

    fn check_event_trigger_name(&mut self, name: &str) -> SqlResult<()> {
        match self.find_event_trigger(name) {
            Some(_) => Err(name_taken(NameKind::EventTrigger, name)),
            None => Ok(()),
        }
    }

    fn event_function(&mut self, name: &ObjectName) -> SqlResult<Oid> {
        let (function, returns) = self.function_of(name, &[])?;
        if returns != oid::EVENT_TRIGGER {
            let message = format!("function {name} must return type event_trigger");
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        Ok(function)
    }

    pub(super) fn event_trigger_named(&mut self, name: &Ident) -> SqlResult<Arc<EventTrigger>> {
        let name = fold(name);
        self.find_event_trigger(&name).ok_or_else(|| no_object("event trigger", &name))
    }

    fn find_event_trigger(&mut self, name: &str) -> Option<Arc<EventTrigger>> {
        let view = self.view();
        let mut all = view.catalog.event_triggers(self.shared.database);
        all.find(|trigger| trigger.name == name).cloned()
    }

    async fn change_event_trigger(
        &mut self,
        name: &Ident,
        change: impl FnOnce(&mut EventTrigger),
    ) -> SqlResult<()> {
        let found = self.event_trigger_named(name)?;
        self.view().need_owner(found.oid)?;
        let old = self.lock(found.oid).await?;
        let Descriptor::EventTrigger(known) = &old else {
            return Err(SqlError::internal("no event trigger"));
        };
        let mut new = EventTrigger::clone(known);
        change(&mut new);
        self.replace(&old, new.into()).await
    }
}

fn event_named(name: &str) -> SqlResult<DdlEvent> {
    match name {
        "ddl_command_start" => Ok(DdlEvent::CommandStart),
        "ddl_command_end" => Ok(DdlEvent::CommandEnd),
        "sql_drop" => Ok(DdlEvent::Drop),
        "login" => Ok(DdlEvent::Login),
        "table_rewrite" => {
            Err(SqlError::not_supported("event triggers for table_rewrite are not supported"))
        }
        _ => {
            let message = format!("unrecognized event name \"{name}\"");
            Err(SqlError::new(sqlstate::SYNTAX_ERROR, message))
        }
    }
}

/// The commands that WHEN names.
fn tags(filters: &[(Ident, Vec<String>)]) -> SqlResult<Vec<String>> {
    let wrong = |message: String| Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
    let mut out = Vec::new();
    for (at, (variable, values)) in filters.iter().enumerate() {
        let variable = fold(variable);
        if variable != "tag" {
            return wrong(format!("unrecognized filter variable \"{variable}\""));
        }

        // `WHEN TAG IN ('CREATE TABLE') AND TAG IN ('DROP TABLE')`.
        if at > 0 {
            return wrong(format!("filter variable \"{variable}\" specified more than once"));
        }

        for value in values {
            // `'create table'` is a valid tag, too.
            let tag = value.to_ascii_uppercase();
            if !is_command(&tag) {
                return wrong(format!(
                    "filter value \"{value}\" not recognized for filter variable \"{variable}\""
                ));
            }

            // Commands on databases and roles, among others, run no event triggers.
            if !is_told(&tag) {
                let message = format!("event triggers are not supported for {value}");
                return Err(SqlError::not_supported(message));
            }
            out.push(tag);
        }
    }
    Ok(out)
}

fn owner_is_no_superuser(trigger: &str) -> SqlError {
    refused(format!("permission denied to change owner of event trigger \"{trigger}\""))
        .with_hint("The owner of an event trigger must be a superuser.")
}
