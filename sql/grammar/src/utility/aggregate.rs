//! CREATE AGGREGATE.

use super::Utility;
use super::function::{Parameter, parameter};
use crate::ast::{DataType, Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `CREATE [OR REPLACE] AGGREGATE name (arguments) (options)`.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateAggregate {
    pub or_replace: bool,
    pub name: ObjectName,
    /// `None` in the old form, in which the option BASETYPE tells the argument.
    pub arguments: Option<Vec<Parameter>>,
    /// What stands behind ORDER BY among the arguments: an ordered-set aggregate.
    pub ordered: Option<Vec<Parameter>>,
    pub options: Vec<(Ident, AggregateValue)>,
}

/// The value of an option.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AggregateValue {
    /// As the name of a function.
    pub name: Option<ObjectName>,
    /// As the name of an operator.
    pub operator: Option<ObjectName>,
    /// As a type.
    pub ty: Option<DataType>,
    /// As text, without the quotes of a string; nothing if there is no value.
    pub text: Option<String>,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let or_replace = parser.take("create or replace aggregate");
    if !or_replace && !parser.take("create aggregate") {
        return Ok(None);
    }
    let name = parser.function_name()?;

    // The old form begins with an option: `(sfunc = f, …)`.
    let is_old = *parser.ahead(0) == Token::LParen && *parser.ahead(2) == Token::Eq;
    let (mut arguments, mut ordered) = (None, None);
    if !is_old {
        parser.expect_token(&Token::LParen)?;
        arguments = Some(Vec::new());

        // An aggregate like `count(*)` has no arguments.
        if !parser.consume_token(&Token::Mul) {
            if !parser.is_ahead(0, "order") {
                arguments = Some(parser.list(parameter)?);
            }
            if parser.take("order by") {
                ordered = Some(parser.list(parameter)?);
            }
        }
        parser.expect_token(&Token::RParen)?;
    }

    let options = parser.parenthesized_list(option)?;
    let create = CreateAggregate { or_replace, name, arguments, ordered, options };
    Ok(Some(Utility::CreateAggregate(Box::new(create))))
}

/// `name = value`, or a name alone.
pub(super) fn option(parser: &mut Parser<'_>) -> Parsed<(Ident, AggregateValue)> {
    let name = parser.label()?;
    if !parser.consume_token(&Token::Eq) {
        return Ok((name, AggregateValue::default()));
    }

    // Functions and types look alike, so the value is read as both.
    let mut value = AggregateValue {
        ty: ahead(parser, |parser| parser.parse_data_type())?,
        name: ahead(parser, |parser| parser.function_name())?,
        operator: ahead(parser, super::operator::qualified)?,
        ..AggregateValue::default()
    };

    // The types of a function's arguments may follow its name; they mean nothing.
    value.text = Some(shown(parser)?);
    Ok((name, value))
}

/// The value as a text, up to the comma or the parenthesis behind it.
fn shown(parser: &mut Parser<'_>) -> Parsed<String> {
    let mut text = String::new();
    let mut open = 0;

    loop {
        match parser.ahead(0) {
            Token::EOF => return parser.unexpected(),
            Token::Comma | Token::RParen if open == 0 => break,
            Token::LParen => open += 1,
            Token::RParen => open -= 1,
            _ => {}
        }
        match parser.ahead(0) {
            Token::SingleQuotedString(string) => {
                text.push_str(string);
            }
            Token::Word(word) => text.push_str(&word.value),
            token => text.push_str(&token.to_string()),
        }
        parser.advance_token();
    }
    Ok(text)
}

/// Reads something and goes back.
fn ahead<T>(
    parser: &mut Parser<'_>,
    read: impl Fn(&mut Parser<'_>) -> Parsed<T>,
) -> Parsed<Option<T>> {
    let mut found = None;
    parser.maybe_parse(|parser| -> Parsed<()> {
        found = read(parser).ok();
        parser.unexpected()
    })?;
    Ok(found)
}
