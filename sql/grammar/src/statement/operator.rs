//! CREATE and DROP OPERATOR.

use crate::expr::operator::operator_name;
use crate::parts::{folded, idents_of};
use crate::phrases::Phrases;
use crate::utility::operator_with_operands;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    CreateOperator, DropBehavior, DropOperator, DropOperatorSignature, ObjectName, OperatorOption,
    Statement,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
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
        // Without a function the command is an error, but not one of syntax.
        function: ObjectName(Vec::new()),
        is_procedure: false,
        left_arg: None,
        right_arg: None,
        options: Vec::new(),
    };
    parser.parenthesized_list(|parser| attribute(parser, &mut create))?;
    Ok(Some(Statement::CreateOperator(create)))
}

/// `IF EXISTS s.### (int, int), @@@ (NONE, int) CASCADE`
fn drop(parser: &mut Parser<'_>) -> Parsed<Statement> {
    let if_exists = parser.take("if exists");
    let operators = parser.list(signature)?;
    let behaviors = [("cascade", DropBehavior::Cascade), ("restrict", DropBehavior::Restrict)];
    let drop_behavior = parser.take_one(&behaviors);
    Ok(Statement::DropOperator(DropOperator { if_exists, operators, drop_behavior }))
}

fn signature(parser: &mut Parser<'_>) -> Parsed<DropOperatorSignature> {
    let (name, left_type, right_type) = operator_with_operands(parser)?;
    Ok(DropOperatorSignature { name, left_type, right_type })
}

/// A symbol with its schema in front.
pub(crate) fn qualified(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    let mut parts = Vec::new();
    while let Token::Word(_) = parser.ahead(0) {
        parts.push(parser.label()?);
        parser.expect_token(&Token::Period)?;
    }
    let symbol = operator_name(parser)?;
    parts.extend(idents_of(&symbol));
    Ok(ObjectName::from(parts))
}

/// `name = value` or a name alone. PostgreSQL goes on past names that it does not know.
fn attribute(parser: &mut Parser<'_>, create: &mut CreateOperator) -> Parsed<()> {
    let name = folded(&parser.label()?);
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
        "function" | "procedure" => create.function = parser.qualified_name()?,
        "leftarg" => create.left_arg = Some(parser.parse_data_type()?),
        "rightarg" => create.right_arg = Some(parser.parse_data_type()?),
        "commutator" => create.options.push(OperatorOption::Commutator(operator_name(parser)?)),
        "negator" => create.options.push(OperatorOption::Negator(operator_name(parser)?)),
        "restrict" => create.options.push(OperatorOption::Restrict(Some(parser.qualified_name()?))),
        "join" => create.options.push(OperatorOption::Join(Some(parser.qualified_name()?))),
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
