//! CREATE and DROP OPERATOR CLASS.

use super::domain::cascade;
use super::pieces::possibly_empty_list;
use super::{Utility, operator};
use crate::ast::{CreateOperatorClass, DropOperatorClass, OperatorClassItem};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("create operator class") {
        return Ok(Some(Utility::CreateOperatorClass(create(parser)?)));
    }
    parser.clause("drop operator class", |parser| {
        let if_exists = parser.take("if exists");
        let names = parser.list(Words::qualified_name)?;
        parser.need("using")?;
        let (using, cascade) = (parser.name()?, cascade(parser));
        Ok(Utility::DropOperatorClass(DropOperatorClass { if_exists, names, using, cascade }))
    })
}

fn create(parser: &mut Parser<'_>) -> Parsed<CreateOperatorClass> {
    let (name, default) = (parser.qualified_name()?, parser.take("default"));
    parser.need("for type")?;
    let for_type = parser.parse_data_type()?;
    parser.need("using")?;
    let (using, family) = (parser.name()?, parser.clause("family", Words::qualified_name)?);
    parser.need("as")?;
    Ok(CreateOperatorClass { name, default, for_type, using, family, items: parser.list(item)? })
}

/// The types of operands are read over: a class is about its own type alone.
fn item(parser: &mut Parser<'_>) -> Parsed<OperatorClassItem> {
    if let Some(storage_type) = parser.clause("storage", Parser::parse_data_type)? {
        return Ok(OperatorClassItem::Storage { storage_type });
    }
    if let Some(strategy_number) = parser.clause("operator", Parser::parse_literal_uint)? {
        let operator_name = operator::qualified(parser)?;
        parser.optional_list(Parser::parse_data_type)?;
        if !parser.take("for search") {
            parser.clause("for order by", Words::qualified_name)?;
        }
        return Ok(OperatorClassItem::Operator { strategy_number, operator_name });
    }

    parser.need("function")?;
    let support_number = parser.parse_literal_uint()?;
    parser.optional_list(Parser::parse_data_type)?;
    let function_name = parser.function_name()?;
    let argument_types = match parser.ahead(0) {
        Token::LParen => possibly_empty_list(parser, Parser::parse_data_type)?,
        _ => Vec::new(),
    };
    Ok(OperatorClassItem::Function { support_number, function_name, argument_types })
}
