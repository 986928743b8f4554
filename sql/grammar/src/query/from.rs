//! What stands behind FROM: tables, functions, queries, and joins of them.

use super::STACK_BYTES;
use super::function::{column_definition, function, is_function, rows_from};
use crate::depth::TREE_MAX;
use crate::lookahead::Lookahead;
use crate::parts::untyped_column;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{DEPTH_MAX, query};
use sqlparser::ast::{
    Ident, Join, JoinConstraint, JoinOperator, ObjectName, TableAlias, TableAliasColumnDef,
    TableFactor, TableInheritance, TableWithJoins,
};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

/// Items of FROM or USING.
pub(crate) fn table_references(parser: &mut Parser<'_>) -> Parsed<Vec<TableWithJoins>> {
    let items = parser.list(joined)?;

    // Later they are joined one after the other: the tree is as deep as the list is long.
    match items.len() > TREE_MAX {
        true => Err(ParserError::RecursionLimitExceeded),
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

#[derive(Clone, Copy)]
enum Kind {
    Cross,
    Inner,
    Left,
    Right,
    Full,
}

/// The words that begin a join; the flag is NATURAL.
fn join_kind(parser: &mut Parser<'_>) -> Parsed<Option<(Kind, bool)>> {
    // NATURAL cannot stand in front of CROSS JOIN.
    if parser.take("cross join") {
        return Ok(Some((Kind::Cross, false)));
    }

    let is_natural = parser.take("natural");
    let kind = parser.take_one(&[
        ("join", Kind::Inner),
        ("inner join", Kind::Inner),
        ("left join", Kind::Left),
        ("left outer join", Kind::Left),
        ("right join", Kind::Right),
        ("right outer join", Kind::Right),
        ("full join", Kind::Full),
        ("full outer join", Kind::Full),
    ]);

    match kind {
        // `a NATURAL b` lacks its join.
        None if is_natural => parser.unexpected(),
        kind => Ok(kind.map(|kind| (kind, is_natural))),
    }
}

/// The rest of a join. `depth` tells how many joins in front of it still lack their condition.
fn join(parser: &mut Parser<'_>, (kind, is_natural): (Kind, bool), depth: usize) -> Parsed<Join> {
    if depth > DEPTH_MAX {
        return Err(ParserError::RecursionLimitExceeded);
    }

    let mut relation = item(parser)?;
    let constraint = match kind {
        Kind::Cross => JoinConstraint::None,
        _ if is_natural => JoinConstraint::Natural,
        _ => {
            // In `a JOIN b JOIN c ON … ON …` the first condition belongs to the second join.
            let mut inner = Vec::new();
            while let Some(kind) = join_kind(parser)? {
                let next = || join(parser, kind, depth + 1);
                inner.push(stacker::maybe_grow(STACK_BYTES.0, STACK_BYTES.1, next)?);
            }
            if !inner.is_empty() {
                let joined = Box::new(TableWithJoins { relation, joins: inner });
                relation = TableFactor::NestedJoin { table_with_joins: joined, alias: None };
            }
            condition(parser)?
        }
    };

    let join_operator = match kind {
        Kind::Cross => JoinOperator::CrossJoin(constraint),
        Kind::Inner => JoinOperator::Inner(constraint),
        Kind::Left => JoinOperator::Left(constraint),
        Kind::Right => JoinOperator::Right(constraint),
        Kind::Full => JoinOperator::FullOuter(constraint),
    };
    Ok(Join { relation, global: false, join_operator })
}

/// `ON condition`, `USING (a, b) [AS alias]`.
fn condition(parser: &mut Parser<'_>) -> Parsed<JoinConstraint> {
    if parser.take("on") {
        return parser.parse_expr().map(JoinConstraint::On);
    }
    parser.need("using")?;
    let columns = parser.name_list()?;
    let columns = columns.into_iter().map(|column| ObjectName::from(vec![column])).collect();

    // `USING (a) AS x` names the columns that the tables share: `x.a`.
    match parser.take("as") {
        true => Ok(JoinConstraint::UsingAlias(columns, parser.name()?)),
        false => Ok(JoinConstraint::Using(columns)),
    }
}

fn item(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    // With LATERAL the item may name columns of the items in front of it.
    let lateral = parser.take("lateral");

    if query::is_next(parser) {
        let subquery = parser.parenthesized(query::read)?;
        let alias = alias(parser)?;
        return Ok(TableFactor::Derived { lateral, subquery, alias, sample: None });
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
    if let TableFactor::Table { alias: name, sample: kept, .. } = &mut table {
        *name = alias(parser)?;
        *kept = super::sample::read(parser)?;
    }
    Ok(table)
}

/// A join in parentheses.
fn nested(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    let joined = parser.parenthesized(joined)?;
    if joined.joins.is_empty() && !matches!(joined.relation, TableFactor::NestedJoin { .. }) {
        return parser.unexpected();
    }
    let alias = alias(parser)?;
    Ok(TableFactor::NestedJoin { table_with_joins: Box::new(joined), alias })
}

/// A table by name: `t`, `t *`, `ONLY t`, `ONLY (t)`.
pub(crate) fn relation(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    let is_only = parser.take("only");
    let parenthesized = is_only && *parser.ahead(0) == Token::LParen;
    let name = match parenthesized {
        true => parser.parenthesized(Words::qualified_name)?,
        false => parser.qualified_name()?,
    };
    // A star asks for tables that inherit, which is the default.
    let has_star = !is_only && parser.consume_token(&Token::Mul);
    let inheritance = match (is_only, has_star) {
        (true, _) => Some(TableInheritance::Only { parenthesized }),
        (_, true) => Some(TableInheritance::IncludeDescendants),
        _ => None,
    };

    let mut table = table(name);
    if let TableFactor::Table { inheritance: kept, .. } = &mut table {
        *kept = inheritance;
    }
    Ok(table)
}

/// A table by its bare name.
pub(super) fn named(name: Ident) -> TableFactor {
    table(ObjectName::from(vec![name]))
}

fn table(name: ObjectName) -> TableFactor {
    // The caller adds what PostgreSQL has; the rest belongs to other databases.
    TableFactor::Table {
        name,
        alias: None,
        args: None,
        with_hints: Vec::new(),
        version: None,
        with_ordinality: false,
        partitions: Vec::new(),
        json_path: None,
        sample: None,
        index_directives: Vec::new(),
        inheritance: None,
    }
}

/// `[AS] name [(columns)]`.
pub(crate) fn alias(parser: &mut Parser<'_>) -> Parsed<Option<TableAlias>> {
    let explicit = parser.take("as");
    // Without AS, a word that is no name belongs to the next clause.
    let name = match parser.name() {
        Ok(name) => name,
        Err(error) if explicit => return Err(error),
        Err(_) => return Ok(None),
    };

    let columns = parser.optional_list(alias_column)?;
    Ok(Some(TableAlias { explicit, name, columns, at: None }))
}

fn alias_column(parser: &mut Parser<'_>) -> Parsed<TableAliasColumnDef> {
    match parser.ahead(1) {
        Token::Comma | Token::RParen => parser.name().map(untyped_column),
        // Functions that return records have their columns defined here.
        _ => column_definition(parser),
    }
}
