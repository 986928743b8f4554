//! Statements that write rows: INSERT, UPDATE, DELETE, MERGE.

mod assign;
mod conflict;
mod delete;
mod insert;
mod merge;
mod update;

use crate::tokens::is_blank;
use crate::words::{Parsed, Words};
use crate::{Locator, locate};
use sqlparser::ast::{ObjectNamePart, SelectItem, Statement};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;
use types::SqlResult;

/// Reads such a statement if one is next. WITH in front of it belongs to the caller.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let statement = if parser.is_ahead(0, "insert") {
        Statement::Insert(insert::read(parser)?)
    } else if parser.is_ahead(0, "update") {
        Statement::Update(update::read(parser)?)
    } else if parser.is_ahead(0, "delete") {
        Statement::Delete(delete::read(parser)?)
    } else if parser.is_ahead(0, "merge") {
        Statement::Merge(merge::read(parser)?)
    } else {
        return Ok(None);
    };
    Ok(Some(statement))
}

/// The steps into a value, as an assignment writes them behind its target: `[1].x`.
pub(crate) fn steps(text: &str) -> SqlResult<Vec<ObjectNamePart>> {
    // The grammar reads steps behind a column only, so they get one, which is skipped at the end.
    let text = format!("target{text}");
    let locator = Locator::new(&text);
    let mut tokens = crate::tokenize(&text, &locator)?;
    tokens.retain(|token| !is_blank(&token.token));
    let mut parser = crate::parser_over(tokens.clone());
    let target = assign::target(&mut parser)
        .map_err(|error| crate::syntax_error(&locator, &tokens, &error))?;
    match parser.peek_token_ref() {
        token if token.token == Token::EOF => Ok(target.0.into_iter().skip(1).collect()),
        token => Err(locate::near(&locator, token)),
    }
}

fn returning(parser: &mut Parser<'_>) -> Parsed<Option<Vec<SelectItem>>> {
    match parser.take("returning") {
        true => crate::query::targets(parser).map(Some),
        false => Ok(None),
    }
}
