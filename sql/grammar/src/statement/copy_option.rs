//! Options of COPY, in the new spelling and the old.

use crate::lookahead::Lookahead;
use crate::parts::folded;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{CopyOption, Ident};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;
use std::mem::{Discriminant, discriminant};

pub(super) fn text(parser: &mut Parser<'_>) -> Parsed<String> {
    parser.string()
}

/// The only character of a text. The tree has no place for more or less than one: instead of such a
/// text it gets a character that no option accepts, so that the message is that for wrong characters.
pub(super) fn character(text: &str) -> char {
    let mut chars = text.chars();
    match (chars.next(), chars.next()) {
        (Some(c), None) => c,
        _ => char::REPLACEMENT_CHARACTER,
    }
}

/// Adds the option that begins at this token. Each may be given once.
pub(super) fn add(
    parser: &Parser<'_>,
    options: &mut Vec<CopyOption>,
    option: CopyOption,
    at: usize,
) -> Parsed<()> {
    if options.iter().any(|other| kind(other) == kind(&option)) {
        return parser.refuse(at, "conflicting or redundant options");
    }
    options.push(option);
    Ok(())
}

/// Which option it is, whatever its value.
fn kind(option: &CopyOption) -> Discriminant<CopyOption> {
    match is_header_match(option) {
        // The tree keeps HEADER MATCH as a format, but it conflicts with HEADER.
        true => discriminant(&CopyOption::Header(true)),
        false => discriminant(option),
    }
}

/// `HEADER`, `FORMAT csv`, `FORCE_QUOTE (a, b)`.
pub(super) fn option(parser: &mut Parser<'_>) -> Parsed<CopyOption> {
    let at = parser.index();
    if parser.take("format") {
        return Ok(CopyOption::Format(Ident::with_quote('"', argument(parser)?)));
    }
    if parser.take("encoding") {
        return argument(parser).map(CopyOption::Encoding);
    }
    if parser.take("freeze") {
        return switch(parser).map(CopyOption::Freeze);
    }
    if parser.take("header") {
        // With MATCH the first line must have the names of the columns.
        return match parser.take("match") {
            true => Ok(header_match()),
            false => switch(parser).map(CopyOption::Header),
        };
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
    let name = folded(&parser.label()?);
    parser.refuse(at, &format!("option \"{name}\" not recognized"))
}

/// The value of an option: `FORMAT csv` and `FORMAT 'csv'` mean the same.
fn argument(parser: &mut Parser<'_>) -> Parsed<String> {
    match parser.ahead(0) {
        Token::Word(_) => parser.label().map(|word| folded(&word)),
        Token::Number(..) => parser.digits_behind(""),
        _ => text(parser),
    }
}

/// HEADER MATCH: the header has to name the columns. The tree has no place for it but a format that
/// does not exist.
fn header_match() -> CopyOption {
    CopyOption::Format(Ident::with_quote('"', HEADER_MATCH))
}

const HEADER_MATCH: &str = "header match";

/// Whether an option of COPY is HEADER MATCH.
pub fn is_header_match(option: &CopyOption) -> bool {
    matches!(option, CopyOption::Format(format) if format.value == HEADER_MATCH)
}

/// An option whose value is a text, which `value` reads.
fn text_option(
    parser: &mut Parser<'_>,
    value: fn(&mut Parser<'_>) -> Parsed<String>,
) -> Parsed<Option<CopyOption>> {
    let option = if parser.take("delimiter") {
        CopyOption::Delimiter(character(&value(parser)?))
    } else if parser.take("null") {
        CopyOption::Null(value(parser)?)
    } else if parser.take("quote") {
        CopyOption::Quote(character(&value(parser)?))
    } else if parser.take("escape") {
        CopyOption::Escape(character(&value(parser)?))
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
fn columns(parser: &mut Parser<'_>) -> Parsed<Vec<Ident>> {
    match parser.consume_token(&Token::Mul) {
        true => Ok(vec![Ident::new("*")]),
        false => parser.name_list(),
    }
}

/// `CSV HEADER FORCE QUOTE a, b`.
pub(super) fn old_option(parser: &mut Parser<'_>) -> Parsed<Option<CopyOption>> {
    let option = if parser.take("binary") {
        CopyOption::Format(Ident::new("binary"))
    } else if parser.take("csv") {
        CopyOption::Format(Ident::new("csv"))
    } else if parser.take("freeze") {
        CopyOption::Freeze(true)
    } else if parser.take("header") {
        CopyOption::Header(true)
    } else if parser.take("force quote") {
        CopyOption::ForceQuote(bare_columns(parser)?)
    } else if parser.take("force not null") {
        CopyOption::ForceNotNull(bare_columns(parser)?)
    } else if parser.take("force null") {
        CopyOption::ForceNull(bare_columns(parser)?)
    } else if parser.take("encoding") {
        CopyOption::Encoding(text(parser)?)
    } else {
        // `DELIMITER AS ','`: AS changes nothing.
        return text_option(parser, |parser| {
            parser.take("as");
            text(parser)
        });
    };
    Ok(Some(option))
}

/// `a, b`, or `*` for all columns.
fn bare_columns(parser: &mut Parser<'_>) -> Parsed<Vec<Ident>> {
    // The older spelling has no parentheses around the columns.
    match parser.consume_token(&Token::Mul) {
        true => Ok(vec![Ident::new("*")]),
        false => parser.list(Words::name),
    }
}
