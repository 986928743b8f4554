//! CREATE CAST and DROP CAST.

use super::Utility;
use super::domain::cascade;
use super::function::{FunctionName, function_name};
use crate::ast::DataType;
use crate::parser::Parser;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `(source AS target)`.
#[derive(Clone, Debug, PartialEq)]
pub struct CastTypes {
    pub source: DataType,
    pub target: DataType,
}

/// How a cast converts.
#[derive(Clone, Debug, PartialEq)]
pub enum CastMethod {
    Function(FunctionName),
    /// WITHOUT FUNCTION: the bytes of one type are those of the other.
    Same,
    /// WITH INOUT: by the value's text.
    Text,
}

/// Where it applies without being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CastUse {
    Explicit,
    Assignment,
    Implicit,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("create cast") {
        let types = cast_types(parser)?;
        let method = if parser.take("without function") {
            // Both types keep their values alike, so the bytes stay as they are.
            CastMethod::Same
        } else if parser.take("with inout") {
            // The value becomes text and is read again as the other type.
            CastMethod::Text
        } else {
            parser.need("with function")?;
            CastMethod::Function(function_name(parser)?)
        };

        // Without AS the cast is made only where the query asks for it: `a::t`.
        let applies = parser
            .take_one(&[("as assignment", CastUse::Assignment), ("as implicit", CastUse::Implicit)])
            .unwrap_or(CastUse::Explicit);
        return Ok(Some(Utility::CreateCast { types, method, applies }));
    }

    if !parser.take("drop cast") {
        return Ok(None);
    }
    let if_exists = parser.take("if exists");
    let types = cast_types(parser)?;
    let cascade = cascade(parser);
    Ok(Some(Utility::DropCast { types, if_exists, cascade }))
}

pub(super) fn cast_types(parser: &mut Parser<'_>) -> Parsed<CastTypes> {
    parser.expect_token(&Token::LParen)?;
    let source = parser.parse_data_type()?;
    parser.need("as")?;
    let target = parser.parse_data_type()?;
    parser.expect_token(&Token::RParen)?;
    Ok(CastTypes { source, target })
}
