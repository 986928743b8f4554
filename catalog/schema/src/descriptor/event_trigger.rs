//! Event triggers: functions that run for commands that change the catalog.

use super::object::kind_of;
use super::{Header, Object, Oid, TriggerFiring};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// An event trigger of a database.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EventTrigger {
    pub header: Header,
    pub database: Oid,
    pub event: DdlEvent,
    /// WHEN TAG IN: the commands that it runs for; without any for all.
    pub tags: Vec<String>,
    pub function: Oid,
    pub firing: TriggerFiring,
    pub unknown: UnknownFields,
}
record!(EventTrigger { 1: header, 2: database, 3: event, 4: tags, 5: function, 6: firing });

/// When an event trigger runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DdlEvent {
    /// Before a command.
    CommandStart,
    /// After it.
    #[default]
    CommandEnd,
    /// After it, if it has dropped something.
    Drop,
    /// When a client's session begins.
    Login,
}
wire_enum!(DdlEvent { CommandStart = 1, CommandEnd = 2, Drop = 3, Login = 4 });

impl DdlEvent {
    pub fn name(self) -> &'static str {
        match self {
            DdlEvent::CommandStart => "ddl_command_start",
            DdlEvent::CommandEnd => "ddl_command_end",
            DdlEvent::Drop => "sql_drop",
            DdlEvent::Login => "login",
        }
    }
}

impl Object for EventTrigger {
    const CLASS: Oid = 3466;
    kind_of!(EventTrigger);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::EventTrigger, self.database, &self.name)]
    }

    fn refers_to(&self) -> Vec<Oid> {
        vec![self.function]
    }
}
