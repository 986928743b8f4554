//! Queries: WITH, SELECT, VALUES, TABLE, set operations, and what stands behind them.

mod from;
mod function;
mod group;
mod json_table;
mod sample;
mod select;
mod tail;
mod with;

pub(crate) use from::{alias, joined, relation, table_references};
pub(crate) use select::targets;

use crate::ast::{
    Expr, Ident, ObjectName, Query, Select, SelectItem, SetExpr, SetOperator, TableRef, TokenSpan,
    Values, ValuesRow, With,
};
use crate::depth::with_stack;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::words::{Parsed, Words};
use crate::write;
use sqlparser::tokenizer::Token;

/// Whether a parenthesis is next and a query stands in it: `(SELECT …)`, `((SELECT …) UNION …)`. In
/// `((SELECT 1) + 1)` it is an expression.
pub(crate) fn is_next(parser: &Parser<'_>) -> bool {
    let depth = (0..).take_while(|places| *parser.ahead(*places) == Token::LParen).count();
    let begins = ["select", "values", "with", "table"];
    if depth == 0 || !parser.is_any_ahead(depth, &begins) {
        return false;
    }

    // What follows the inner parentheses decides: each of them must be a whole query, or an operand
    // of UNION and the like.
    let mut open = depth;
    let mut outer = depth;
    for places in depth.. {
        match parser.ahead(places) {
            // One parenthesis is left, and all that was closed inside of it were queries.
            _ if outer == 1 => return true,
            Token::EOF => return true,
            Token::LParen => open += 1,
            Token::RParen => {
                open -= 1;
                if open < outer {
                    outer = open;
                    if !continues_query(parser, places + 1) {
                        return false;
                    }
                }
            }
            _ => {}
        }
    }
    true
}

/// Whether a query without parentheses around it is next, where an expression may stand too.
pub(crate) fn is_next_bare(parser: &Parser<'_>) -> bool {
    if is_next(parser) {
        let end = parser.end_of_parentheses(0);
        return *parser.ahead(end) != Token::RParen && continues_query(parser, end);
    }
    parser.is_any_ahead(0, &["select", "with", "table"])
        || (parser.is_ahead(0, "values") && *parser.ahead(1) == Token::LParen)
}

/// Whether a query in parentheses may be followed by what stands here, as part of a larger query.
fn continues_query(parser: &Parser<'_>, places: usize) -> bool {
    let words = ["union", "intersect", "except", "order", "limit", "offset", "fetch", "for"];
    *parser.ahead(places) == Token::RParen || parser.is_any_ahead(places, &words)
}

/// A query with all its clauses.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Box<Query>> {
    // Queries in queries are read by recursion, for which the stack of a thread may be too small.
    with_stack(|| {
        let with = with_clause(parser)?;
        behind_with(parser, with)
    })
}

/// The same, or a statement that writes. Such a statement stands alone or in WITH, and nowhere else
/// in place of a query.
pub(crate) fn read_or_write(parser: &mut Parser<'_>) -> Parsed<Box<Query>> {
    with_stack(|| {
        let with = with_clause(parser)?;
        let Some(dml) = write::read(parser)? else { return behind_with(parser, with) };

        // ORDER BY and the like belong to queries alone.
        Ok(Box::new(Query { with, ..SetExpr::Dml(dml).into() }))
    })
}

fn with_clause(parser: &mut Parser<'_>) -> Parsed<Option<With>> {
    match parser.is_ahead(0, "with") {
        true => with::read(parser).map(Some),
        false => Ok(None),
    }
}

/// A query without its WITH clause, which gets this one.
fn behind_with(parser: &mut Parser<'_>, with: Option<With>) -> Parsed<Box<Query>> {
    let mut query = Query::from(set_expr(parser, 0)?);
    query.with = with;
    tail::read(parser, &mut query)?;
    merged(parser, query).map(Box::new)
}

