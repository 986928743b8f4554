//! DO: a block of code that runs once.

use super::Utility;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("do") {
        return Ok(None);
    }
    let (mut language, mut code) = ("plpgsql".to_owned(), None);
    // LANGUAGE may stand on either side of the code.
    while !parser.is_end_ahead(0) {
        if parser.take("language") {
            language = match parser.take_quoted() {
                Some(name) => name,
                None => parser.label()?.value.to_ascii_lowercase(),
            };
            continue;
        }

        code = Some(parser.string()?);
    }

    match code {
        Some(code) => Ok(Some(Utility::Do { language, code })),
        None => parser.unexpected(),
    }
}
