//! Parameters of functions, and types of what they take and give.

use super::{Mode, Parameter};
use crate::ast::{DataType, ObjectName};
use crate::parser::Parser;
use crate::words::{Parsed, Words, is_word};
use sqlparser::tokenizer::Token;

/// `(a int, INOUT b text = 'x')`.
pub(super) fn parameters(parser: &mut Parser<'_>) -> Parsed<Vec<Parameter>> {
    parser.parenthesized(|parser| {
        // `count(*)`: an aggregate without arguments.
        if *parser.ahead(0) == Token::RParen || parser.consume_token(&Token::Mul) {
            return Ok(Vec::new());
        }

        // An ordered-set aggregate has what it orders by behind its other arguments.
        let has_direct = !parser.is_ahead(0, "order");
        let mut found = if has_direct { parser.list(parameter)? } else { Vec::new() };
        if parser.take("order by") {
            found.extend(parser.list(parameter)?);
        }
        Ok(found)
    })
}

/// A parameter: its mode may stand on either side of its name.
pub(in crate::utility) fn parameter(parser: &mut Parser<'_>) -> Parsed<Parameter> {
    let mut mode = mode(parser);

    // A type alone, if the parameter ends behind it; a name and a type otherwise.
    let bare = parser.maybe_parse(|parser| {
        let ty = data_type(parser)?;
        if ends_parameter(parser.ahead(0)) { Ok(ty) } else { parser.unexpected() }
    })?;

    let (name, ty) = match bare {
        Some(ty) => (None, ty),
        None => {
            let name = parser.parameter_name()?;

            // `a INOUT int` has the mode behind the name.
            mode = mode.or_else(|| self::mode(parser));
            (Some(name), data_type(parser)?)
        }
    };

    let has_default = parser.take("default") || parser.consume_token(&Token::Eq);
    let default = if has_default { Some(parser.parse_expr()?) } else { None };
    let is_marked = mode.is_some();
    Ok(Parameter { mode: mode.unwrap_or(Mode::In), is_marked, name, ty, default })
}

fn ends_parameter(token: &Token) -> bool {
    matches!(token, Token::Comma | Token::RParen | Token::Eq)
        || is_word(token, "default")
        || is_word(token, "order")
}

fn mode(parser: &mut Parser<'_>) -> Option<Mode> {
    parser.take_one(&[
        ("in out", Mode::InOut),
        ("in", Mode::In),
        ("out", Mode::Out),
        ("inout", Mode::InOut),
        ("variadic", Mode::Variadic),
    ])
}

pub(super) fn table_column(parser: &mut Parser<'_>) -> Parsed<Parameter> {
    let name = Some(parser.parameter_name()?);
    let ty = data_type(parser)?;
    Ok(Parameter { mode: Mode::Table, is_marked: true, name, ty, default: None })
}

/// The type of a parameter or a result.
#[derive(Clone, Debug, PartialEq)]
pub enum ParameterType {
    Type(DataType),
    /// `t.a%TYPE`
    OfColumn(ObjectName),
}

/// A type, or that of a column: `t.a%TYPE`.
pub(super) fn data_type(parser: &mut Parser<'_>) -> Parsed<ParameterType> {
    // A name may begin both, so the longer form is tried first.
    let column = parser.maybe_parse(|parser| {
        let column = parser.qualified_name()?;
        match parser.consume_token(&Token::Mod) && parser.take("type") {
            true => Ok(column),
            false => parser.unexpected(),
        }
    })?;
    match column {
        Some(column) => Ok(ParameterType::OfColumn(column)),
        None => parser.parse_data_type().map(ParameterType::Type),
    }
}
