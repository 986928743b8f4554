//! Expressions, by precedence climbing.

mod call;
pub(crate) mod infix;
pub(crate) mod json;
pub(crate) mod operator;
pub(crate) mod precedence;
mod predicate;
pub(crate) mod prefix;
pub(crate) mod special;
mod text;
mod window;
mod word;
pub(crate) mod xml;

pub(crate) use call::{read as call, without_clauses as call_without_clauses};
pub(crate) use window::named as named_window;

use crate::ast::{BinaryOperator, Expr, OrderByExpr, OrderBySort, Subscript, Value, ValueWithSpan};
use crate::parser::{ParseError, Parser};
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

/// The entry points for expressions and literals.
impl Parser<'_> {
    pub(crate) fn parse_expr(&mut self) -> Parsed<Expr> {
        self.parse_subexpr(precedence::NONE)
    }

    /// An expression whose operators bind more strongly than this.
    pub(crate) fn parse_subexpr(&mut self, floor: u8) -> Parsed<Expr> {
        self.nested(|parser| {
            let operand = parser.parse_prefix()?;
            let mut expr = prefix::indirection(parser, operand)?;
            loop {
                match precedence::of_next(parser) {
                    next if next > floor => expr = infix::read(parser, expr, next)?,
                    _ => return Ok(expr),
                }
            }
        })
    }

    /// An operand.
    pub(crate) fn parse_prefix(&mut self) -> Parsed<Expr> {
        // A statement that is rewritten is copied, so there has to be room for its tree once more.
        types::memory::need(self.index() * size_of::<Expr>()).map_err(ParseError::OutOfMemory)?;
        prefix::read(self)
    }

    /// The default of a column or domain. A COLLATE outside of brackets belongs to the definition.
    pub(crate) fn parse_default_expr(&mut self) -> Parsed<Expr> {
        let (mut end, mut depth) = (self.index(), 0usize);
        loop {
            let token = &self.token_at(end).token;
            match (token, precedence::keyword_of(token)) {
                (Token::EOF, _) => break,
                (Token::Comma | Token::RParen, _) | (_, Keyword::COLLATE | Keyword::DEFAULT)
                    if depth == 0 =>
                {
                    break;
                }
                (Token::LParen | Token::LBracket, _) | (_, Keyword::CASE) => depth += 1,
                (Token::RParen | Token::RBracket, _) | (_, Keyword::END) => {
                    depth = depth.saturating_sub(1)
                }
                // Any word is a name after a period.
                (Token::Period, _) => end += 1,
                _ => {}
            }
            end += 1;
        }

        self.up_to(end, Self::parse_expr)
    }

    /// A literal or a parameter.
    pub(crate) fn parse_value(&mut self) -> Parsed<ValueWithSpan> {
        let value = match self.ahead(0) {
            Token::Number(digits, _) => Value::Number(digits.clone()),
            Token::SingleQuotedString(text) => Value::String(text.clone()),
            Token::NationalStringLiteral(text) => Value::NationalString(text.clone()),
            Token::SingleQuotedByteStringLiteral(digits) => Value::BitString(digits.clone()),
            Token::HexStringLiteral(digits) => Value::HexString(digits.clone()),
            Token::Placeholder(name) => Value::Placeholder(name.clone()),
            other => match precedence::keyword_of(other) {
                Keyword::TRUE => Value::Boolean(true),
                Keyword::FALSE => Value::Boolean(false),
                Keyword::NULL => Value::Null,
                _ => return self.unexpected(),
            },
        };

        Ok(value.with_span(self.next_token().span))
    }

    pub(crate) fn parse_literal_uint(&mut self) -> Parsed<u64> {
        let Token::Number(digits, _) = self.ahead(0) else { return self.unexpected() };
        let Ok(number) = digits.parse() else { return self.unexpected() };
        self.advance_token();
        Ok(number)
    }
}

/// `USING >` is DESC. Operators with another order, or with none, stay.
fn sorted_by(operator: BinaryOperator) -> OrderBySort {
    match operator.symbol() {
        "<" => OrderBySort::Asc,
        ">" => OrderBySort::Desc,
        _ => OrderBySort::Using(operator),
    }
}

/// An item of ORDER BY.
pub(crate) fn sort_key(parser: &mut Parser<'_>) -> Parsed<OrderByExpr> {
    let expr = parser.parse_expr()?;
    let sort = if parser.take("using") {
        // `ORDER BY a USING >` sorts by an operator.
        Some(sorted_by(operator::read(parser)?))
    } else {
        take_direction(parser)
    };
    let nulls_first = take_nulls_first(parser);
    Ok(OrderByExpr { expr, sort, nulls_first })
}

/// ASC or DESC.
pub(crate) fn take_direction(parser: &mut Parser<'_>) -> Option<OrderBySort> {
    let is_ascending = parser.take_one(&[("asc", true), ("desc", false)])?;
    Some(if is_ascending { OrderBySort::Asc } else { OrderBySort::Desc })
}

/// NULLS FIRST is true, NULLS LAST is false.
pub(crate) fn take_nulls_first(parser: &mut Parser<'_>) -> Option<bool> {
    parser.take_one(&[("nulls first", true), ("nulls last", false)])
}

/// What an index is about: a column, a call, or an expression in parentheses.
pub(crate) fn indexed(parser: &mut Parser<'_>) -> Parsed<Expr> {
    // The index is about the expression. The parentheses only tell where it ends.
    Ok(match parser.parse_prefix()? {
        Expr::Nested(inner) => *inner,
        other => other,
    })
}

/// `[i]`, `[from:to]` behind the opening bracket.
pub(crate) fn subscript(parser: &mut Parser<'_>) -> Parsed<Subscript> {
    let bound = |parser: &mut Parser<'_>| match parser.ahead(0) {
        Token::Colon | Token::RBracket => Ok(None),
        _ => parser.parse_expr().map(Some),
    };

    let subscript = match (bound(parser)?, parser.consume_token(&Token::Colon)) {
        (lower_bound, true) => Subscript::Slice { lower_bound, upper_bound: bound(parser)? },
        (Some(index), false) => Subscript::Index { index },
        (None, false) => return parser.unexpected(),
    };
    parser.expect_token(&Token::RBracket)?;
    Ok(subscript)
}
