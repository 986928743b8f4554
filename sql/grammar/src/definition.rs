//! The query of CREATE VIEW as its author wrote it.

use crate::tokens::statements;
use crate::words::is_word;
use crate::{Locator, parse_statement, tokenize};
use sqlparser::ast::{Query, Statement};
use sqlparser::tokenizer::{Token, TokenWithSpan};

/// What may stand behind the query.
const ENDINGS: &[&[&str]] = &[
    &["with", "check", "option"],
    &["with", "cascaded", "check", "option"],
    &["with", "local", "check", "option"],
    &["with", "data"],
    &["with", "no", "data"],
];

/// The text behind AS in one of the statements of a query string, if it stands for just this query.
pub fn defining_query(sql: &str, query: &Query) -> Option<String> {
    let locator = Locator::new(sql);
    let mut found = None;
    for (tokens, _) in statements(tokenize(sql, &locator).ok()?) {
        let Some(text) = behind_as(&tokens) else { continue };
        let from = locator.byte(text.first()?.span.start);
        let to = locator.byte(text.last()?.span.end);
        let text = sql.get(from..to)?;

        // The query string may have other statements with AS. Only the right text gives the same
        // query.
        if matches!(parse_statement(text), Ok(Statement::Query(read)) if *read == *query) {
            found = Some(text.to_owned());
        }
    }
    found
}

/// The tokens between the first AS outside of parentheses and what ends the statement.
fn behind_as(tokens: &[TokenWithSpan]) -> Option<&[TokenWithSpan]> {
    // Parentheses in front may have an AS of their own, which begins no query: `WITH (…) AS`.
    let mut open = 0;
    let is_as = |token: &TokenWithSpan| {
        match token.token {
            Token::LParen => open += 1,
            Token::RParen => open -= 1,
            _ => {}
        }
        open == 0 && is_word(&token.token, "as")
    };

    let start = tokens.iter().position(is_as)? + 1;
    let text = &tokens[start..];

    // The ending belongs to the statement: the text parses as a query only without it.
    let ending = ENDINGS.iter().find(|words| ends_with(text, words)).map_or(0, |words| words.len());
    Some(&text[..text.len() - ending]).filter(|text| !text.is_empty())
}

fn ends_with(tokens: &[TokenWithSpan], words: &[&str]) -> bool {
    let Some(at) = tokens.len().checked_sub(words.len()) else { return false };
    tokens[at..].iter().zip(words).all(|(token, word)| is_word(&token.token, word))
}
