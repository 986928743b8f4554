//! CREATE, ALTER and DROP TRIGGER.

use super::Utility;
use super::comment::text;
use super::domain::cascade;
use super::pieces::{condition_behind, executed_function};
use super::table::constraint::marks;
use crate::ast::{Expr, Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `CREATE [OR REPLACE] [CONSTRAINT] TRIGGER …`
#[derive(Clone, Debug, PartialEq)]
pub struct CreateTrigger {
    pub or_replace: bool,
    pub is_constraint: bool,
    pub name: Ident,
    pub timing: Timing,
    pub events: Vec<Event>,
    pub table: ObjectName,
    /// FROM: the other table of a constraint.
    pub from: Option<ObjectName>,
    pub is_deferrable: bool,
    pub initially_deferred: bool,
    /// REFERENCING.
    pub tables: Vec<TransitionTable>,
    pub is_for_rows: bool,
    pub condition: Option<Expr>,
    pub function: ObjectName,
    pub arguments: Vec<String>,
}

/// BEFORE, AFTER or INSTEAD OF.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timing {
    Before,
    After,
    InsteadOf,
}

/// What a trigger runs for.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    Insert,
    /// UPDATE, and OF which columns.
    Update(Vec<Ident>),
    Delete,
    Truncate,
}

/// `{OLD | NEW} TABLE AS name`
#[derive(Clone, Debug, PartialEq)]
pub struct TransitionTable {
    pub is_new: bool,
    /// ROW instead of TABLE.
    pub is_row: bool,
    pub name: Ident,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // OR REPLACE and CONSTRAINT may stand in front of TRIGGER.
    let replaces = if parser.is_ahead(1, "or") { 2 } else { 0 };
    let is_constraint = parser.is_ahead(1 + replaces, "constraint");
    let at = 1 + replaces + usize::from(is_constraint);
    if parser.is_ahead(0, "create") && parser.is_ahead(at, "trigger") {
        let or_replace = replaces > 0;
        parser.skip(at + 1);
        let create = create(parser, or_replace, is_constraint)?;
        return Ok(Some(Utility::CreateTrigger(Box::new(create))));
    }

    if parser.take("drop trigger") {
        return removal(parser).map(Some);
    }

    if parser.take("alter trigger") {
        let (name, table) = parser.name_on_table()?;
        parser.need("rename to")?;
        let to = parser.name()?;
        return Ok(Some(Utility::RenameTrigger { name, table, to }));
    }
    if parser.take("comment on trigger") {
        let (name, table) = parser.name_on_table()?;
        let text = text(parser)?;
        return Ok(Some(Utility::CommentOnTrigger { name, table, text }));
    }
    Ok(None)
}

/// DROP TRIGGER, of which the words were taken.
fn removal(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let if_exists = parser.take("if exists");

    // Triggers of two tables may have the same name, so the table belongs to it.
    let (name, table) = parser.name_on_table()?;
    let cascade = cascade(parser);
    Ok(Utility::DropTrigger { if_exists, name, table, cascade })
}

fn create(parser: &mut Parser<'_>, or_replace: bool, is_constraint: bool) -> Parsed<CreateTrigger> {
    let name = parser.name()?;
    let timings =
        [("before", Timing::Before), ("after", Timing::After), ("instead of", Timing::InsteadOf)];
    let timing = parser.need_one(&timings)?;

    let mut events = vec![event(parser)?];
    while parser.take("or") {
        events.push(event(parser)?);
    }

    parser.need("on")?;
    let table = parser.qualified_name()?;
    // Only constraints have another table and are checked later.
    let has_from = is_constraint && parser.take("from");
    let from = if has_from { Some(parser.qualified_name()?) } else { None };
    let (is_deferrable, initially_deferred) = match is_constraint {
        true => {
            let said = marks(parser, "TRIGGER", &["DEFERRABLE"])?.deferral;
            (said.is_deferrable, said.initially_deferred)
        }
        false => (false, false),
    };

    let tables = transition_tables(parser)?;
    let is_for_rows = for_rows(parser)?;

    // `WHEN (OLD.a IS DISTINCT FROM NEW.a)` spares the call for all other rows.
    let condition = condition_behind(parser, "when")?;
    let (function, arguments) = call(parser)?;

    Ok(CreateTrigger {
        or_replace,
        is_constraint,
        name,
        timing,
        events,
        table,
        from,
        is_deferrable,
        initially_deferred,
        tables,
        is_for_rows,
        condition,
        function,
        arguments,
    })
}

fn transition_tables(parser: &mut Parser<'_>) -> Parsed<Vec<TransitionTable>> {
    let mut tables = Vec::new();

    // `REFERENCING NEW TABLE AS added` lets the function read all new rows as a table.
    if parser.take("referencing") {
        while let Some(is_new) = parser.take_one(&[("old", false), ("new", true)]) {
            let is_row = parser.need_one(&[("table", false), ("row", true)])?;
            parser.take("as");
            tables.push(TransitionTable { is_new, is_row, name: parser.name()? });
        }
    }
    Ok(tables)
}

fn for_rows(parser: &mut Parser<'_>) -> Parsed<bool> {
    // Without FOR EACH it runs once for a statement.
    if !parser.take("for") {
        return Ok(false);
    }
    parser.take("each");
    parser.need_one(&[("row", true), ("statement", false)])
}

/// `EXECUTE FUNCTION f(a, b)`.
fn call(parser: &mut Parser<'_>) -> Parsed<(ObjectName, Vec<String>)> {
    let function = executed_function(parser)?;
    let arguments = parser.parenthesized(|parser| match parser.ahead(0) {
        Token::RParen => Ok(Vec::new()),
        _ => parser.list(argument),
    })?;
    Ok((function, arguments))
}

fn event(parser: &mut Parser<'_>) -> Parsed<Event> {
    let event = if parser.take("insert") {
        Event::Insert
    } else if parser.take("delete") {
        Event::Delete
    } else if parser.take("truncate") {
        Event::Truncate
    } else if parser.take("update of") {
        // It runs only if the UPDATE sets one of these columns.
        Event::Update(parser.list(|parser| parser.name())?)
    } else if parser.take("update") {
        Event::Update(Vec::new())
    } else {
        return parser.unexpected();
    };
    Ok(event)
}

/// An argument of the function: a constant or a word, which counts as a string.
fn argument(parser: &mut Parser<'_>) -> Parsed<String> {
    let text = match parser.ahead(0) {
        Token::SingleQuotedString(text) => text.clone(),
        Token::Number(number, _) => number.clone(),
        Token::Word(word) if word.quote_style.is_some() => word.value.clone(),
        Token::Word(word) => word.value.to_ascii_lowercase(),
        _ => return parser.unexpected(),
    };
    parser.advance_token();
    Ok(text)
}
