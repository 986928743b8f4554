//! Pieces that several of these statements have.

use crate::ast::{Expr, Ident, ObjectName, RelationName};
use crate::parser::{ParseError, Parser};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;
use std::mem::discriminant;
use types::{SqlError, sqlstate};

/// The index of no token, for errors that have no position in PostgreSQL.
pub(super) const NOWHERE: usize = usize::MAX;

/// `[IF EXISTS] [ONLY] name` of what ALTER changes: whether IF EXISTS stands there, and the name.
pub(super) fn altered_object(parser: &mut Parser<'_>) -> Parsed<(bool, ObjectName)> {
    let if_exists = parser.take("if exists");
    parser.take("only");
    Ok((if_exists, parser.qualified_name()?))
}

/// `t`, `t *`, `ONLY t` or `ONLY (t)`.
pub(crate) fn relation_name(parser: &mut Parser<'_>) -> Parsed<RelationName> {
    let only = parser.take("only");
    let name = match parser.ahead(0) {
        Token::LParen if only => parser.parenthesized(Words::qualified_name)?,
        _ => parser.qualified_name()?,
    };

    // The star says what is so anyway.
    if !only {
        parser.consume_token(&Token::Mul);
    }
    Ok(RelationName { name, only })
}

/// The name of a table access method. `heap` is the only one, and no other can be created.
pub(super) fn access_method(parser: &mut Parser<'_>) -> Parsed<()> {
    let name = parser.name()?.folded();
    let (code, fault) = match name.as_str() {
        "heap" => return Ok(()),
        "brin" | "btree" | "gin" | "gist" | "hash" | "spgist" => {
            (sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, "is not of type TABLE")
        }
        _ => (sqlstate::UNDEFINED_OBJECT, "does not exist"),
    };
    Err(ParseError::Other(Box::new(SqlError::new(
        code,
        format!("access method \"{name}\" {fault}"),
    ))))
}

/// `a TO b` behind RENAME.
pub(super) fn renaming(parser: &mut Parser<'_>) -> Parsed<(Ident, Ident)> {
    let from = parser.name()?;
    parser.need("to")?;
    Ok((from, parser.name()?))
}

/// Adds the option that begins at this token to those that may each be given once.
pub(crate) fn add_once<T>(
    parser: &Parser<'_>,
    options: &mut Vec<T>,
    option: T,
    at: usize,
) -> Parsed<()> {
    if options.iter().any(|other| discriminant(other) == discriminant(&option)) {
        return parser.refuse(at, "conflicting or redundant options");
    }
    options.push(option);
    Ok(())
}

/// `EXECUTE FUNCTION f` of a trigger, up to its arguments.
pub(super) fn executed_function(parser: &mut Parser<'_>) -> Parsed<ObjectName> {
    parser.need("execute")?;
    // PROCEDURE is the older word.
    parser.need_any(&["function", "procedure"])?;
    parser.function_name()
}

/// The condition in parentheses behind these words, if they are next.
pub(super) fn condition_behind(parser: &mut Parser<'_>, words: &str) -> Parsed<Option<Expr>> {
    parser.clause(words, |parser| parser.parenthesized(Parser::parse_expr))
}

/// Items between commas in parentheses, or `()`.
pub(crate) fn possibly_empty_list<'t, T>(
    parser: &mut Parser<'t>,
    item: impl FnMut(&mut Parser<'t>) -> Parsed<T>,
) -> Parsed<Vec<T>> {
    parser.parenthesized(|parser| match parser.ahead(0) {
        Token::RParen => Ok(Vec::new()),
        _ => parser.list(item),
    })
}
