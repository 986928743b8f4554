//! DECLARE, FETCH, MOVE and CLOSE.

use super::name_or_all;
use crate::ast::{Declare, FetchDirection, SessionCommand, Statement};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::utility::integer;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let command = if parser.take("declare") {
        SessionCommand::Declare(declare(parser)?)
    } else if parser.take("close") {
        SessionCommand::Close(name_or_all(parser)?)
    } else if let Some(is_move) = parser.take_one(&[("fetch", false), ("move", true)]) {
        let direction = direction(parser)?;

        // Both words mean the same here, and both may be missing.
        parser.take_any(&["from", "in"]);
        SessionCommand::Fetch { name: parser.name()?, direction, is_move }
    } else {
        return Ok(None);
    };
    Ok(Some(Statement::Session(command)))
}

/// `name [options] CURSOR [WITH HOLD] FOR query`
fn declare(parser: &mut Parser<'_>) -> Parsed<Declare> {
    let name = parser.name()?;

    // The options may come in any order.
    let (mut binary, mut insensitive, mut scroll) = (false, false, None);
    while !parser.take("cursor") {
        if parser.take("binary") {
            binary = true;
        } else if let Some(said) = parser.take_one(&[("insensitive", true), ("asensitive", false)])
        {
            insensitive = said;
        } else {
            scroll = Some(parser.need_one(&[("scroll", true), ("no scroll", false)])?);
        }
    }

    let hold = parser.take_one(&[("with hold", true), ("without hold", false)]) == Some(true);
    parser.need("for")?;
    Ok(Declare { name, binary, insensitive, scroll, hold, query: query::read(parser)? })
}

fn direction(parser: &mut Parser<'_>) -> Parsed<FetchDirection> {
    use FetchDirection::{Absolute, Backward, BackwardAll, Forward, ForwardAll, Relative};

    // One word alone is the cursor, whatever it is called.
    if parser.is_end_ahead(1) {
        return Ok(Forward(1));
    }
    let simple = [
        ("next", Forward(1)),
        ("prior", Backward(1)),
        ("first", Absolute(1)),
        ("last", Absolute(-1)),
        ("all", ForwardAll),
        ("forward all", ForwardAll),
        ("backward all", BackwardAll),
    ];
    if let Some(direction) = parser.take_one(&simple) {
        return Ok(direction);
    }
    if parser.take("absolute") {
        return integer(parser).map(Absolute);
    }
    if parser.take("relative") {
        return integer(parser).map(Relative);
    }

    // The word and the number may both be missing.
    let is_backward = parser.take_one(&[("forward", false), ("backward", true)]) == Some(true);
    let count = if parser.is_number_next() { integer(parser)? } else { 1 };
    Ok(if is_backward { Backward(count) } else { Forward(count) })
}
