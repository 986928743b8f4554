//! What stands behind the body of a query: ORDER BY, LIMIT, OFFSET, FETCH FIRST, FOR UPDATE.

use crate::ast::{Expr, LockClause, NonBlock, Query, RowLock, Value};
use crate::expr::sort_key;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// Reads the clauses that there are.
pub(super) fn read(parser: &mut Parser<'_>, query: &mut Query) -> Parsed<()> {
    if parser.take("order by") {
        query.order_by = parser.list(sort_key)?;
    }

    // Limits and locks stand in any order.
    let mut is_limited = false;
    loop {
        if !is_limited && parser.take("limit") {
            is_limited = true;
            // ALL is no limit.
            query.limit = if parser.take("all") { None } else { Some(parser.parse_expr()?) };
        } else if query.offset.is_none() && parser.take("offset") {
            query.offset = Some(parser.parse_expr()?);
            parser.take_any(&["row", "rows"]);
        } else if !is_limited && parser.take("fetch") {
            is_limited = true;
            fetch(parser, query)?;
        } else if parser.take("for") {
            query.locks.extend(lock(parser)?);
        } else {
            return Ok(());
        }
    }
}

/// `FIRST n ROWS ONLY`, `NEXT ROW WITH TIES`.
fn fetch(parser: &mut Parser<'_>, query: &mut Query) -> Parsed<()> {
    parser.need_any(&["first", "next"])?;

    // `FETCH FIRST ROW ONLY` without a number is one row.
    let is_bare = parser.is_ahead(0, "row") || parser.is_ahead(0, "rows");
    let quantity = match is_bare {
        true => Expr::value(Value::Number("1".to_owned())),
        // An expression needs parentheses here.
        false => parser.parse_prefix()?,
    };
    parser.need_any(&["row", "rows"])?;
    query.with_ties = parser.need_one(&[("only", false), ("with ties", true)])?;
    query.limit = Some(quantity);
    Ok(())
}

/// `UPDATE OF a, b NOWAIT`.
fn lock(parser: &mut Parser<'_>) -> Parsed<Option<LockClause>> {
    // FOR READ ONLY asks for no locks.
    if parser.take("read only") {
        return Ok(None);
    }
    let strength = parser.need_one(&[
        ("update", RowLock::Update),
        ("no key update", RowLock::NoKeyUpdate),
        ("share", RowLock::Share),
        ("key share", RowLock::KeyShare),
    ])?;
    let tables = if parser.take("of") { parser.list(Words::qualified_name)? } else { Vec::new() };

    // At a locked row NOWAIT fails, and SKIP LOCKED goes on to the next one.
    let nonblock =
        parser.take_one(&[("nowait", NonBlock::Nowait), ("skip locked", NonBlock::SkipLocked)]);
    Ok(Some(LockClause { strength, of: tables, nonblock }))
}
