//! Windows: `(PARTITION BY … ORDER BY … ROWS BETWEEN … AND … EXCLUDE TIES)`.

use super::sort_key;
use crate::ast::{
    Exclusion, NamedWindowDefinition, WindowFrame, WindowFrameBound, WindowFrameUnits, WindowSpec,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// An item of the WINDOW clause: `name AS (…)`.
pub(crate) fn named(parser: &mut Parser<'_>) -> Parsed<NamedWindowDefinition> {
    let name = parser.name()?;
    parser.need("as")?;
    let spec = parser.parenthesized(spec)?;
    Ok(NamedWindowDefinition { name, spec })
}

/// What stands in the parentheses of a window.
pub(super) fn spec(parser: &mut Parser<'_>) -> Parsed<WindowSpec> {
    // A window may continue another one, whose name comes first. These words begin a clause even
    // though they could be names.
    let begins_clause = ["partition", "order", "range", "rows", "groups"];
    let has_base = *parser.ahead(0) != Token::RParen && !parser.is_any_ahead(0, &begins_clause);
    let window_name = if has_base { Some(parser.name()?) } else { None };

    let partition_by = match parser.take("partition by") {
        true => parser.list(Parser::parse_expr)?,
        false => Vec::new(),
    };
    let order_by = if parser.take("order by") { parser.list(sort_key)? } else { Vec::new() };

    let units = parser.take_one(&[
        ("range", WindowFrameUnits::Range),
        ("rows", WindowFrameUnits::Rows),
        ("groups", WindowFrameUnits::Groups),
    ]);
    let window_frame = units.map(|units| frame(parser, units)).transpose()?;
    Ok(WindowSpec { window_name, partition_by, order_by, window_frame })
}

fn frame(parser: &mut Parser<'_>, units: WindowFrameUnits) -> Parsed<WindowFrame> {
    // Without BETWEEN the frame ends at the current row: `ROWS 2 PRECEDING`.
    let is_pair = parser.take("between");
    let start_bound = bound(parser)?;
    let end_bound = if is_pair {
        parser.need("and")?;
        Some(bound(parser)?)
    } else {
        None
    };
    Ok(WindowFrame { units, start_bound, end_bound, exclusion: exclusion(parser)? })
}

fn bound(parser: &mut Parser<'_>) -> Parsed<WindowFrameBound> {
    if parser.take("current row") {
        return Ok(WindowFrameBound::CurrentRow);
    }

    // `UNBOUNDED PRECEDING` has no offset.
    let offset = match parser.take("unbounded") {
        true => None,
        false => Some(Box::new(parser.parse_expr()?)),
    };
    match parser.need_one(&[("preceding", true), ("following", false)])? {
        true => Ok(WindowFrameBound::Preceding(offset)),
        false => Ok(WindowFrameBound::Following(offset)),
    }
}

fn exclusion(parser: &mut Parser<'_>) -> Parsed<Option<Exclusion>> {
    if !parser.take("exclude") {
        return Ok(None);
    }
    parser.need_one(&[
        ("current row", Some(Exclusion::CurrentRow)),
        ("group", Some(Exclusion::Group)),
        ("ties", Some(Exclusion::Ties)),
        // This is the default.
        ("no others", None),
    ])
}
