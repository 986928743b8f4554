//! Columns that values go to, with the steps into them: `a`, `a[1]`, `a[1:2]`, `a.x`.

use crate::node;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{Assignment, AssignmentTarget, ObjectName, ObjectNamePart};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// A column, or a part of one.
pub(super) fn target(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    let mut parts = vec![ObjectNamePart::Identifier(parser.name()?)];

    // Fields and subscripts follow each other in any order: `a.x[1].y`.
    loop {
        if parser.consume_token(&Token::Period) {
            parts.push(ObjectNamePart::Identifier(parser.label()?));
        } else if parser.consume_token(&Token::LBracket) {
            let (first, second, is_slice) = crate::expr::bounds(parser)?;
            parts.push(match first {
                Some(index) if !is_slice => node::index_step(index),
                first => node::slice_step(first, second),
            });
        } else {
            return Ok(ObjectName(parts));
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
