//! SET and RESET of settings.

use crate::lookahead::Lookahead;
use crate::parts::{name_of_word, value_expr, word_expr};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    ContextModifier, Expr, Ident, Reset, ResetStatement, Set, SetSessionAuthorizationParam,
    SetSessionAuthorizationParamKind, Statement, Value,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if parser.take("reset time zone") {
        // TIME ZONE is another way to write the setting `timezone`.
        let reset = Reset::ConfigurationParameter(name_of_word("timezone"));
        return Ok(Some(Statement::Reset(ResetStatement { reset })));
    }
    if !parser.take("set") {
        return Ok(None);
    }
    // SESSION AUTHORIZATION is a setting, SESSION in front of a setting its scope.
    let scope = match parser.is_ahead(1, "authorization") {
        true => None,
        false => parser
            .take_one(&[("session", ContextModifier::Session), ("local", ContextModifier::Local)]),
    };
    setting(parser, scope).map(|set| Some(Statement::Set(set)))
}

fn setting(parser: &mut Parser<'_>, scope: Option<ContextModifier>) -> Parsed<Set> {
    let local = matches!(scope, Some(ContextModifier::Local));
    if parser.take("time zone") {
        // LOCAL goes back to the default.
        let value = match parser.take("local") {
            true => word_expr("default"),
            false => time_zone(parser)?,
        };
        return Ok(Set::SetTimeZone { local, value });
    }

    // `SET NAMES 'UTF8'` sets the encoding of the client.
    if parser.take("names") {
        if parser.is_end_ahead(0) || parser.take("default") {
            return Ok(Set::SetNamesDefault {});
        }
        return Ok(Set::SetNames { charset_name: word_or_text(parser)?, collation_name: None });
    }

    // With `=` or TO it is a setting like others.
    let is_setting = matches!(parser.ahead(1), Token::Eq) || parser.is_ahead(1, "to");
    if parser.is_ahead(0, "role") && !is_setting {
        parser.advance_token();
        let role_name = match parser.take("none") {
            true => None,
            false => Some(word_or_text(parser)?),
        };
        return Ok(Set::SetRole { context_modifier: scope, role_name });
    }

    if parser.take("session authorization") {
        let kind = match parser.take("default") {
            true => SetSessionAuthorizationParamKind::Default,
            false => SetSessionAuthorizationParamKind::User(word_or_text(parser)?),
        };
        let scope = scope.unwrap_or(ContextModifier::Session);
        return Ok(Set::SetSessionAuthorization(SetSessionAuthorizationParam { scope, kind }));
    }

    if parser.take("xml option") {
        let (variable, values) = (name_of_word("xmloption"), vec![value(parser)?]);
        return Ok(Set::SingleAssignment { scope, hivevar: false, variable, values });
    }

    // `SET SCHEMA 'a'` sets a search path of one schema.
    if parser.take("schema") {
        let variable = name_of_word("search_path");
        let values = vec![value(parser)?];
        return Ok(Set::SingleAssignment { scope, hivevar: false, variable, values });
    }

    assignment(parser, scope)
}

/// `a = 1`, `a TO 1`.
fn assignment(parser: &mut Parser<'_>, scope: Option<ContextModifier>) -> Parsed<Set> {
    // Settings of extensions have a period in their name: `SET my.color = red`.
    let variable = parser.qualified_name()?;
    if !parser.consume_token(&Token::Eq) {
        parser.need("to")?;
    }
    let values = match parser.is_ahead(0, "default") {
        true => vec![Expr::Identifier(parser.label()?)],
        false => parser.list(value)?,
    };
    Ok(Set::SingleAssignment { scope, hivevar: false, variable, values })
}

/// A word, a string or a number with its sign.
fn value(parser: &mut Parser<'_>) -> Parsed<Expr> {
    if let Token::Word(_) = parser.ahead(0) {
        // A word needs no quotes: `SET a TO on`.
        return parser.label().map(Expr::Identifier);
    }
    let sign = parser.take_sign();

    match parser.ahead(0) {
        Token::Number(..) => Ok(value_expr(Value::Number(parser.digits_behind(sign)?, false))),
        // Only a number can have a sign.
        Token::SingleQuotedString(_) if sign.is_empty() => parser.parse_value().map(Expr::Value),
        _ => parser.unexpected(),
    }
}

/// A zone by name, as a number of hours, or as an interval.
fn time_zone(parser: &mut Parser<'_>) -> Parsed<Expr> {
    match parser.is_ahead(0, "interval") {
        true => parser.parse_prefix(),
        false => value(parser),
    }
}

fn word_or_text(parser: &mut Parser<'_>) -> Parsed<Ident> {
    let span = parser.next_span();
    match parser.take_quoted() {
        Some(text) => Ok(Ident::with_quote_and_span('"', span, text)),
        None => parser.label(),
    }
}
