//! `TABLESAMPLE method (argument, …) [REPEATABLE (seed)]`.

use crate::ast::Sample;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// What follows the keyword.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Sample> {
    let method = parser.function_name()?;
    let arguments = parser.parenthesized_list(Parser::parse_expr)?;
    let seed = parser.clause("repeatable", |parser| parser.parenthesized(Parser::parse_expr))?;
    Ok(Sample { method, arguments, seed })
}
