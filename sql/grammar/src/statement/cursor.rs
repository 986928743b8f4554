//! DECLARE, FETCH and MOVE.

use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    Declare, DeclareSeparator, DeclareType, FetchDirection, FetchPosition, Statement, Value,
    ValueWithSpan,
};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if parser.take("declare") {
        return declare(parser).map(Some);
    }
    let Some(position) = parser.take_one(&[("fetch", Position::Fetch), ("move", Position::Move)])
    else {
        return Ok(None);
    };

    let direction = direction(parser)?;

    // Both words mean the same here, and both may be missing.
    parser.take_any(&["from", "in"]);
    let name = parser.name()?;
    let position = match position {
        Position::Fetch => FetchPosition::From,
        Position::Move => FetchPosition::In,
    };
    Ok(Some(Statement::Fetch { name, direction, position, into: None }))
}

#[derive(Clone, Copy)]
enum Position {
    Fetch,
    Move,
}

/// Whether a statement is MOVE: the tree has no other place for it, and FROM and IN mean the same.
pub fn is_move(position: &FetchPosition) -> bool {
    matches!(position, FetchPosition::In)
}

/// `DECLARE name [options] CURSOR [WITH HOLD] FOR query`.
fn declare(parser: &mut Parser<'_>) -> Parsed<Statement> {
    let name = parser.name()?;
    let (binary, sensitive, scroll) = options(parser);

    parser.need("cursor")?;

    // WITH HOLD keeps the cursor when its transaction ends.
    let hold = parser.take_one(&[("with hold", true), ("without hold", false)]);
    parser.need("for")?;
    let declare = Declare {
        names: vec![name],
        data_type: None,
        assignment: None,
        declare_type: Some(DeclareType::Cursor),
        binary,
        sensitive,
        scroll,
        hold,
        for_query: Some(query::read(parser)?),
    };
    Ok(Statement::Declare { stmts: vec![declare], separator: DeclareSeparator::Semicolon })
}

/// BINARY, INSENSITIVE and SCROLL.
fn options(parser: &mut Parser<'_>) -> (Option<bool>, Option<bool>, Option<bool>) {
    let (mut binary, mut sensitive, mut scroll) = (None, None, None);
    // The options may come in any order.
    loop {
        if parser.take("binary") {
            binary = Some(true);
        } else if parser.take("insensitive") {
            sensitive = Some(false);
        } else if parser.take("asensitive") {
            sensitive = None;
        } else if parser.take("no scroll") {
            scroll = Some(false);
        } else if parser.take("scroll") {
            scroll = Some(true);
        } else {
            break;
        }
    }
    (binary, sensitive, scroll)
}

fn direction(parser: &mut Parser<'_>) -> Parsed<FetchDirection> {
    // One word alone is the cursor, whatever it is called.
    if parser.is_end_ahead(1) {
        return Ok(FetchDirection::Next);
    }

    let simple = [
        ("next", FetchDirection::Next),
        ("prior", FetchDirection::Prior),
        ("first", FetchDirection::First),
        ("last", FetchDirection::Last),
        ("all", FetchDirection::All),
        ("forward all", FetchDirection::ForwardAll),
        ("backward all", FetchDirection::BackwardAll),
    ];
    if let Some((_, direction)) = simple.into_iter().find(|(words, _)| parser.take(words)) {
        return Ok(direction);
    }

    if parser.take("absolute") {
        return Ok(FetchDirection::Absolute { limit: number(parser)? });
    }
    if parser.take("relative") {
        return Ok(FetchDirection::Relative { limit: number(parser)? });
    }

    // A number may be missing: FORWARD alone is the next row.
    if parser.take("forward") {
        return Ok(FetchDirection::Forward { limit: optional_number(parser)? });
    }
    if parser.take("backward") {
        return Ok(FetchDirection::Backward { limit: optional_number(parser)? });
    }
    let count = optional_number(parser)?;
    Ok(count.map_or(FetchDirection::Next, |limit| FetchDirection::Count { limit }))
}

fn optional_number(parser: &mut Parser<'_>) -> Parsed<Option<ValueWithSpan>> {
    if parser.is_number_next() { number(parser).map(Some) } else { Ok(None) }
}

/// An integer with its sign.
fn number(parser: &mut Parser<'_>) -> Parsed<ValueWithSpan> {
    let sign = parser.take_sign();
    let span = parser.next_span();
    Ok(Value::Number(parser.digits_behind(sign)?, false).with_span(span))
}
