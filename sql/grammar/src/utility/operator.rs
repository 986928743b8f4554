//! CREATE and DROP OPERATOR.

use super::Utility;
use super::comment::operator_with_operands;
use super::domain::cascade;
use crate::ast::{CreateOperator, DropOperator, ObjectName, OperatorOption};
use crate::expr::operator::operator_name;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // CREATE OPERATOR CLASS and CREATE OPERATOR FAMILY are other statements.
    let is_other = parser.is_ahead(2, "class") || parser.is_ahead(2, "family");
    if !is_other && parser.take("drop operator") {
        return drop(parser).map(Some);
    }
    if is_other || !parser.take("create operator") {
        return Ok(None);
    }

    let mut create = CreateOperator {
        name: qualified(parser)?,
        function: None,
        left_arg: None,
        right_arg: None,
        options: Vec::new(),
    };
    parser.parenthesized_list(|parser| attribute(parser, &mut create))?;
    Ok(Some(Utility::CreateOperator(create)))
}

/// `IF EXISTS s.### (int, int), @@@ (NONE, int) CASCADE`
fn drop(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let if_exists = parser.take("if exists");
    let operators = parser.list(operator_with_operands)?;
    Ok(Utility::DropOperator(DropOperator { if_exists, operators, cascade: cascade(parser) }))
}

/// A symbol with its schema in front, also within `OPERATOR(…)`.
pub(crate) fn qualified(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    let mut parts = Vec::new();
    while matches!(parser.ahead(0), Token::Word(_))
        && !(parser.is_ahead(0, "operator") && *parser.ahead(1) == Token::LParen)
    {
        parts.push(parser.label()?);
        parser.expect_token(&Token::Period)?;
    }
    let symbol = operator_name(parser)?;
    parts.extend(symbol.0);
    Ok(ObjectName::from(parts))
}

/// `name = value` or a name alone. PostgreSQL goes on past names that it does not know.
fn attribute(parser: &mut Parser<'_>, create: &mut CreateOperator) -> Parsed<()> {
    let name = parser.label()?.folded();
    if !parser.consume_token(&Token::Eq) {
        // These two may stand alone: `(leftarg = a, HASHES)`.
        match name.as_str() {
            "hashes" => create.options.push(OperatorOption::Hashes),
            "merges" => create.options.push(OperatorOption::Merges),
            _ => {}
        }
        return Ok(());
    }

    match name.as_str() {
        // PROCEDURE is the older word.
        "function" | "procedure" => create.function = Some(parser.function_name()?),
        "leftarg" => create.left_arg = Some(parser.parse_data_type()?),
        "rightarg" => create.right_arg = Some(parser.parse_data_type()?),
        "commutator" => create.options.push(OperatorOption::Commutator(operator_name(parser)?)),
        "negator" => create.options.push(OperatorOption::Negator(operator_name(parser)?)),
        "restrict" => create.options.push(OperatorOption::Restrict(parser.function_name()?)),
        "join" => create.options.push(OperatorOption::Join(parser.function_name()?)),
        "hashes" | "merges" => {
            create.options.extend(switched(parser, &name));
        }
        _ => parser.advance_token(),
    }
    Ok(())
}

/// `HASHES = true`, and `HASHES` alone means the same.
fn switched(parser: &mut Parser<'_>, name: &str) -> Option<OperatorOption> {
    let is_on = parser.take_one(&[("false", false), ("true", true)]).unwrap_or(true);
    let option = if name == "hashes" { OperatorOption::Hashes } else { OperatorOption::Merges };
    is_on.then_some(option)
}
