//! The body of a function, as a string or as statements.

use super::Body;
use crate::ast::{Ident, Span};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read_body(parser: &mut Parser<'_>) -> Parsed<Option<Body>> {
    if parser.take("as") {
        // A function in C has two strings: a file, and the name of the function in it.
        let text = parser.string()?;
        return Ok(Some(match parser.consume_token(&Token::Comma) {
            true => Body::Symbol(text, parser.string()?),
            false => Body::Text(text),
        }));
    }

    // `RETURN a + 1`
    let start = parser.next_span();
    if parser.take("return") {
        parser.parse_expr()?;
        return Ok(Some(body_since(parser, start)));
    }
    if !parser.take("begin atomic") {
        return Ok(None);
    }

    // The body is kept as a text, and read again as one of the catalog. Only here is it known to be a user's.
    while !parser.take("end") {
        if !parser.consume_token(&Token::SemiColon) {
            parser.nested(crate::statement::read)?;
            parser.expect_token(&Token::SemiColon)?;
        }
    }
    Ok(Some(body_since(parser, start)))
}

/// The body from `start` up to the token that was taken last.
fn body_since(parser: &Parser<'_>, start: Span) -> Body {
    Body::Sql(start.union(&parser.token_at(parser.index() - 1).span))
}

/// A language is a name or, as of old, a string.
pub(super) fn language(parser: &mut Parser<'_>) -> Parsed<Ident> {
    match parser.ahead(0) {
        Token::SingleQuotedString(_) => {
            parser.string().map(|name| Ident::new(name.to_ascii_lowercase()))
        }
        _ => parser.label(),
    }
}
