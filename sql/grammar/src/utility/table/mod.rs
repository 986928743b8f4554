//! CREATE TABLE and CREATE TABLE AS.

pub(super) mod alter;
mod alter_column;
mod column;
pub(super) mod constraint;
mod partition;

use super::Utility;
use super::create::Modifiers;
use super::parameter::with_parameters;
use super::pieces::{access_method, possibly_empty_list};
use crate::ast::{
    BinaryOperator, ColumnOption, CreateTable, CreateTableAs, Expr, IsTest, NewTable, ObjectName,
    OnCommit, TableLike, TableSource, UnaryOperator,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{query, statement};
use sqlparser::tokenizer::Token;

/// Reads from behind TABLE on.
pub(super) fn create(parser: &mut Parser<'_>, modifiers: Modifiers) -> Parsed<Utility> {
    let if_not_exists = parser.take("if not exists");
    let name = parser.qualified_name()?;
    let Modifiers { temporary, unlogged, .. } = modifiers;
    let table = NewTable { temporary, unlogged, ..plain_table(name, if_not_exists) };

    // Names alone in parentheses are no definitions.
    let has_query = match parser.ahead(0) {
        Token::LParen => matches!(
            (parser.ahead(1), parser.ahead(2)),
            (Token::Word(_), Token::Comma | Token::RParen)
        ),
        _ => parser.is_any_ahead(0, &["as", "using", "with", "without", "on", "tablespace"]),
    };
    match has_query {
        true => filled(parser, table).map(Utility::CreateTableAs),
        false => defined(parser, table).map(Utility::CreateTable),
    }
}

fn plain_table(name: ObjectName, if_not_exists: bool) -> NewTable {
    NewTable {
        if_not_exists,
        name,
        temporary: false,
        unlogged: false,
        options: Vec::new(),
        on_commit: None,
        tablespace: None,
    }
}

/// Reads from behind FOREIGN TABLE on.
pub(super) fn create_foreign(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let (if_not_exists, name) = (parser.take("if not exists"), parser.qualified_name()?);
    if *parser.ahead(0) != Token::LParen && !parser.are_ahead(0, "partition of") {
        return parser.unexpected();
    }
    let create = with_columns(parser, plain_table(name, if_not_exists))?;
    let foreign = Some(super::foreign::server_clause(parser)?);
    Ok(Utility::CreateTable(CreateTable { foreign, ..create }))
}

fn filled(parser: &mut Parser<'_>, mut table: NewTable) -> Parsed<CreateTableAs> {
    let columns = parser.optional_list(Words::name)?;
    storage(parser, &mut table)?;

    parser.need("as")?;
    let source = match parser.clause("execute", statement::execute)? {
        Some(execute) => TableSource::Execute(execute),
        None => TableSource::Query(query::read(parser)?),
    };
    Ok(CreateTableAs { table, columns, source, with_data: parser.take_with_data() != Some(false) })
}

fn defined(parser: &mut Parser<'_>, table: NewTable) -> Parsed<CreateTable> {
    let mut create = with_columns(parser, table)?;
    create.partition_by = parser.clause("partition by", partition::key)?;
    storage(parser, &mut create.table)?;
    Ok(create)
}

/// The columns, and where further ones come from.
fn with_columns(parser: &mut Parser<'_>, table: NewTable) -> Parsed<CreateTable> {
    let mut create = CreateTable {
        table,
        columns: Vec::new(),
        constraints: Vec::new(),
        likes: Vec::new(),
        row_type: parser.clause("of", Words::qualified_name)?,
        inherits: Vec::new(),
        partition_of: None,
        partition_by: None,
        foreign: None,
    };

    if create.row_type.is_some() {
        parser.optional_list(|parser| element(parser, &mut create, false))?;
    } else if let Some(parent) = parser.clause("partition of", Words::qualified_name)? {
        parser.optional_list(|parser| element(parser, &mut create, false))?;
        create.partition_of = Some((parent, partition::bound(parser)?));
    } else {
        possibly_empty_list(parser, |parser| element(parser, &mut create, true))?;
        if parser.take("inherits") {
            create.inherits = parser.parenthesized_list(Words::qualified_name)?;
        }
    }
    Ok(create)
}

/// A column, a constraint or LIKE. `has_types`: the columns do not come from a type or a parent.
fn element(parser: &mut Parser<'_>, create: &mut CreateTable, has_types: bool) -> Parsed<()> {
    if has_types && parser.take("like") {
        let (before, source) = (create.columns.len(), parser.qualified_name()?);
        create.likes.push(TableLike { before, source, included: inclusions(parser)? });
    } else if let Some((constraint, _)) = constraint::read(parser)? {
        // The table is empty: every row satisfies a constraint that is NOT VALID.
        create.constraints.push(constraint);
    } else {
        let column = column::definition(parser, has_types)?;
        if column.options.iter().any(needs_parentheses) {
            return parser.unexpected();
        }
        create.columns.push(column);
    }
    Ok(())
}

/// A default whose end would not be clear: `DEFAULT 1 IN (1, 2)`.
fn needs_parentheses(option: &ColumnOption) -> bool {
    let ColumnOption::Default(default) = option else { return false };

    // PostgreSQL refuses these here: in `DEFAULT a NOT NULL` the last words belong to the column.
    matches!(
        default,
        Expr::In { .. }
            | Expr::Between { .. }
            | Expr::Like { .. }
            | Expr::Is { test: IsTest::Null, .. }
            | Expr::UnaryOp { op: UnaryOperator::Not, .. }
            | Expr::BinaryOp { op: BinaryOperator::And | BinaryOperator::Or, .. }
    )
}

/// `INCLUDING ALL EXCLUDING INDEXES`: what is taken over.
fn inclusions(parser: &mut Parser<'_>) -> Parsed<Vec<&'static str>> {
    const KINDS: &[&str] = &[
        "comments",
        "compression",
        "constraints",
        "defaults",
        "generated",
        "identity",
        "indexes",
        "statistics",
        "storage",
    ];

    let mut included: Vec<&'static str> = Vec::new();
    while let Some(adds) = parser.take_one(&[("including", true), ("excluding", false)]) {
        let kinds: Vec<&'static str> = match parser.take("all") {
            true => KINDS.to_vec(),
            false => match KINDS.iter().find(|kind| parser.take(kind)) {
                Some(kind) => vec![*kind],
                None => return parser.unexpected(),
            },
        };

        // The last word about a kind counts.
        included.retain(|kind| !kinds.contains(kind));
        if adds {
            included.extend(kinds);
        }
    }
    Ok(included)
}

/// What stands behind the columns: how and where rows are kept, and what a commit does to them.
fn storage(parser: &mut Parser<'_>, table: &mut NewTable) -> Parsed<()> {
    parser.clause("using", access_method)?;
    if !parser.take("without oids") {
        table.options = with_parameters(parser)?;
    }

    table.on_commit = parser.take_one(&[
        ("on commit drop", OnCommit::Drop),
        ("on commit delete rows", OnCommit::DeleteRows),
        ("on commit preserve rows", OnCommit::PreserveRows),
    ]);
    table.tablespace = parser.clause("tablespace", Words::name)?;
    Ok(())
}
