//! Statements that ask for something the server does by itself, or has no use for.

use super::Utility;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if parser.take("checkpoint") {
        return Ok(Some(Utility::Nothing("CHECKPOINT")));
    }
    if !parser.take("cluster") {
        return Ok(None);
    }

    // VERBOSE as a word or in parentheses.
    if *parser.ahead(0) == Token::LParen {
        parser.parenthesized_list(super::reindex::option)?;
    } else {
        parser.take("verbose");
    }
    if parser.is_end_ahead(0) {
        return Ok(Some(Utility::Cluster { table: None, index: None }));
    }

    let first = parser.qualified_name()?;
    let (table, index) = match parser.take_one(&[("using", true), ("on", false)]) {
        Some(true) => (first, Some(parser.name()?)),
        // The old form has the index in front.
        Some(false) => {
            let index = Some(first.last().clone());
            (parser.qualified_name()?, index)
        }
        None => (first, None),
    };
    Ok(Some(Utility::Cluster { table: Some(table), index }))
}
