//! CREATE, ALTER and DROP OPERATOR.

use super::Utility;
use super::comment::operator_with_operands;
use super::domain::cascade;
use crate::ast::{AlterOperator, CreateOperator, DropOperator, ObjectName, OperatorOption};
use crate::expr::operator::operator_name;
use crate::lookahead::Lookahead;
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
    if !is_other && parser.are_ahead(0, "alter operator") {
        return alter(parser);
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

/// Other forms of ALTER OPERATOR are read elsewhere.
fn alter(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let start = parser.index();
    parser.need("alter operator")?;
    let (name, left, right) = operator_with_operands(parser)?;
    if parser.take("set schema") {
        let (options, schema) = (Vec::new(), Some(parser.name()?));
        return Ok(Some(Utility::AlterOperator(AlterOperator {
            name,
            left,
            right,
            options,
            schema,
        })));
    }
    if *parser.ahead(1) != Token::LParen || !parser.take("set") {
        parser.rewind(start);
        return Ok(None);
    }

    let options = parser.parenthesized_list(|parser| {
        let (at, name) = (parser.index(), parser.label()?.folded());
        let is_fixed = ["leftarg", "rightarg", "function", "procedure"].contains(&name.as_str());
        let problem = if is_fixed { "cannot be changed" } else { "not recognized" };
        match option(parser, &name)? {
            Some(option) => Ok(option),
            None => parser.refuse(at, &format!("operator attribute \"{name}\" {problem}")),
        }
    })?;
    Ok(Some(Utility::AlterOperator(AlterOperator { name, left, right, options, schema: None })))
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
    if let Some(option) = option(parser, &name)? {
        create.options.push(option);
        return Ok(());
    }
    if !parser.consume_token(&Token::Eq) {
        return Ok(());
    }

    match name.as_str() {
        // PROCEDURE is the older word.
        "function" | "procedure" => create.function = Some(parser.function_name()?),
        "leftarg" => create.left_arg = Some(parser.parse_data_type()?),
        "rightarg" => create.right_arg = Some(parser.parse_data_type()?),
        _ => parser.advance_token(),
    }
    Ok(())
}

/// What stands behind the name of an attribute that ALTER OPERATOR can set too.
fn option(parser: &mut Parser<'_>, name: &str) -> Parsed<Option<OperatorOption>> {
    Ok(Some(match name {
        "commutator" if parser.consume_token(&Token::Eq) => {
            OperatorOption::Commutator(qualified(parser)?)
        }
        "negator" if parser.consume_token(&Token::Eq) => {
            OperatorOption::Negator(qualified(parser)?)
        }
        "restrict" => OperatorOption::Restrict(estimator(parser)?),
        "join" => OperatorOption::Join(estimator(parser)?),
        "hashes" => OperatorOption::Hashes(is_on(parser)),
        "merges" => OperatorOption::Merges(is_on(parser)),
        _ => return Ok(None),
    }))
}

fn estimator(parser: &mut Parser<'_>) -> Parsed<Option<ObjectName>> {
    let is_named = parser.consume_token(&Token::Eq) && !parser.take("none");
    is_named.then(|| parser.function_name()).transpose()
}

/// `HASHES = true`, and `HASHES` alone means the same.
fn is_on(parser: &mut Parser<'_>) -> bool {
    let values = [("false", false), ("off", false), ("true", true), ("on", true)];
    !parser.consume_token(&Token::Eq) || parser.take_one(&values).unwrap_or(true)
}
