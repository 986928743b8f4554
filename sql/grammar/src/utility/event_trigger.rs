//! CREATE, ALTER and DROP EVENT TRIGGER.

use super::Utility;
use super::domain::cascade;
use super::pieces::executed_function;
use super::role::{RoleName, role_name};
use crate::ast::{Firing, Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// A command about event triggers.
#[derive(Clone, Debug, PartialEq)]
pub enum EventTriggerCommand {
    Create {
        name: Ident,
        event: Ident,
        /// WHEN: variables with the values that they may have.
        filters: Vec<(Ident, Vec<String>)>,
        function: ObjectName,
    },
    /// ENABLE and DISABLE.
    Fire {
        name: Ident,
        firing: Firing,
    },
    Rename {
        name: Ident,
        to: Ident,
    },
    Give {
        name: Ident,
        to: RoleName,
    },
    Drop {
        names: Vec<Ident>,
        if_exists: bool,
        cascade: bool,
    },
    Comment {
        name: Ident,
        text: Option<String>,
    },
}

impl EventTriggerCommand {
    pub(super) fn tag(&self) -> &'static str {
        match self {
            EventTriggerCommand::Create { .. } => "CREATE EVENT TRIGGER",
            EventTriggerCommand::Drop { .. } => "DROP EVENT TRIGGER",
            EventTriggerCommand::Comment { .. } => "COMMENT",
            _ => "ALTER EVENT TRIGGER",
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if parser.take("create event trigger") {
        create(parser)?
    } else if parser.take("alter event trigger") {
        alter(parser)?
    } else if parser.take("drop event trigger") {
        let if_exists = parser.take("if exists");
        let names = parser.list(Words::name)?;
        let cascade = cascade(parser);
        EventTriggerCommand::Drop { names, if_exists, cascade }
    } else if parser.take("comment on event trigger") {
        let name = parser.name()?;
        EventTriggerCommand::Comment { name, text: super::comment::text(parser)? }
    } else {
        return Ok(None);
    };

    Ok(Some(Utility::EventTrigger(command)))
}

fn create(parser: &mut Parser<'_>) -> Parsed<EventTriggerCommand> {
    let name = parser.name()?;
    parser.need("on")?;
    let event = parser.label()?;

    // `WHEN TAG IN ('CREATE TABLE', 'DROP TABLE')`
    let mut filters = Vec::new();
    if parser.take("when") {
        filters.push(filter(parser)?);
        while parser.take("and") {
            filters.push(filter(parser)?);
        }
    }

    let function = executed_function(parser)?;

    // The function of an event trigger takes no arguments.
    parser.expect_token(&Token::LParen)?;
    parser.expect_token(&Token::RParen)?;
    Ok(EventTriggerCommand::Create { name, event, filters, function })
}

/// A variable with the values that it may have.
fn filter(parser: &mut Parser<'_>) -> Parsed<(Ident, Vec<String>)> {
    let variable = parser.name()?;
    parser.need("in")?;
    Ok((variable, parser.parenthesized_list(Phrases::string)?))
}

fn alter(parser: &mut Parser<'_>) -> Parsed<EventTriggerCommand> {
    let name = parser.name()?;
    if parser.take("rename to") {
        return Ok(EventTriggerCommand::Rename { name, to: parser.name()? });
    }
    if parser.take("owner to") {
        return Ok(EventTriggerCommand::Give { name, to: role_name(parser)? });
    }

    // REPLICA and ALWAYS are for sessions that apply the changes of another server.
    let firing = parser.need_one(&[
        ("enable replica", Firing::Replica),
        ("enable always", Firing::Always),
        ("enable", Firing::Enable),
        ("disable", Firing::Disable),
    ])?;
    Ok(EventTriggerCommand::Fire { name, firing })
}
