//! CREATE, ALTER and DROP RULE.

use super::Utility;
use super::domain::cascade;
use crate::ast::{Expr, Ident, Location, ObjectName, Statement};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What is done with a rule.
#[derive(Clone, Debug, PartialEq)]
pub enum RuleCommand {
    Create(Box<CreateRule>),
    Rename { name: Ident, table: ObjectName, to: Ident },
    Drop { name: Ident, table: ObjectName, if_exists: bool, cascade: bool },
    Comment { name: Ident, table: ObjectName, text: Option<String> },
}

/// `CREATE [OR REPLACE] RULE …`
#[derive(Clone, Debug, PartialEq)]
pub struct CreateRule {
    pub or_replace: bool,
    pub name: Ident,
    pub event: Event,
    pub table: ObjectName,
    pub condition: Option<Expr>,
    pub is_instead: bool,
    /// None: NOTHING.
    pub actions: Vec<RuleAction>,
}

/// The statements that a rule is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Select,
    Insert,
    Update,
    Delete,
}

/// A statement of a rule.
#[derive(Clone, Debug, PartialEq)]
pub struct RuleAction {
    pub statement: Statement,
    /// Where it begins and ends in the query string.
    pub from: Location,
    pub to: Location,
}

impl RuleCommand {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            RuleCommand::Create(_) => "CREATE RULE",
            RuleCommand::Rename { .. } => "ALTER RULE",
            RuleCommand::Drop { .. } => "DROP RULE",
            RuleCommand::Comment { .. } => "COMMENT",
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if parser.take("create rule") {
        create(parser, false)?
    } else if parser.take("create or replace rule") {
        create(parser, true)?
    } else if parser.take("alter rule") {
        // Rules of two tables may have the same name, so the table belongs to it.
        let (name, table) = parser.name_on_table()?;
        parser.need("rename to")?;
        RuleCommand::Rename { name, table, to: parser.name()? }
    } else if parser.take("drop rule") {
        let if_exists = parser.take("if exists");
        let (name, table) = parser.name_on_table()?;
        RuleCommand::Drop { name, table, if_exists, cascade: cascade(parser) }
    } else if parser.take("comment on rule") {
        let (name, table) = parser.name_on_table()?;
        RuleCommand::Comment { name, table, text: super::comment::text(parser)? }
    } else {
        return Ok(None);
    };

    Ok(Some(Utility::Rule(command)))
}

fn create(parser: &mut Parser<'_>, or_replace: bool) -> Parsed<RuleCommand> {
    let name = parser.name()?;
    parser.need("as on")?;
    let events = [
        ("select", Event::Select),
        ("insert", Event::Insert),
        ("update", Event::Update),
        ("delete", Event::Delete),
    ];
    let event = parser.need_one(&events)?;
    parser.need("to")?;
    let table = parser.qualified_name()?;
    let condition = parser.clause("where", Parser::parse_expr)?;
    parser.need("do")?;

    // INSTEAD replaces the command, ALSO adds to it.
    let is_instead = parser.take("instead");
    if !is_instead {
        // ALSO is the default.
        parser.take("also");
    }

    // `DO NOTHING`, `DO (a; b)`, `DO a`
    let actions = if parser.take("nothing") {
        Vec::new()
    } else if *parser.ahead(0) == Token::LParen && !begins_query(parser) {
        parser.parenthesized(several)?
    } else {
        vec![action(parser)?]
    };
    let rule = CreateRule { or_replace, name, event, table, condition, is_instead, actions };
    Ok(RuleCommand::Create(Box::new(rule)))
}

/// `((SELECT …) UNION …)` is one action. What begins with a single parenthesis is a list.
fn begins_query(parser: &Parser<'_>) -> bool {
    *parser.ahead(1) == Token::LParen
}

/// Statements with semicolons between them, and maybe around them.
fn several(parser: &mut Parser<'_>) -> Parsed<Vec<RuleAction>> {
    let mut actions = Vec::new();
    loop {
        // Empty statements are allowed: `(; DELETE FROM t;)`.
        while *parser.ahead(0) == Token::SemiColon {
            parser.advance_token();
        }
        if *parser.ahead(0) == Token::RParen {
            return Ok(actions);
        }
        actions.push(action(parser)?);
        if !matches!(parser.ahead(0), Token::SemiColon | Token::RParen) {
            return parser.unexpected();
        }
    }
}

fn action(parser: &mut Parser<'_>) -> Parsed<RuleAction> {
    let verbs = ["select", "insert", "update", "delete", "values", "with", "notify", "table"];
    let is_query = *parser.ahead(0) == Token::LParen;
    if !is_query && !parser.is_any_ahead(0, &verbs) {
        return parser.unexpected();
    }

    // The catalog keeps the text of the action, so its ends are needed.
    let from = parser.next_span().start;
    let statement = crate::statement::read(parser)?;
    let to = parser.token_at(parser.index().saturating_sub(1)).span.end;
    Ok(RuleAction { statement, from, to })
}
