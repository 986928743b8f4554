//! CREATE VIEW and CREATE MATERIALIZED VIEW.

use crate::expr::option_value;
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::parts::{
    ident_or_empty, last_ident, name_of_word, untyped_column, value_expr, word_expr,
};
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    CreateTableOptions, CreateView, Cte, Expr, Ident, ObjectName, Query, SqlOption, Statement,
    TableAlias, Value, ViewColumnDef, With,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// Looks for CREATE … VIEW without taking a word. Answers whether the view is materialized.
fn kind_ahead(parser: &mut Parser<'_>) -> Parsed<Option<bool>> {
    if !parser.is_ahead(0, "create") {
        return Ok(None);
    }

    // PostgreSQL reads this, but has no such views.
    if parser.are_ahead(1, "unlogged materialized") {
        return parser.not_supported("materialized views cannot be unlogged");
    }

    let words = ["or", "replace", "temp", "temporary", "local", "global", "recursive"];
    let is_option = |places: &usize| parser.is_any_ahead(*places, &words);
    let kind = 1 + (1..).take_while(is_option).count();
    if parser.is_ahead(kind, "view") {
        return Ok(Some(false));
    }
    if !parser.are_ahead(kind, "materialized view") {
        return Ok(None);
    }

    // None of these words may stand in front of MATERIALIZED.
    if kind > 1 {
        parser.skip(kind);
        return parser.unexpected();
    }
    Ok(Some(true))
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    let Some(materialized) = kind_ahead(parser)? else { return Ok(None) };
    parser.need("create")?;
    let or_replace = parser.take("or replace");

    let temporary = is_temporary(parser)?;
    let is_recursive = parser.take("recursive");
    parser.need(if materialized { "materialized view" } else { "view" })?;

    // Other views have OR REPLACE instead.
    let if_not_exists = materialized && parser.take("if not exists");

    let name = parser.qualified_name()?;
    let columns = columns(parser, is_recursive)?;

    // There is one way to keep rows, and one place, so other names are ignored.
    if materialized && parser.take("using") {
        ignored::access_method(parser)?;
    }
    let mut options = if parser.take("with") { options(parser)? } else { Vec::new() };
    if materialized && parser.take("tablespace") {
        ignored::tablespace(parser)?;
    }

    parser.need("as")?;
    let mut query = query::read(parser)?;
    if is_recursive {
        query = recursive(&name, &columns, query);
    }

    // A materialized view may be WITH NO DATA, other views WITH CHECK OPTION.
    options.extend(if materialized { with_data(parser) } else { check_option(parser)? });

    let column = |name| ViewColumnDef { name, data_type: None, options: None };
    Ok(Some(Statement::CreateView(CreateView {
        or_replace,
        materialized,
        columns: columns.into_iter().map(column).collect(),
        options: match options.is_empty() {
            true => CreateTableOptions::None,
            false => CreateTableOptions::With(options),
        },
        if_not_exists,
        temporary,
        ..plain(name, query)
    })))
}

fn columns(parser: &mut Parser<'_>, is_recursive: bool) -> Parsed<Vec<Ident>> {
    match parser.ahead(0) {
        Token::LParen => parser.name_list(),
        // The query names the view, so its columns are needed.
        _ if is_recursive => parser.unexpected(),
        _ => Ok(Vec::new()),
    }
}

fn is_temporary(parser: &mut Parser<'_>) -> Parsed<bool> {
    // PostgreSQL ignores these two words.
    let has_place = parser.take_any(&["local", "global"]);
    let temporary = parser.take_any(&["temp", "temporary"]);
    if has_place && !temporary {
        return parser.unexpected();
    }
    Ok(temporary)
}

/// A view with nothing but a name and a query.
fn plain(name: ObjectName, query: Box<Query>) -> CreateView {
    CreateView {
        or_alter: false,
        or_replace: false,
        materialized: false,
        secure: false,
        name,
        name_before_not_exists: false,
        columns: Vec::new(),
        query,
        options: CreateTableOptions::None,
        // PostgreSQL's views have none of these.
        cluster_by: Vec::new(),
        comment: None,
        with_no_schema_binding: false,
        if_not_exists: false,
        temporary: false,
        copy_grants: false,
        to: None,
        params: None,
    }
}

/// `(security_barrier, check_option = local)`.
pub(crate) fn options(parser: &mut Parser<'_>) -> Parsed<Vec<SqlOption>> {
    parser.parenthesized_list(option)
}

fn option(parser: &mut Parser<'_>) -> Parsed<SqlOption> {
    // A name may have a period: `toast.autovacuum_enabled`.
    let first = parser.label()?;
    let key = parser.rest_of_name(first)?;

    // An option without a value is switched on.
    let has_value = parser.consume_token(&Token::Eq);
    let value = if has_value { option_value(parser)? } else { word_expr("true") };
    Ok(SqlOption::KeyValue { key, value })
}

/// An option that stands for a clause without a place in the tree.
fn clause_option(name: &str, value: Expr) -> SqlOption {
    SqlOption::KeyValue { key: name_of_word(name), value }
}

/// `WITH [CASCADED | LOCAL] CHECK OPTION` is the option `check_option`.
fn check_option(parser: &mut Parser<'_>) -> Parsed<Vec<SqlOption>> {
    // Without a word it is CASCADED: the conditions of views below this one are checked, too.
    let level = parser.take_one(&[
        ("with check option", "cascaded"),
        ("with cascaded check option", "cascaded"),
        ("with local check option", "local"),
    ]);
    let option = |level| clause_option("check_option", word_expr(level));
    Ok(level.map(option).into_iter().collect())
}

/// `WITH NO DATA` is kept as the option `with_data`.
fn with_data(parser: &mut Parser<'_>) -> Vec<SqlOption> {
    let option = |has_data| clause_option("with_data", value_expr(Value::Boolean(has_data)));
    parser.take_with_data().map(option).into_iter().collect()
}

/// `CREATE RECURSIVE VIEW v (a) AS query` is
/// `CREATE VIEW v AS WITH RECURSIVE v (a) AS (query) SELECT a FROM v`.
fn recursive(name: &ObjectName, columns: &[Ident], query: Box<Query>) -> Box<Query> {
    // The query names the view without its schema.
    let own = ident_or_empty(last_ident(name));
    let alias = TableAlias {
        explicit: false,
        name: own.clone(),
        columns: columns.iter().cloned().map(untyped_column).collect(),
        at: None,
    };
    let cte = Cte {
        alias,
        query,
        from: None,
        materialized: None,
        closing_paren_token: AttachedToken::empty(),
    };

    // The view itself only reads the recursive query.
    let mut outer = query::columns_of(own, columns);
    let with_token = AttachedToken::empty();
    outer.with = Some(With { with_token, recursive: true, cte_tables: vec![cte] });
    Box::new(outer)
}
