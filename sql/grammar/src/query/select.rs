//! SELECT with its clauses up to WINDOW.

use super::{from, group};
use crate::expr::named_window;
use crate::lookahead::Lookahead;
use crate::parts::idents_of;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    Distinct, Expr, GroupByExpr, Ident, Select, SelectFlavor, SelectInto, SelectItem,
    SelectItemQualifiedWildcardKind, TableFactor, TableWithJoins, WildcardAdditionalOptions,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Select> {
    let select_token = parser.next_attached();
    parser.need("select")?;
    let distinct = distinct(parser)?;
    // `SELECT FROM t` returns rows without columns.
    let projection = if is_end_of_targets(parser) { Vec::new() } else { targets(parser)? };

    // `SELECT a INTO new FROM t` creates a table.
    let into = parser.clause("into", into)?;
    let from = if parser.take("from") { from::table_references(parser)? } else { Vec::new() };
    let selection = parser.clause("where", Parser::parse_expr)?;
    let group_by = if parser.take("group by") { group::read(parser)? } else { no_groups() };
    let having = parser.clause("having", Parser::parse_expr)?;
    let named_window = if parser.take("window") { parser.list(named_window)? } else { Vec::new() };

    Ok(Select {
        select_token,
        distinct,
        projection,
        into,
        from,
        selection,
        group_by,
        having,
        named_window,
        ..empty()
    })
}

/// `SELECT * FROM relation`.
pub(super) fn all_of(relation: TableFactor) -> Select {
    Select {
        projection: vec![SelectItem::Wildcard(WildcardAdditionalOptions::default())],
        from: vec![TableWithJoins { relation, joins: Vec::new() }],
        ..empty()
    }
}

/// `SELECT columns FROM relation`.
pub(super) fn columns_of(relation: TableFactor, columns: &[Ident]) -> Select {
    let target = |column: &Ident| SelectItem::UnnamedExpr(Expr::Identifier(column.clone()));
    Select { projection: columns.iter().map(target).collect(), ..all_of(relation) }
}

fn empty() -> Select {
    // The tree serves other databases, too: PostgreSQL has no TOP, PREWHERE or QUALIFY.
    Select {
        select_token: AttachedToken::empty(),
        optimizer_hints: Vec::new(),
        distinct: None,
        select_modifiers: None,
        top: None,
        top_before_distinct: false,
        projection: Vec::new(),
        exclude: None,
        into: None,
        from: Vec::new(),
        lateral_views: Vec::new(),
        prewhere: None,
        selection: None,
        connect_by: Vec::new(),
        group_by: no_groups(),
        cluster_by: Vec::new(),
        distribute_by: Vec::new(),
        sort_by: Vec::new(),
        having: None,
        named_window: Vec::new(),
        qualify: None,
        window_before_qualify: false,
        value_table_mode: None,
        flavor: SelectFlavor::Standard,
    }
}

fn no_groups() -> GroupByExpr {
    GroupByExpr::Expressions(Vec::new(), Vec::new())
}

fn distinct(parser: &mut Parser<'_>) -> Parsed<Option<Distinct>> {
    if parser.take("all") {
        // ALL is the default.
        return Ok(None);
    }
    if !parser.take("distinct") {
        return Ok(None);
    }

    // `DISTINCT ON (a)` keeps one row for each value of `a`.
    match parser.take("on") {
        true => Ok(Some(Distinct::On(parser.parenthesized_list(Parser::parse_expr)?))),
        false => Ok(Some(Distinct::Distinct)),
    }
}

/// A query may have no columns.
fn is_end_of_targets(parser: &Parser<'_>) -> bool {
    // All of these words are reserved, so none of them can be a column.
    let next = [
        "from",
        "into",
        "where",
        "group",
        "having",
        "window",
        "union",
        "except",
        "intersect",
        "order",
        "limit",
        "offset",
        "fetch",
        "for",
    ];

    matches!(parser.ahead(0), Token::EOF | Token::RParen | Token::SemiColon)
        || parser.is_any_ahead(0, &next)
}

/// Output columns, of SELECT and of RETURNING.
pub(crate) fn targets(parser: &mut Parser<'_>) -> Parsed<Vec<SelectItem>> {
    parser.list(target)
}

fn target(parser: &mut Parser<'_>) -> Parsed<SelectItem> {
    if *parser.ahead(0) == Token::Mul {
        let wildcard_token = AttachedToken(parser.next_token());
        let options = WildcardAdditionalOptions { wildcard_token, ..Default::default() };
        return Ok(SelectItem::Wildcard(options));
    }

    let expr = parser.parse_expr()?;

    // `t.*` looks like an expression up to the star.
    if let Expr::QualifiedWildcard(name, wildcard_token) = expr {
        let options = WildcardAdditionalOptions { wildcard_token, ..Default::default() };
        let kind = SelectItemQualifiedWildcardKind::ObjectName(name);
        return Ok(SelectItem::QualifiedWildcard(kind, options));
    }

    // Behind AS any word is a name. Without AS some keywords are not.
    let alias = if parser.take("as") { Some(parser.label()?) } else { parser.bare_label() };
    Ok(match alias {
        Some(alias) => SelectItem::ExprWithAlias { expr, alias },
        None => SelectItem::UnnamedExpr(expr),
    })
}

/// `INTO [TEMPORARY] [TABLE] name`.
fn into(parser: &mut Parser<'_>) -> Parsed<SelectInto> {
    let temporary = parser.take_temporary();
    let unlogged = parser.take("unlogged");
    let table = parser.take("table");
    let mut names = idents_of(&parser.qualified_name()?);
    let target = match names.len() {
        1 => Expr::Identifier(names.remove(0)),
        _ => Expr::CompoundIdentifier(names),
    };
    Ok(SelectInto { temporary, unlogged, table, targets: vec![target] })
}
