//! From SQL text to syntax trees.
//!
//! `sqlparser` cuts the text into tokens. A recursive-descent parser makes the tree of [`ast`] of them:
//!
//! * `expr` and `data_type`: operands, operators, calls, windows, type names;
//! * `query` and `write`: SELECT and what belongs to it; INSERT, UPDATE, DELETE, MERGE;
//! * `statement` and [`utility`]: all other statements.
//!
//! `print` turns trees back into text. [`plpgsql`] reads procedural code, around the SQL in it. [`scanner`] serves
//! those who read a text without parsing it.
//!
//! Earlier releases took some spellings of other dialects, such as `FLOAT64`, and the catalog may hold them in views and
//! expressions. The readers of such texts still take them (`Origin::Catalog`). What a user writes has to be PostgreSQL's.

pub mod ast;
mod body;
mod code_points;
mod continued;
pub mod control;
mod data_type;
mod depth;
mod dialect;
mod escape_string;
mod escapes;
mod expr;
pub mod keywords;
mod locate;
mod lookahead;
mod numbers;
mod operators;
mod parser;
mod phrases;
mod plain_strings;
pub mod plpgsql;
mod print;
mod query;
mod reference;
mod relations;
pub mod scanner;
mod statement;
mod strings;
mod token_memory;
mod tokenizer;
mod tokens;
pub mod utility;
mod words;
mod write;

pub use body::{body_parts, function_body, is_quoted_body, text_of_body};
pub use locate::{LineIndex, Locator};
pub use plain_strings::{check_code_strings, standard_strings};
pub use reference::{
    Binding, Bindings, References, assignment_reference, column_reference, expression_reference,
    function_reference, plain_name, referenced_assignment, referenced_column, referenced_columns,
    referenced_expression, referenced_object, renumbered, type_reference, with_bindings,
    with_names, with_oids, with_operators, with_relations,
};
pub use relations::relations_read;
pub use sqlparser::tokenizer::{Token, TokenWithSpan};
pub use token_memory::reserve_tokens;
pub use tokenizer::{cut_names, raw_tokens};
pub use utility::Utility;

use ast::{DataType, Expr, Statement};
use parser::{Origin, Parsed, Parser};
use std::ops::Range;
use tokenizer::tokenize;
use types::{SqlError, SqlResult, sqlstate};

/// How deep parentheses, subqueries and operators may nest. A left-deep chain has a limit of its own: see `depth`.
const DEPTH_MAX: usize = 160;

/// One statement of a query string.
#[derive(Clone, Debug)]
pub struct ParsedStatement {
    /// The syntax tree.
    pub ast: Statement,
    /// Its bytes in the query string, without the semicolon.
    pub text: Range<usize>,
}

/// Parses a query string of any number of statements.
pub fn parse(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    let locator = Locator::new(sql);
    parse_tokens(&locator, tokenize(sql, &locator)?, Origin::User)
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

fn parse_tokens(
    locator: &Locator<'_>,
    tokens: Vec<TokenWithSpan>,
    origin: Origin,
) -> SqlResult<Vec<ParsedStatement>> {
    let mut out = Vec::new();
    for (statement, end) in tokens::statements(tokens) {
        depth::check(&statement)?;
        let text = bytes_of(locator, &statement);
        let tokens = operators::cut(locator, statement);
        let ast =
            parse_whole(locator, Parser::new(&tokens, origin), end.as_ref(), statement::read)?;
        out.push(ParsedStatement { ast, text });
    }
    Ok(out)
}

/// Parses a text that the catalog keeps: it may name functions and types by their OIDs.
pub(crate) fn parse_stored(sql: &str, origin: Origin) -> SqlResult<Vec<ParsedStatement>> {
    let locator = Locator::new(sql);
    parse_tokens(&locator, reference::fold(tokenize(sql, &locator)?), origin)
}

/// Parses a text that holds a single statement, as the server's own texts do. Stored expressions may be part of it.
pub fn parse_statement(sql: &str) -> SqlResult<Statement> {
    match parse_stored(sql, Origin::Catalog)?.pop() {
        Some(statement) => Ok(statement.ast),
        _ => Err(SqlError::internal(format!("not a single statement: {sql}"))),
    }
}

/// Parses the name of a type alone: `numeric(10, 2)`.
pub fn parse_data_type(sql: &str) -> SqlResult<DataType> {
    let locator = Locator::new(sql);
    let tokens = tokens::without_blanks(tokenize(sql, &locator)?);
    depth::check(&tokens)?;
    parse_whole(&locator, Parser::new(&tokens, Origin::User), None, Parser::parse_data_type)
}

/// Parses a scalar expression alone, as the catalog keeps it: a column's default, a check
/// constraint.
pub fn parse_expression(sql: &str) -> SqlResult<Expr> {
    let locator = Locator::new(sql);

    // The catalog names columns by number, as in `[c:3]`. The grammar needs one identifier for each.
    let tokens = tokens::without_blanks(reference::fold(tokenize(sql, &locator)?));
    depth::check(&tokens)?;
    let tokens = operators::cut(&locator, tokens);
    parse_whole(&locator, Parser::new(&tokens, Origin::Catalog), None, Parser::parse_expr)
}

/// Whether two stored expressions are the same but for their spelling, which depends on the release that printed them.
pub fn same_expression(one: &str, other: &str) -> bool {
    same_tree(one, other, parse_expression)
}

/// The same for two stored queries.
pub fn same_query(one: &str, other: &str) -> bool {
    same_tree(one, other, parse_statement)
}

fn same_tree<T: PartialEq>(one: &str, other: &str, parse: fn(&str) -> SqlResult<T>) -> bool {
    let bindings = Bindings::of(one).zip(Bindings::of(other));
    one == other
        || bindings.is_none_or(|(a, b)| a.agrees_with(&b))
            && References::of(one) == References::of(other)
            && matches!((parse(one), parse(other)), (Ok(a), Ok(b)) if a == b)
}

/// Runs a reader that has to take all tokens.
fn parse_whole<'t, T>(
    locator: &Locator<'_>,
    mut parser: Parser<'t>,
    semicolon: Option<&TokenWithSpan>,
    read: impl FnOnce(&mut Parser<'t>) -> Parsed<T>,
) -> SqlResult<T> {
    read(&mut parser)
        .and_then(|found| parser.expect_token(&Token::EOF).map(|_| found))
        .map_err(|error| locate::parser_error(locator, &parser, semicolon, error))
}

/// The error for statements that nest too deep.
pub fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
        .with_hint("The statement nests expressions deeper than the server allows.")
}

#[cfg(test)]
mod tests;
