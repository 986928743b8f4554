//! CREATE TABLE with definitions of columns, constraints, and LIKE among them:
//! `(LIKE source INCLUDING ALL, extra int)`.

use super::index::element;
use super::table_element::{elements, typed_elements};
use super::view::options;
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::node;
use crate::parts::plain_argument;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::stmt_create_table::CreateTableBuilder;
use sqlparser::ast::{CreateTable, CreateTableOptions, Expr, ObjectName, OnCommit, Statement};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let Some(places) = behind_name(parser) else { return Ok(None) };
    let is_typed = parser.is_ahead(places, "of");

    // `CREATE TABLE t OF type` needs no list of columns.
    if !is_typed && *parser.ahead(places) != Token::LParen {
        return Ok(None);
    }

    let mut create = head(parser)?;
    if is_typed {
        parser.need("of")?;
        let name = parser.qualified_name()?;
        node::set_row_type(&mut create, &name);
        typed_elements(parser, &mut create)?;
    } else {
        elements(parser, &mut create)?;
    }

    if parser.take("inherits") {
        create.inherits = Some(parser.parenthesized_list(Words::qualified_name)?);
    }
    if parser.take("partition by") {
        create.partition_by = Some(Box::new(partition_key(parser)?));
    }
    storage(parser, &mut create)?;
    Ok(Some(Statement::CreateTable(create)))
}

/// How many places ahead the name of a table that is to be created ends; `None` if another
/// statement is next.
pub(super) fn behind_name(parser: &Parser<'_>) -> Option<usize> {
    if !parser.is_ahead(0, "create") {
        return None;
    }

    // Any of these words may stand in front of TABLE: `CREATE LOCAL TEMP TABLE`.
    let words = ["temp", "temporary", "local", "global", "unlogged"];
    let is_option = |places: &usize| parser.is_any_ahead(*places, &words);
    let mut places = 1 + (1..).take_while(is_option).count();
    if !parser.is_ahead(places, "table") {
        return None;
    }
    places += 1;
    if parser.are_ahead(places, "if not") {
        // IF NOT EXISTS has three words.
        places += 3;
    }

    // The name may have a schema.
    Some(parser.end_of_name(places))
}

/// `CREATE TEMP TABLE IF NOT EXISTS name`.
pub(super) fn head(parser: &mut Parser<'_>) -> Parsed<CreateTable> {
    parser.need("create")?;
    let temporary = parser.take_temporary();
    let unlogged = parser.take("unlogged");
    parser.need("table")?;
    let if_not_exists = parser.take("if not exists");
    let create = CreateTableBuilder::new(parser.qualified_name()?);
    Ok(create.temporary(temporary).unlogged(unlogged).if_not_exists(if_not_exists).build())
}

/// What stands behind the columns: how and where rows are kept, and what a commit does to them.
pub(super) fn storage(parser: &mut Parser<'_>, create: &mut CreateTable) -> Parsed<()> {
    // There is one way to keep rows, and one place: names of others are read over.
    if parser.take("using") {
        ignored::access_method(parser)?;
    }
    if parser.take("with") {
        create.table_options = CreateTableOptions::With(options(parser)?);
    } else {
        parser.take("without oids");
    }

    create.on_commit = on_commit(parser);

    if parser.take("tablespace") {
        ignored::tablespace(parser)?;
    }
    Ok(())
}

fn on_commit(parser: &mut Parser<'_>) -> Option<OnCommit> {
    parser.take_one(&[
        ("on commit drop", OnCommit::Drop),
        ("on commit delete rows", OnCommit::DeleteRows),
        ("on commit preserve rows", OnCommit::PreserveRows),
    ])
}

/// `RANGE (a, lower(b))`, as a call.
fn partition_key(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let strategy = parser.name()?;
    let keys = parser.parenthesized_list(element)?;
    let keys = keys.into_iter().map(|key| node::with_class(key.column.expr, key.operator_class));
    let keys = node::plain_list(keys.map(plain_argument).collect());
    Ok(Expr::Function(node::call_of(ObjectName::from(vec![strategy]), keys)))
}
