//! Storage parameters: `WITH (fillfactor = 70)`.

use crate::ast::StorageParameter;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `(security_barrier, toast.autovacuum_enabled = off)`
pub(super) fn parameters(parser: &mut Parser<'_>) -> Parsed<Vec<StorageParameter>> {
    parser.parenthesized_list(|parser| {
        let first = parser.label()?;
        let name = parser.rest_of_name(first)?;
        let value = parser.consume_token(&Token::Eq).then(|| match parser.ahead(0) {
            // It may name a column.
            Token::Word(_) => Ok(parser.label()?.folded()),
            _ => option_text(parser),
        });
        let value = value.transpose()?;
        Ok(StorageParameter { name, value })
    })
}

/// Those behind WITH, if that is next.
pub(super) fn with_parameters(parser: &mut Parser<'_>) -> Parsed<Vec<StorageParameter>> {
    Ok(parser.clause("with", parameters)?.unwrap_or_default())
}

/// Those behind RESET.
pub(super) fn reset_parameters(parser: &mut Parser<'_>) -> Parsed<Vec<StorageParameter>> {
    let found = parameters(parser)?;
    match found.iter().any(|parameter| parameter.value.is_some()) {
        true => {
            parser.refuse(super::pieces::NOWHERE, "RESET must not include values for parameters")
        }
        false => Ok(found),
    }
}

/// The value of an option: a word in lower case, a string, or a number with its sign.
pub(crate) fn option_text(parser: &mut Parser<'_>) -> Parsed<String> {
    match parser.ahead(0) {
        Token::Word(_) => Ok(parser.label()?.value.to_ascii_lowercase()),
        Token::SingleQuotedString(_) => parser.string(),
        _ => {
            let sign = parser.take_sign();
            parser.digits_behind(sign)
        }
    }
}
