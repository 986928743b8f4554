//! From SQL text to syntax trees.
//!
//! `sqlparser` cuts the text into tokens, holds the syntax tree, and reads what it knows as
//! PostgreSQL does. All else is read by functions of this crate, on top of its parser:
//!
//! * [`expr`]: operands, operators, calls, windows;
//! * [`query`] and [`write`]: SELECT and what belongs to it; INSERT, UPDATE, DELETE, MERGE;
//! * [`statement`]: further statements that `sqlparser` has a node for;
//! * [`utility`]: statements that it has no node for. A new one is a file there, a variant of
//!   [`Utility`] and a line in its list of readers.
//!
//! Parts of a statement without a node in `sqlparser`'s tree are in [`node`]. [`plpgsql`] reads the
//! code of DO, around the SQL in it.

mod body;
mod code_points;
mod continued;
mod definition;
mod depth;
mod dialect;
mod escape_string;
mod escapes;
mod expr;
mod ignored;
pub mod keywords;
mod locate;
mod lookahead;
pub mod node;
mod numbers;
mod operators;
mod parts;
mod phrases;
mod plain_strings;
pub mod plpgsql;
mod query;
mod reference;
mod relations;
pub mod row_lock;
mod statement;
mod storage;
mod strings;
mod tokenizer;
mod tokens;
pub mod utility;
mod words;
mod write;

pub use body::{body_parts, function_body, text_of_body};
pub use definition::defining_query;
pub use ignored::{ignored_modifier, with_warnings};
pub use locate::{LineIndex, Locator};
pub use plain_strings::standard_strings;
pub use query::Sample;
pub use reference::{
    References, column_reference, function_reference, plain_name, referenced_column,
    referenced_columns, referenced_object, renumbered, type_reference, with_names, with_oids,
    with_operators, with_relations,
};
pub use relations::relations_read;
pub use statement::{copy_condition, is_header_match, is_move};
pub use storage::{StorageChange, storage_change};
pub use tokenizer::cut_names;
pub use utility::Utility;

use dialect::Postgres;
use sqlparser::ast::{DataType, Expr, Statement};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use std::ops::Range;
use tokenizer::tokenize;
use types::{SqlError, SqlResult, sqlstate};

/// How deep parentheses, subqueries and operators may nest.
const DEPTH_MAX: usize = 160;

/// One statement of a query string.
#[derive(Clone, Debug)]
pub struct ParsedStatement {
    /// The syntax tree.
    pub ast: Statement,
    /// Its bytes in the query string, without the semicolon.
    pub text: Range<usize>,
}

/// A statement of a query string that may be one without a node in `sqlparser`'s tree.
#[derive(Clone, Debug)]
pub enum Parsed {
    /// One with such a node.
    Statement(ParsedStatement),
    /// One of ours, and its bytes in the query string.
    Utility(Utility, Range<usize>),
}

/// Parses a query string of any number of statements.
pub fn parse(sql: &str) -> SqlResult<Vec<Parsed>> {
    let locator = Locator::new(sql);
    parse_tokens(&locator, tokenize(sql, &locator)?)
}

/// Cuts a script into its statements, which need not be valid.
pub fn split(sql: &str) -> SqlResult<Vec<&str>> {
    let locator = Locator::new(sql);
    let statements = tokens::statements(tokenize(sql, &locator)?);
    Ok(statements.iter().map(|(tokens, _)| &sql[bytes_of(&locator, tokens)]).collect())
}

/// Blanks and comments around a statement do not belong to its text.
fn bytes_of(locator: &Locator<'_>, tokens: &[TokenWithSpan]) -> Range<usize> {
    let first = tokens.first().map_or(0, |token| locator.byte(token.span.start));
    first..tokens.last().map_or(first, |token| locator.byte(token.span.end))
}

fn parse_tokens(locator: &Locator<'_>, tokens: Vec<TokenWithSpan>) -> SqlResult<Vec<Parsed>> {
    let mut out = Vec::new();
    for (statement, end) in tokens::statements(tokens) {
        depth::check(&statement)?;
        out.push(parse_one(locator, statement, end)?);
    }
    Ok(out)
}

