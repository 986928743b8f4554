//! CREATE VIEW and CREATE MATERIALIZED VIEW.

use super::create::Modifiers;
use super::parameter::with_parameters;
use crate::ast::{CreateView, Cte, Ident, Query, StorageParameter, TableAlias, TokenSpan, With};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};

/// Reads from RECURSIVE, MATERIALIZED or VIEW on.
pub(super) fn create(parser: &mut Parser<'_>, modifiers: Modifiers) -> Parsed<CreateView> {
    let Modifiers { or_replace, temporary, unlogged } = modifiers;
    let is_recursive = parser.take("recursive");
    let materialized = !(or_replace || temporary || is_recursive) && parser.take("materialized");
    parser.need("view")?;
    if unlogged && materialized {
        return parser.not_supported("materialized views cannot be unlogged");
    }
    if unlogged {
        return parser.refuse(
            super::pieces::NOWHERE,
            "views cannot be unlogged because they do not have storage",
        );
    }

    // Other views have OR REPLACE instead.
    let if_not_exists = materialized && parser.take("if not exists");
    let name = parser.qualified_name()?;

    // A recursive query names the view, so its columns are needed.
    let columns =
        if is_recursive { parser.name_list()? } else { parser.optional_list(Words::name)? };
    if materialized && parser.take("using") {
        super::pieces::access_method(parser)?;
    }
    let mut options = with_parameters(parser)?;
    let tablespace = if materialized { parser.clause("tablespace", Words::name)? } else { None };

    parser.need("as")?;
    let mut query = query::read(parser)?;
    if is_recursive {
        query = recursive(name.last(), &columns, query);
    }
    let with_data = !materialized || parser.take_with_data() != Some(false);
    if !materialized {
        options.extend(check_option(parser));
    }
    Ok(CreateView {
        or_replace,
        temporary,
        materialized,
        if_not_exists,
        name,
        columns,
        options,
        tablespace,
        query,
        with_data,
    })
}

/// `WITH [CASCADED | LOCAL] CHECK OPTION`
fn check_option(parser: &mut Parser<'_>) -> Option<StorageParameter> {
    let level = parser.take_one(&[
        ("with check option", "cascaded"),
        ("with cascaded check option", "cascaded"),
        ("with local check option", "local"),
    ])?;
    Some(StorageParameter {
        name: Ident::new("check_option").into(),
        value: Some(level.to_owned()),
    })
}

/// `CREATE RECURSIVE VIEW v (a) AS query` is
/// `CREATE VIEW v AS WITH RECURSIVE v (a) AS (query) SELECT a FROM v`.
fn recursive(name: &Ident, columns: &[Ident], query: Box<Query>) -> Box<Query> {
    let alias = TableAlias {
        name: name.clone(),
        columns: columns.iter().cloned().map(Into::into).collect(),
    };
    let cte = Cte { alias, query, materialized: None, search: None, cycle: None };
    let with = With { keyword: TokenSpan::default(), recursive: true, cte_tables: vec![cte] };
    Box::new(Query { with: Some(with), ..query::columns_of(name.clone(), columns) })
}
