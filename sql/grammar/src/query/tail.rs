//! What stands behind the body of a query: ORDER BY, LIMIT, OFFSET, FETCH FIRST, FOR UPDATE.

use crate::expr::sort_key;
use crate::parts::value_expr;
use crate::phrases::Phrases;
use crate::row_lock::RowLock;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    Fetch, LimitClause, LockClause, NonBlock, Offset, OffsetRows, OrderBy, OrderByKind, Query,
    Value,
};
use sqlparser::parser::Parser;

/// Reads the clauses that there are.
pub(super) fn read(parser: &mut Parser<'_>, query: &mut Query) -> Parsed<()> {
    if parser.take("order by") {
        let kind = OrderByKind::Expressions(parser.list(sort_key)?);
        query.order_by = Some(OrderBy { kind, interpolate: None });
    }

    // Limits and locks stand in any order.
    let (mut limit, mut offset, mut is_limited) = (None, None, false);
    loop {
        if !is_limited && parser.take("limit") {
            is_limited = true;
            // ALL is no limit.
            limit = if parser.take("all") { None } else { Some(parser.parse_expr()?) };
        } else if offset.is_none() && parser.take("offset") {
            let value = parser.parse_expr()?;
            let rows = parser.take_one(&[("rows", OffsetRows::Rows), ("row", OffsetRows::Row)]);
            offset = Some(Offset { value, rows: rows.unwrap_or(OffsetRows::None) });
        } else if !is_limited && parser.take("fetch") {
            is_limited = true;
            query.fetch = Some(fetch(parser)?);
        } else if parser.take("for") {
            lock(parser, &mut query.locks)?;
        } else {
            break;
        }
    }

    if limit.is_some() || offset.is_some() {
        query.limit_clause = Some(LimitClause::LimitOffset { limit, offset, limit_by: Vec::new() });
    }
    Ok(())
}

/// `FIRST n ROWS ONLY`, `NEXT ROW WITH TIES`.
fn fetch(parser: &mut Parser<'_>) -> Parsed<Fetch> {
    parser.need_any(&["first", "next"])?;

    // `FETCH FIRST ROW ONLY` without a number is one row.
    let is_bare = parser.is_ahead(0, "row") || parser.is_ahead(0, "rows");
    let quantity = match is_bare {
        true => value_expr(Value::Number("1".to_owned(), false)),
        // An expression needs parentheses here.
        false => parser.parse_prefix()?,
    };
    parser.need_any(&["row", "rows"])?;
    let with_ties = parser.need_one(&[("only", false), ("with ties", true)])?;
    Ok(Fetch { with_ties, percent: false, quantity: Some(quantity) })
}

/// `UPDATE OF a, b NOWAIT`. Each table gets a clause of its own.
fn lock(parser: &mut Parser<'_>, locks: &mut Vec<LockClause>) -> Parsed<()> {
    // FOR READ ONLY asks for no locks.
    if parser.take("read only") {
        return Ok(());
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

    // The tree has one table for each clause, while `FOR UPDATE OF a, b` names two.
    let clause = |table| {
        let (lock_type, of) = strength.parts(table);
        LockClause { lock_type, of, nonblock }
    };
    match tables.is_empty() {
        true => locks.push(clause(None)),
        false => locks.extend(tables.into_iter().map(|table| clause(Some(table)))),
    }
    Ok(())
}