/// Clauses around a query in parentheses are its own: `(SELECT a FROM t LIMIT 1) ORDER BY b` sorts first.
///
/// PostgreSQL refuses a clause on both sides. Releases have taken that for two queries, and views may hold it.
fn merged(parser: &Parser<'_>, outer: Query) -> Parsed<Query> {
    if let SetExpr::Query(inner) = &*outer.body {
        let clauses = [
            ("ORDER BY", !outer.order_by.is_empty() && !inner.order_by.is_empty()),
            ("OFFSET", outer.offset.is_some() && inner.offset.is_some()),
            ("LIMIT", outer.limit.is_some() && inner.limit.is_some()),
            ("WITH", outer.with.is_some() && inner.with.is_some()),
        ];
        match clauses.into_iter().find(|(_, is_doubled)| *is_doubled) {
            Some(_) if parser.takes_old_spellings() => return Ok(outer),
            Some((clause, _)) => {
                return parser
                    .refuse(parser.index(), &format!("multiple {clause} clauses not allowed"));
            }
            None => {}
        }
    }

    let SetExpr::Query(inner) = *outer.body else { return Ok(outer) };
    Ok(Query {
        with: inner.with.or(outer.with),
        body: inner.body,
        order_by: if outer.order_by.is_empty() { inner.order_by } else { outer.order_by },
        limit: inner.limit.or(outer.limit),
        with_ties: inner.with_ties || outer.with_ties,
        offset: inner.offset.or(outer.offset),
        locks: inner.locks.into_iter().chain(outer.locks).collect(),
    })
}

/// Queries with set operators between them.
fn set_expr(parser: &mut Parser<'_>, precedence: u8) -> Parsed<SetExpr> {
    let mut left = operand(parser)?;

    loop {
        let (word, op) = if parser.is_ahead(0, "union") {
            ("union", SetOperator::Union)
        } else if parser.is_ahead(0, "except") {
            ("except", SetOperator::Except)
        } else if parser.is_ahead(0, "intersect") {
            ("intersect", SetOperator::Intersect)
        } else {
            return Ok(left);
        };
        let next = op.precedence();

        // Operators that bind alike are taken from left to right, so this one is the caller's.
        if next <= precedence {
            return Ok(left);
        }

        parser.need(word)?;
        let all = !parser.take("distinct") && parser.take("all");

        // The right side takes what binds more strongly: `a UNION b INTERSECT c` begins with the INTERSECT.
        let right = Box::new(set_expr(parser, next)?);
        left = SetExpr::SetOperation { left: Box::new(left), op, all, right };
    }
}

fn operand(parser: &mut Parser<'_>) -> Parsed<SetExpr> {
    if *parser.ahead(0) == Token::LParen {
        let query = parser.parenthesized(read)?;
        return Ok(if query.has_clauses() { SetExpr::Query(query) } else { *query.body });
    }
    if parser.is_ahead(0, "select") {
        return select::read(parser).map(|select| SetExpr::Select(Box::new(select)));
    }
    if parser.take("values") {
        return values(parser).map(SetExpr::Values);
    }
    if parser.take("table") {
        // `TABLE t` is short for `SELECT * FROM t`.
        return table(parser);
    }
    parser.unexpected()
}

/// Rows behind VALUES.
pub(crate) fn values(parser: &mut Parser<'_>) -> Parsed<Values> {
    let rows = parser.list(row)?;
    Ok(Values { rows })
}

/// `(1, 'a')`
fn row(parser: &mut Parser<'_>) -> Parsed<ValuesRow> {
    let start = parser.expect_token(&Token::LParen)?.span;
    let content = parser.list(Parser::parse_expr)?;
    let span = TokenSpan(start.union(&parser.expect_token(&Token::RParen)?.span));
    Ok(ValuesRow { span, content })
}

/// `TABLE t` is `SELECT * FROM t`.
fn table(parser: &mut Parser<'_>) -> Parsed<SetExpr> {
    let relation = relation(parser)?;
    Ok(SetExpr::Select(Box::new(Select::all_of(relation.into()))))
}

/// `SELECT columns FROM table`.
pub(crate) fn columns_of(table: Ident, columns: &[Ident]) -> Query {
    let target = |column: &Ident| SelectItem::UnnamedExpr(Expr::Identifier(column.clone()));
    let all = Select::all_of(TableRef::from(ObjectName::from(table)).into());
    Select { projection: columns.iter().map(target).collect(), ..all }.into()
}