/// Parses a text that the catalog keeps: it may name functions and types by their OIDs.
pub(crate) fn parse_stored(sql: &str) -> SqlResult<Vec<Parsed>> {
    let locator = Locator::new(sql);
    parse_tokens(&locator, reference::fold(tokenize(sql, &locator)?))
}

/// Parses a text that holds a single statement with a node in `sqlparser`'s tree, as the server's
/// own texts do. Stored expressions may be part of it.
pub fn parse_statement(sql: &str) -> SqlResult<Statement> {
    match parse_stored(sql)?.pop() {
        Some(Parsed::Statement(statement)) => Ok(statement.ast),
        _ => Err(SqlError::internal(format!("not a single statement: {sql}"))),
    }
}

/// Parses the name of a type alone: `numeric(10, 2)`.
pub fn parse_data_type(sql: &str) -> SqlResult<DataType> {
    let locator = Locator::new(sql);
    let tokens = tokens::without_blanks(tokenize(sql, &locator)?);
    depth::check(&tokens)?;
    parse_whole(&locator, &tokens, Parser::parse_data_type)
}

/// Parses a scalar expression alone, as the catalog keeps it: a column's default, a check
/// constraint.
pub fn parse_expression(sql: &str) -> SqlResult<Expr> {
    let locator = Locator::new(sql);

    // The catalog names columns by number, as in `[c:3]`. The grammar needs one identifier for each.
    let tokens = tokens::without_blanks(reference::fold(tokenize(sql, &locator)?));
    depth::check(&tokens)?;
    parse_whole(&locator, &operators::cut(tokens), Parser::parse_expr)
}

/// Reads a part of a statement that has to take all of these tokens.
fn parse_whole<T>(
    locator: &Locator<'_>,
    tokens: &[TokenWithSpan],
    read: impl FnOnce(&mut Parser<'static>) -> words::Parsed<T>,
) -> SqlResult<T> {
    // The parser gets a copy: an error looks up its place in these tokens.
    let mut parser = parser_over(tokens.to_vec());
    let part = read(&mut parser).map_err(|error| syntax_error(locator, tokens, &error))?;

    // The part is all that may stand there: for a type, `int, text` is an error.
    match parser.peek_token_ref() {
        token if token.token == Token::EOF => Ok(part),
        token => Err(locate::near(locator, token)),
    }
}

fn parser_over(tokens: Vec<TokenWithSpan>) -> Parser<'static> {
    words::begin();
    Parser::new(&Postgres).with_recursion_limit(DEPTH_MAX).with_tokens_with_locations(tokens)
}

fn parse_one(
    locator: &Locator<'_>,
    tokens: Vec<TokenWithSpan>,
    end: Option<TokenWithSpan>,
) -> SqlResult<Parsed> {
    let text = bytes_of(locator, &tokens);
    let mut parser = parser_over(operators::cut(tokens));

    // Ours come first: `sqlparser` fails at statements that it has no node for.
    let parsed = utility::read(&mut parser).and_then(|utility| match utility {
        Some(utility) => Ok(Parsed::Utility(utility, text.clone())),
        None => parser
            .parse_statement()
            .inspect(|ast| ignored::check(&parser, ast))
            .map(|ast| Parsed::Statement(ParsedStatement { ast, text: text.clone() })),
    });

    let error = match parsed {
        Ok(parsed) if parser.peek_token_ref().token == Token::EOF => return Ok(parsed),
        // The statement is complete, but more follows: `CHECKPOINT now`.
        Ok(_) => locate::near(locator, parser.token_at(words::culprit(parser.index()))),
        Err(error) => syntax_error(locator, &parser.into_tokens(), &error),
    };

    // What ends too early ends at its semicolon, if it has one.
    match &end {
        Some(end) if error.message == locate::END_OF_INPUT => Err(locate::near(locator, end)),
        _ => Err(error),
    }
}

fn syntax_error(locator: &Locator<'_>, tokens: &[TokenWithSpan], error: &ParserError) -> SqlError {
    match error {
        ParserError::RecursionLimitExceeded => too_deep(),
        ParserError::TokenizerError(message) | ParserError::ParserError(message) => {
            locate::parser_error(locator, tokens, message)
        }
    }
}

/// The error for statements that nest too deep.
pub fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
        .with_hint("The statement nests expressions deeper than the server allows.")
}

#[cfg(test)]
mod tests;
