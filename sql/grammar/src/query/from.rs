//! What stands behind FROM: tables, functions, queries, and joins of them.

use super::function::{column_definition, function, is_function, rows_from};
use crate::ast::{
    Join, JoinConstraint, JoinKind, TableAlias, TableAliasColumnDef, TableFactor, TableRef,
    TableWithJoins,
};
use crate::depth::{TREE_MAX, with_stack};
use crate::lookahead::Lookahead;
use crate::parser::{ParseError, Parser};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{DEPTH_MAX, query};
use sqlparser::tokenizer::Token;

/// Items of FROM or USING.
pub(crate) fn table_references(parser: &mut Parser<'_>) -> Parsed<Vec<TableWithJoins>> {
    let items = parser.list(joined)?;

    // Later they are joined one after the other: the tree is as deep as the list is long.
    match items.len() > TREE_MAX {
        true => Err(ParseError::TooDeep),
        false => Ok(items),
    }
}

/// A table with what is joined to it, from left to right.
pub(crate) fn joined(parser: &mut Parser<'_>) -> Parsed<TableWithJoins> {
    let relation = item(parser)?;
    let mut joins = Vec::new();
    while let Some(kind) = join_kind(parser)? {
        joins.push(join(parser, kind, 0)?);
    }
    Ok(TableWithJoins { relation, joins })
}

/// The kind of a join, and the constraint that CROSS or NATURAL gives it.
type JoinHead = (JoinKind, Option<JoinConstraint>);

/// The words that begin a join.
fn join_kind(parser: &mut Parser<'_>) -> Parsed<Option<JoinHead>> {
    // NATURAL cannot stand in front of CROSS JOIN.
    if parser.take("cross join") {
        return Ok(Some((JoinKind::Inner, Some(JoinConstraint::None))));
    }

    let is_natural = parser.take("natural");
    let kind = parser.take_one(&[
        ("join", JoinKind::Inner),
        ("inner join", JoinKind::Inner),
        ("left join", JoinKind::Left),
        ("left outer join", JoinKind::Left),
        ("right join", JoinKind::Right),
        ("right outer join", JoinKind::Right),
        ("full join", JoinKind::Full),
        ("full outer join", JoinKind::Full),
    ]);

    match kind {
        // `a NATURAL b` lacks its join.
        None if is_natural => parser.unexpected(),
        kind => Ok(kind.map(|kind| (kind, is_natural.then_some(JoinConstraint::Natural)))),
    }
}

/// The rest of a join. `depth` tells how many joins in front of it still lack their condition.
fn join(parser: &mut Parser<'_>, (kind, implied): JoinHead, depth: usize) -> Parsed<Join> {
    if depth > DEPTH_MAX {
        return Err(ParseError::TooDeep);
    }

    let mut relation = item(parser)?;
    let constraint = match implied {
        Some(constraint) => constraint,
        None => {
            // In `a JOIN b JOIN c ON … ON …` the first condition belongs to the second join.
            let mut inner = Vec::new();
            while let Some(kind) = join_kind(parser)? {
                let next = || join(parser, kind, depth + 1);
                inner.push(with_stack(next)?);
            }
            if !inner.is_empty() {
                let joined = Box::new(TableWithJoins { relation, joins: inner });
                relation = TableFactor::NestedJoin { table_with_joins: joined, alias: None };
            }
            condition(parser)?
        }
    };
    Ok(Join { kind, relation, constraint })
}

/// `ON condition`, `USING (a, b) [AS alias]`.
fn condition(parser: &mut Parser<'_>) -> Parsed<JoinConstraint> {
    if parser.take("on") {
        return parser.parse_expr().map(JoinConstraint::On);
    }
    parser.need("using")?;
    let columns = parser.name_list()?;

    // `USING (a) AS x` names the columns that the tables share: `x.a`.
    Ok(JoinConstraint::Using { columns, alias: parser.clause("as", Words::name)? })
}

fn item(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    // With LATERAL the item may name columns of the items in front of it.
    let lateral = parser.take("lateral");

    if query::is_next(parser) {
        let subquery = parser.parenthesized(query::read)?;
        let alias = alias(parser)?;
        return Ok(TableFactor::Derived { lateral, subquery, alias });
    }

    // Other parentheses hold a join: `FROM (t)` is an error.
    if *parser.ahead(0) == Token::LParen {
        return nested(parser);
    }

    // A table may be called `rows`, so the parenthesis decides.
    if parser.are_ahead(0, "rows from") && *parser.ahead(2) == Token::LParen {
        return rows_from(parser, lateral);
    }
    if is_function(parser) {
        return function(parser, lateral);
    }

    let mut table = relation(parser)?;
    if lateral {
        // A table by name reads nothing of the items in front of it: a call should follow.
        return parser.unexpected();
    }
    table.alias = alias(parser)?;
    let sample = parser.clause("tablesample", super::sample::read)?.map(Box::new);
    Ok(TableFactor::Table { table, sample })
}

/// A join in parentheses.
fn nested(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    let joined = with_stack(|| parser.parenthesized(joined))?;
    if joined.joins.is_empty() && !matches!(joined.relation, TableFactor::NestedJoin { .. }) {
        return parser.unexpected();
    }
    let alias = alias(parser)?;
    Ok(TableFactor::NestedJoin { table_with_joins: Box::new(joined), alias })
}

/// A table by name: `t`, `t *`, `ONLY t`, `ONLY (t)`.
pub(crate) fn relation(parser: &mut Parser<'_>) -> Parsed<TableRef> {
    let is_only = parser.take("only");
    let parenthesized = is_only && *parser.ahead(0) == Token::LParen;
    let name = match parenthesized {
        true => parser.parenthesized(Words::qualified_name)?,
        false => parser.qualified_name()?,
    };
    // A star asks for tables that inherit, which is the default.
    if !is_only {
        parser.consume_token(&Token::Mul);
    }
    Ok(TableRef { name, only: is_only, alias: None })
}

/// `[AS] name [(columns)]`.
pub(crate) fn alias(parser: &mut Parser<'_>) -> Parsed<Option<TableAlias>> {
    if parser.are_ahead(0, "format json") {
        return Ok(None);
    }
    let explicit = parser.take("as");
    // Without AS, a word that is no name belongs to the next clause.
    let name = match parser.name() {
        Ok(name) => name,
        Err(error) if explicit => return Err(error),
        Err(_) => return Ok(None),
    };

    let columns = parser.optional_list(alias_column)?;
    Ok(Some(TableAlias { name, columns }))
}

fn alias_column(parser: &mut Parser<'_>) -> Parsed<TableAliasColumnDef> {
    match parser.ahead(1) {
        Token::Comma | Token::RParen => parser.name().map(Into::into),
        // Functions that return records have their columns defined here.
        _ => column_definition(parser),
    }
}
