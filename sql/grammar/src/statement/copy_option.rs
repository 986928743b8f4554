//! Options of COPY, in the new spelling and the old.

use crate::ast::{CopyHeader, CopyOption, Ident};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

type TextOption = fn(String) -> CopyOption;

const TEXT_OPTIONS: &[(&str, TextOption)] = &[
    ("format", CopyOption::Format),
    ("encoding", CopyOption::Encoding),
    ("default", CopyOption::Default),
    ("on_error", CopyOption::OnError),
    ("reject_limit", CopyOption::RejectLimit),
    ("log_verbosity", CopyOption::LogVerbosity),
];

/// `HEADER`, `FORMAT csv`, `FORCE_QUOTE (a, b)`.
pub(super) fn option(parser: &mut Parser<'_>) -> Parsed<CopyOption> {
    let at = parser.index();
    if let Some(option) = parser.take_one(TEXT_OPTIONS) {
        return argument(parser).map(option);
    }
    if parser.take("freeze") {
        return switch(parser).map(CopyOption::Freeze);
    }
    if parser.take("header") {
        return Ok(CopyOption::Header(match parser.take("match") {
            true => CopyHeader::Match,
            false if switch(parser)? => CopyHeader::On,
            false => CopyHeader::Off,
        }));
    }

    if parser.take("force_quote") {
        return columns(parser).map(CopyOption::ForceQuote);
    }
    if parser.take("force_not_null") {
        return columns(parser).map(CopyOption::ForceNotNull);
    }
    if parser.take("force_null") {
        return columns(parser).map(CopyOption::ForceNull);
    }
    // The other options have the same names in both spellings.
    if let Some(option) = text_option(parser, argument)? {
        return Ok(option);
    }
    let name = parser.label()?.folded();
    parser.refuse(at, &format!("option \"{name}\" not recognized"))
}

/// The value of an option: `FORMAT csv` and `FORMAT 'csv'` mean the same.
fn argument(parser: &mut Parser<'_>) -> Parsed<String> {
    match parser.ahead(0) {
        Token::Word(_) => parser.label().map(|word| word.folded()),
        _ => crate::utility::option_text(parser),
    }
}

/// An option whose value is a text, which `value` reads.
fn text_option(
    parser: &mut Parser<'_>,
    value: fn(&mut Parser<'_>) -> Parsed<String>,
) -> Parsed<Option<CopyOption>> {
    let option = if parser.take("delimiter") {
        CopyOption::Delimiter(value(parser)?)
    } else if parser.take("null") {
        CopyOption::Null(value(parser)?)
    } else if parser.take("quote") {
        CopyOption::Quote(value(parser)?)
    } else if parser.take("escape") {
        CopyOption::Escape(value(parser)?)
    } else {
        return Ok(None);
    };
    Ok(Some(option))
}

/// True without a word.
fn switch(parser: &mut Parser<'_>) -> Parsed<bool> {
    if parser.is_end_of_item() {
        return Ok(true);
    }

    let is_on = match parser.ahead(0) {
        // `HEADER 1`, `HEADER 'on'` and `HEADER true` mean the same.
        Token::Number(digits, _) if digits == "1" => Some(true),
        Token::Number(digits, _) if digits == "0" => Some(false),
        Token::SingleQuotedString(word) => of_word(word),
        Token::Word(word) => of_word(&word.value),
        _ => None,
    };
    let Some(is_on) = is_on else { return parser.unexpected() };
    parser.advance_token();
    Ok(is_on)
}

fn of_word(word: &str) -> Option<bool> {
    match word.to_ascii_lowercase().as_str() {
        "true" | "on" => Some(true),
        "false" | "off" => Some(false),
        _ => None,
    }
}

/// `(a, b)`, or `*` for all columns.
fn columns(parser: &mut Parser<'_>) -> Parsed<Option<Vec<Ident>>> {
    match parser.consume_token(&Token::Mul) {
        true => Ok(None),
        false => parser.name_list().map(Some),
    }
}

/// `CSV HEADER FORCE QUOTE a, b`.
pub(super) fn old_option(parser: &mut Parser<'_>) -> Parsed<Option<CopyOption>> {
    let option = if parser.take("binary") {
        CopyOption::Format("binary".to_owned())
    } else if parser.take("csv") {
        CopyOption::Format("csv".to_owned())
    } else if parser.take("freeze") {
        CopyOption::Freeze(true)
    } else if parser.take("header") {
        CopyOption::Header(CopyHeader::On)
    } else if parser.take("force quote") {
        CopyOption::ForceQuote(bare_columns(parser)?)
    } else if parser.take("force not null") {
        CopyOption::ForceNotNull(bare_columns(parser)?)
    } else if parser.take("force null") {
        CopyOption::ForceNull(bare_columns(parser)?)
    } else if parser.take("encoding") {
        CopyOption::Encoding(parser.string()?)
    } else {
        // `DELIMITER AS ','`: AS changes nothing.
        return text_option(parser, |parser| {
            parser.take("as");
            parser.string()
        });
    };
    Ok(Some(option))
}

/// `a, b`, or `*` for all columns.
fn bare_columns(parser: &mut Parser<'_>) -> Parsed<Option<Vec<Ident>>> {
    // The older spelling has no parentheses around the columns.
    match parser.consume_token(&Token::Mul) {
        true => Ok(None),
        false => parser.list(Words::name).map(Some),
    }
}
