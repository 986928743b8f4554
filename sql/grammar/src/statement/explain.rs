//! EXPLAIN with its options.

use crate::ast::{Explain, ExplainOption, Statement};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::utility::option_text;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// The first words of the statements that have a plan.
const EXPLAINED: &[&str] = &[
    "select", "with", "values", "table", "insert", "update", "delete", "merge", "declare",
    "execute", "create", "refresh",
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("explain") {
        return Ok(None);
    }

    // The parenthesis may also belong to the query that is explained.
    let mut options = Vec::new();
    if *parser.ahead(0) == Token::LParen && !query::is_next(parser) {
        options = parser.parenthesized_list(option)?;
    } else {
        for words in [&["analyze", "analyse"][..], &["verbose"]] {
            if parser.is_any_ahead(0, words) {
                options.push(ExplainOption { name: parser.label()?, value: None });
            }
        }
    }

    if *parser.ahead(0) != Token::LParen && !parser.is_any_ahead(0, EXPLAINED) {
        return parser.unexpected();
    }
    Ok(Some(Statement::Explain(Explain { options, statement: Box::new(super::read(parser)?) })))
}

/// `ANALYZE`, `COSTS off`, `FORMAT json`.
fn option(parser: &mut Parser<'_>) -> Parsed<ExplainOption> {
    let name = parser.label()?;
    let value = if parser.is_end_of_item() { None } else { Some(option_text(parser)?) };
    Ok(ExplainOption { name, value })
}
