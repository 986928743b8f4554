//! Functions of texts with words between their arguments: `substring(a FROM 2)`.

use super::call;
use super::special::call_of;
use crate::ast::{Expr, Ident, ObjectName, TrimWhereField, Value};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::Token;

/// Reads the first argument of a construct that may as well be a plain call; `None` behind it if it
/// is one. The parser then stands where it began.
fn first_argument(parser: &mut Parser<'_>) -> Parsed<Option<(Ident, Expr)>> {
    if is_plain_call(parser) {
        return Ok(None);
    }
    let name = parser.label()?;
    parser.expect_token(&Token::LParen)?;
    Ok(Some((name, parser.parse_expr()?)))
}

/// Whether a call's first argument ends with a comma or the call itself.
pub(super) fn is_plain_call(parser: &Parser<'_>) -> bool {
    // `substring(a, 2)` is a call like others, `substring(a FROM 2)` is not.
    let mut depth = 0usize;
    for places in 1.. {
        match parser.ahead(places) {
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket if depth == 1 => return true,
            Token::RParen | Token::RBracket => depth -= 1,
            Token::Comma if depth == 1 => return true,
            Token::Word(word) if depth == 1 && word.quote_style.is_none() => {
                // These words belong to the construct itself: `substring(a FROM 2)`.
                let is_own =
                    matches!(word.keyword, Keyword::FROM | Keyword::FOR | Keyword::PLACING)
                        || word.keyword == Keyword::SIMILAR && !parser.is_ahead(places + 1, "to");
                // `a IS DISTINCT FROM b` is an expression.
                if is_own && !parser.is_ahead(places - 1, "distinct") {
                    return false;
                }
            }
            Token::EOF => return true,
            _ => {}
        }
    }
    true
}

pub(super) fn plain_call(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let name = parser.label()?;
    call::read(parser, ObjectName::from(vec![name])).map(Expr::from)
}

/// `substring(text FROM start FOR length)`, `substring(text SIMILAR pattern ESCAPE escape)`.
pub(super) fn substring(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let Some((name, text)) = first_argument(parser)? else { return plain_call(parser) };
    if parser.take("similar") {
        let pattern = parser.parse_expr()?;
        parser.need("escape")?;
        let escape = parser.parse_expr()?;
        parser.expect_token(&Token::RParen)?;
        // The function of this name with three arguments does the same.
        return Ok(call_of(name, vec![text, pattern, escape]));
    }

    // FROM and FOR may come in either order.
    let (mut from, mut length) = (None, None);
    loop {
        if from.is_none() && parser.take("from") {
            from = Some(Box::new(parser.parse_expr()?));
        } else if length.is_none() && parser.take("for") {
            length = Some(Box::new(parser.parse_expr()?));
        } else {
            break;
        }
    }

    parser.expect_token(&Token::RParen)?;
    Ok(Expr::Substring { expr: Box::new(text), substring_from: from, substring_for: length })
}

/// `overlay(text PLACING new FROM start FOR length)`.
pub(super) fn overlay(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let Some((_, text)) = first_argument(parser)? else { return plain_call(parser) };
    parser.need("placing")?;
    let new = parser.parse_expr()?;
    parser.need("from")?;
    let from = parser.parse_expr()?;

    // Without FOR as many characters are replaced as the new text has.
    let length = if parser.take("for") { Some(Box::new(parser.parse_expr()?)) } else { None };
    parser.expect_token(&Token::RParen)?;

    Ok(Expr::Overlay {
        expr: Box::new(text),
        overlay_what: Box::new(new),
        overlay_from: Box::new(from),
        overlay_for: length,
    })
}

/// `trim(BOTH characters FROM text)`, `trim(BOTH FROM text, characters)`: what stands in the parentheses.
pub(super) fn trim(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let trim_where = parser.take_one(&[
        ("both", TrimWhereField::Both),
        ("leading", TrimWhereField::Leading),
        ("trailing", TrimWhereField::Trailing),
    ]);
    let has_from = parser.take("from");
    let first = Box::new(parser.parse_expr()?);
    let (trim_what, expr) = match !has_from && parser.take("from") {
        true => (Some(first), Box::new(parser.parse_expr()?)),
        false => (None, first),
    };

    let has_more = trim_what.is_none() && parser.consume_token(&Token::Comma);
    let trim_characters = if has_more { parser.list(Parser::parse_expr)? } else { Vec::new() };
    Ok(Expr::Trim { trim_where, trim_what, expr, trim_characters })
}

/// `position(part IN text)`.
pub(super) fn position(parser: &mut Parser<'_>) -> Parsed<Expr> {
    parser.advance_token();
    parser.parenthesized(|parser| {
        // What stands before IN binds more strongly than it.
        let part = parser.parse_subexpr(super::precedence::LIKE)?;
        parser.need("in")?;
        let text = parser.parse_subexpr(super::precedence::LIKE)?;
        Ok(Expr::Position { expr: Box::new(part), r#in: Box::new(text) })
    })
}

/// `normalize(text, NFC)`: the form is a word, not a column.
pub(super) fn normalize(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let name = parser.label()?;
    parser.parenthesized(|parser| {
        let mut args = vec![parser.parse_expr()?];

        // Without a form it is NFC.
        if parser.consume_token(&Token::Comma) {
            args.push(form_argument(parser.need_one(NORMAL_FORMS)?));
        }
        Ok(call_of(name, args))
    })
}

/// The normal forms of Unicode: each word, and the text that functions take for it.
pub(super) const NORMAL_FORMS: &[(&str, &str)] =
    &[("nfc", "NFC"), ("nfd", "NFD"), ("nfkc", "NFKC"), ("nfkd", "NFKD")];

/// A normal form as the argument of a function.
pub(super) fn form_argument(form: &str) -> Expr {
    Expr::value(Value::String(form.to_owned()))
}

/// `COLLATION FOR (text)`.
pub(super) fn collation_for(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let span = parser.next_span();
    parser.need("collation for")?;
    let text = parser.parenthesized(Parser::parse_expr)?;
    Ok(call_of(Ident::with_span(span, "pg_collation_for"), vec![text]))
}
