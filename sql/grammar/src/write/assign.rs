//! Columns that values go to, with the steps into them: `a`, `a[1]`, `a[1:2]`, `a.x`.

use crate::ast::{AccessExpr, Assignment, AssignmentTarget, ColumnTarget};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// A column, or a part of one.
pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<ColumnTarget> {
    let mut target = ColumnTarget::from(parser.name()?);

    // Fields and subscripts follow each other in any order: `a.x[1].y`.
    loop {
        if parser.consume_token(&Token::Period) {
            target.indirection.push(AccessExpr::Field(parser.label()?));
        } else if parser.consume_token(&Token::LBracket) {
            target.indirection.push(AccessExpr::Subscript(crate::expr::subscript(parser)?));
        } else {
            return Ok(target);
        }
    }
}

/// Items of SET: `a = 1`, `(a, b) = (1, 2)`.
pub(super) fn assignments(parser: &mut Parser<'_>) -> Parsed<Vec<Assignment>> {
    parser.list(|parser| {
        let target = match parser.ahead(0) {
            Token::LParen => AssignmentTarget::Tuple(parser.parenthesized_list(target)?),
            _ => AssignmentTarget::ColumnName(target(parser)?),
        };
        parser.expect_token(&Token::Eq)?;
        Ok(Assignment { target, value: parser.parse_expr()? })
    })
}
