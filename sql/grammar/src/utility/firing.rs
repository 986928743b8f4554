//! `ALTER TABLE … ENABLE TRIGGER` and `DISABLE TRIGGER`.

use super::Utility;
use super::pieces::altered_object;
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::Ident;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// ALTER TABLE … ENABLE TRIGGER and DISABLE TRIGGER: which ones.
#[derive(Clone, Debug, PartialEq)]
pub enum TriggerChoice {
    Named(Ident),
    All,
    User,
}

/// What ALTER TABLE says about when triggers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firing {
    Enable,
    Disable,
    Replica,
    Always,
}

/// `ALTER TABLE t {ENABLE [REPLICA | ALWAYS] | DISABLE} TRIGGER {name | ALL | USER}`
pub(super) fn firing(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.are_ahead(0, "alter table") {
        return Ok(None);
    }
    // In front of the verb there are IF EXISTS, ONLY and the name of the table.
    let verb = |at: &usize| parser.is_ahead(*at, "enable") || parser.is_ahead(*at, "disable");
    let Some(at) = (2..9).take_while(|at| !parser.is_end_ahead(*at)).find(verb) else {
        return Ok(None);
    };
    let extra =
        usize::from(parser.is_ahead(at + 1, "replica") || parser.is_ahead(at + 1, "always"));
    if !parser.is_ahead(at + 1 + extra, "trigger") {
        return Ok(None);
    }

    // Among other changes it is an operation of ALTER TABLE.
    parser.maybe_parse(only_firing)
}

fn only_firing(parser: &mut Parser<'_>) -> Parsed<Utility> {
    parser.need("alter table")?;
    let is_only = parser.is_ahead(0, "only") || parser.are_ahead(0, "if exists only");
    let (if_exists, table) = altered_object(parser)?;

    // `t *` means the same as `t`.
    let _ = parser.consume_token(&Token::Mul);

    let mut changes = Vec::new();
    loop {
        // REPLICA and ALWAYS are for sessions that apply the changes of another server.
        let firing = parser.need_one(&[
            ("enable trigger", Firing::Enable),
            ("disable trigger", Firing::Disable),
            ("enable replica trigger", Firing::Replica),
            ("enable always trigger", Firing::Always),
        ])?;

        // ALL has the triggers of foreign keys too, USER has not.
        let choice = if parser.take("all") {
            TriggerChoice::All
        } else if parser.take("user") {
            TriggerChoice::User
        } else {
            TriggerChoice::Named(parser.name()?)
        };
        changes.push((firing, choice));
        if !parser.consume_token(&Token::Comma) {
            return Ok(Utility::FireTriggers { table, if_exists, is_only, changes });
        }
    }
}
