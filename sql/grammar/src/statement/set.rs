//! SET, RESET, SHOW and DISCARD; SET and RESET also as clauses of functions, databases and roles.

use super::transaction::modes;
use crate::ast::{
    Discard, Expr, Ident, ObjectName, SessionCommand, SetValue, SettingChange, Statement, TypeName,
    Value,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// Longest part of a name in bytes.
const NAME_BYTES_MAX: usize = 63;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let command = if parser.take("set") {
        set(parser)?
    } else if parser.take("reset") {
        SessionCommand::Reset(parameter_or_all(parser)?)
    } else if parser.take("show") {
        SessionCommand::Show(parameter_or_all(parser)?)
    } else if parser.take("discard") {
        SessionCommand::Discard(parser.need_one(&[
            ("all", Discard::All),
            ("plans", Discard::Plans),
            ("sequences", Discard::Sequences),
            ("temp", Discard::Temp),
            ("temporary", Discard::Temp),
        ])?)
    } else {
        return Ok(None);
    };

    Ok(Some(Statement::Session(command)))
}

/// SET or RESET of a function, a database or a role.
pub(crate) fn setting_change(parser: &mut Parser<'_>) -> Parsed<SettingChange> {
    if parser.take("reset") {
        return Ok(SettingChange { name: parameter_or_all(parser)?, values: Vec::new() });
    }
    parser.need("set")?;
    let (name, values) = assignment(parser)?;
    Ok(SettingChange { name: Some(name), values })
}

fn parameter_or_all(parser: &mut Parser<'_>) -> Parsed<Option<String>> {
    let phrases = [
        ("all", None),
        ("time zone", Some("TimeZone")),
        ("transaction isolation level", Some("transaction_isolation")),
        ("session authorization", Some("session_authorization")),
    ];
    let is_qualified = *parser.ahead(1) == Token::Period;
    let phrase = if is_qualified { None } else { parser.take_one(&phrases) };

    match phrase {
        Some(name) => Ok(name.map(str::to_owned)),
        None => Ok(Some(parameter(&parser.qualified_name()?))),
    }
}

/// Parameters of extensions have a period in their name: `my.color`.
fn parameter(name: &ObjectName) -> String {
    let mut parts: Vec<_> = name.0.iter().map(Ident::folded).collect();
    parts.iter_mut().for_each(|part| part.truncate(part.floor_char_boundary(NAME_BYTES_MAX)));
    parts.join(".")
}

/// Whether the next word begins the name of a parameter, whatever else it may mean: `SET role = a`.
fn is_assignment(parser: &Parser<'_>) -> bool {
    matches!(parser.ahead(1), Token::Eq | Token::Period) || parser.is_any_ahead(1, &["to", "from"])
}

fn set(parser: &mut Parser<'_>) -> Parsed<SessionCommand> {
    // In front of these words SESSION is no scope.
    let is_phrase = parser.is_any_ahead(1, &["authorization", "characteristics"]);
    let is_local = !is_phrase
        && !is_assignment(parser)
        && parser.take_one(&[("session", false), ("local", true)]) == Some(true);

    if !is_assignment(parser) {
        if parser.take("transaction snapshot") {
            return parser.string().map(SessionCommand::SetSnapshot);
        }
        if parser.take("transaction") {
            return modes(parser).map(SessionCommand::SetTransaction);
        }
        if parser.take("session characteristics as transaction") {
            return modes(parser).map(SessionCommand::SetCharacteristics);
        }
    }

    let (name, values) = assignment(parser)?;
    Ok(SessionCommand::Set { name, values, is_local })
}

/// A parameter and its values.
fn assignment(parser: &mut Parser<'_>) -> Parsed<(String, Vec<SetValue>)> {
    if !is_assignment(parser)
        && let Some((name, values)) = phrase(parser)?
    {
        return Ok((name.to_owned(), values));
    }

    let name = parameter(&parser.qualified_name()?);
    if parser.take("from current") {
        return Ok((name, vec![SetValue::Current]));
    }
    if !(parser.consume_token(&Token::Eq) || parser.take("to")) {
        return parser.unexpected();
    }
    Ok((name, if parser.take("default") { Vec::new() } else { parser.list(value)? }))
}

/// The forms of the standard, as the parameter that they set and its value: `TIME ZONE 'UTC'`.
fn phrase(parser: &mut Parser<'_>) -> Parsed<Option<(&'static str, Vec<SetValue>)>> {
    let phrases = [
        ("time zone", "TimeZone"),
        ("names", "client_encoding"),
        ("role", "role"),
        ("session authorization", "session_authorization"),
        ("xml option", "xmloption"),
        ("schema", "search_path"),
    ];
    let Some(name) = parser.take_one(&phrases) else { return Ok(None) };

    let values = match name {
        "TimeZone" if parser.take("local") => Vec::new(),
        "TimeZone" if parser.is_ahead(0, "interval") => vec![interval(parser)?],
        "client_encoding" if parser.is_end_ahead(0) => Vec::new(),
        "xmloption" if parser.take("document") => vec![SetValue::Text("DOCUMENT".to_owned())],
        "xmloption" if parser.take("content") => vec![SetValue::Text("CONTENT".to_owned())],
        "role" if parser.is_ahead(0, "default") => return parser.unexpected(),
        _ if parser.take("default") => Vec::new(),
        _ => vec![value(parser)?],
    };
    Ok(Some((name, values)))
}

/// A word, a string, or a number with its sign.
fn value(parser: &mut Parser<'_>) -> Parsed<SetValue> {
    match parser.ahead(0) {
        Token::Word(_) if !parser.is_ahead(0, "default") => parser.label().map(SetValue::Word),
        Token::SingleQuotedString(_) => parser.string().map(SetValue::Text),
        _ => {
            let sign = parser.take_sign();
            parser.digits_behind(sign).map(SetValue::Number)
        }
    }
}

/// `INTERVAL '-08:00' HOUR TO MINUTE`
fn interval(parser: &mut Parser<'_>) -> Parsed<SetValue> {
    if let Expr::Interval { value, data_type } = parser.parse_prefix()?
        && let TypeName::Interval(fields) = data_type.name
        && let Expr::Value(constant) = *value
        && let Value::String(text) = constant.value
    {
        return Ok(SetValue::Interval(text, fields));
    }
    parser.unexpected()
}
