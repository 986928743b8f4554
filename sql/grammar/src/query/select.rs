//! SELECT with its clauses up to WINDOW.

use super::{from, group};
use crate::ast::{Distinct, Expr, Select, SelectInto, SelectItem, TokenSpan};
use crate::expr::named_window;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Select> {
    let keyword = TokenSpan(parser.next_span());
    parser.need("select")?;
    let distinct = distinct(parser)?;
    // `SELECT FROM t` returns rows without columns.
    let projection = if is_end_of_targets(parser) { Vec::new() } else { targets(parser)? };

    // `SELECT a INTO new FROM t` creates a table.
    let into = parser.clause("into", into)?;
    let from = if parser.take("from") { from::table_references(parser)? } else { Vec::new() };
    let selection = parser.clause("where", Parser::parse_expr)?;
    let (group_distinct, group_by) = parser.clause("group by", group::read)?.unwrap_or_default();
    let having = parser.clause("having", Parser::parse_expr)?;
    let named_window = if parser.take("window") { parser.list(named_window)? } else { Vec::new() };

    Ok(Select {
        keyword,
        distinct,
        projection,
        into,
        from,
        selection,
        group_by,
        group_distinct,
        having,
        named_window,
    })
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
        "returning",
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
        return Ok(SelectItem::Wildcard(TokenSpan(parser.next_token().span)));
    }

    let expr = parser.parse_expr()?;

    // `t.*` looks like an expression up to the star.
    if let Expr::QualifiedWildcard(name, star) = expr {
        return Ok(SelectItem::QualifiedWildcard(name, star));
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
    parser.take("table");
    Ok(SelectInto { temporary, unlogged, name: parser.qualified_name()? })
}
