//! Pieces that several of these statements have.

use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{Expr, ObjectName};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// `[IF EXISTS] [ONLY] name` of what ALTER changes: whether IF EXISTS stands there, and the name.
pub(super) fn altered_object(parser: &mut Parser<'_>) -> Parsed<(bool, ObjectName)> {
    let if_exists = parser.take("if exists");
    parser.take("only");
    Ok((if_exists, parser.qualified_name()?))
}

/// Whether ALTER TABLE is next and goes on with these words, at the place `from` or later. Only
/// words and periods may stand in front of them.
pub(super) fn alters_table_with(parser: &Parser<'_>, from: usize, words: &str) -> bool {
    let is_name = |places: &usize| matches!(parser.ahead(*places), Token::Word(_) | Token::Period);
    parser.are_ahead(0, "alter table")
        && (from..).take_while(is_name).any(|places| parser.are_ahead(places, words))
}

/// `EXECUTE FUNCTION f` of a trigger, up to its arguments.
pub(super) fn executed_function(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    parser.need("execute")?;
    // PROCEDURE is the older word.
    parser.need_any(&["function", "procedure"])?;
    parser.qualified_name()
}

/// The condition in parentheses behind these words, if they are next.
pub(super) fn condition_behind(parser: &mut Parser<'_>, words: &str) -> Parsed<Option<Expr>> {
    parser.clause(words, |parser| parser.parenthesized(Parser::parse_expr))
}
