//! XMLELEMENT, XMLTABLE and their kin.

use super::precedence;
use crate::ast::{Expr, TokenSpan, XmlExpr, XmlKind, XmlNamedValue, XmlTable, XmlTableColumn};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;
use std::collections::BTreeSet;

type Reader = fn(&mut Parser<'_>) -> Parsed<XmlKind>;

const CONSTRUCTS: &[(&str, Reader)] = &[
    ("xmlconcat", |parser| parser.list(Parser::parse_expr).map(XmlKind::Concat)),
    ("xmlelement", element),
    ("xmlexists", |parser| {
        passing(parser).map(|(path, document)| XmlKind::Exists { path, document })
    }),
    ("xmlforest", |parser| named_values(parser, "element").map(XmlKind::Forest)),
    ("xmlparse", parse),
    ("xmlpi", instruction),
    ("xmlroot", root),
    ("xmlserialize", serialize),
];
const FORMS: &[(&str, bool)] = &[("document", true), ("content", false)];

fn take_comma(parser: &mut Parser<'_>) -> bool {
    parser.consume_token(&Token::Comma)
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    let keyword = TokenSpan(parser.next_span());
    let Some(reader) = parser.take_one(CONSTRUCTS) else { return Ok(None) };
    let kind = parser.parenthesized(reader)?;
    Ok(Some(Expr::Xml(Box::new(XmlExpr { keyword, kind }))))
}

fn element(parser: &mut Parser<'_>) -> Parsed<XmlKind> {
    parser.need("name")?;
    let (name, mut attributes, mut content) = (parser.label()?, Vec::new(), Vec::new());
    while take_comma(parser) {
        let is_first = attributes.is_empty() && content.is_empty();
        if is_first && *parser.ahead(1) == Token::LParen && parser.take("xmlattributes") {
            attributes = parser.parenthesized(|parser| named_values(parser, "attribute"))?;
        } else {
            content.push(parser.parse_expr()?);
        }
    }
    Ok(XmlKind::Element { name, attributes, content })
}

/// `a, b + 1 AS c`
fn named_values(parser: &mut Parser<'_>, what: &str) -> Parsed<Vec<XmlNamedValue>> {
    let mut names = BTreeSet::new();
    parser.list(|parser| {
        let (start, value) = (parser.index(), parser.parse_expr()?);
        let explicit = parser.take("as");
        let name = match &value {
            _ if explicit => parser.label()?,
            Expr::Identifier(column) => column.clone(),
            Expr::CompoundIdentifier(parts) if let Some(column) = parts.last() => column.clone(),
            _ => {
                let message = format!("unnamed XML {what} value must be a column reference");
                return parser.refuse(start, &message);
            }
        };

        if what == "attribute"
            && let Some(name) = names.replace(name.folded())
        {
            let message = format!("XML attribute name \"{name}\" appears more than once");
            return parser.refuse(start, &message);
        }
        Ok(XmlNamedValue { value, name, explicit })
    })
}

/// `path PASSING document`.
fn passing(parser: &mut Parser<'_>) -> Parsed<(Expr, Expr)> {
    let path = parser.parse_expr()?;
    parser.need("passing")?;
    parser.take_any(&["by ref", "by value"]);
    let document = parser.parse_expr()?;
    parser.take_any(&["by ref", "by value"]);
    Ok((path, document))
}

fn parse(parser: &mut Parser<'_>) -> Parsed<XmlKind> {
    let (is_document, value) = (parser.need_one(FORMS)?, parser.parse_expr()?);
    parser.take_any(&["preserve whitespace", "strip whitespace"]);
    Ok(XmlKind::Parse { is_document, value })
}

fn serialize(parser: &mut Parser<'_>) -> Parsed<XmlKind> {
    let (is_document, value) = (parser.need_one(FORMS)?, parser.parse_expr()?);
    parser.need("as")?;
    let data_type = parser.parse_data_type()?;
    let indent = !parser.take("no indent") && parser.take("indent");
    Ok(XmlKind::Serialize { is_document, value, data_type, indent })
}

fn instruction(parser: &mut Parser<'_>) -> Parsed<XmlKind> {
    parser.need("name")?;
    let target = parser.label()?;
    let content = if take_comma(parser) { Some(parser.parse_expr()?) } else { None };
    Ok(XmlKind::Pi { target, content })
}

fn root(parser: &mut Parser<'_>) -> Parsed<XmlKind> {
    let value = parser.parse_expr()?;
    parser.expect_token(&Token::Comma)?;
    parser.need("version")?;
    let version = if parser.take("no value") { None } else { Some(parser.parse_expr()?) };

    let mut standalone = None;
    if take_comma(parser) {
        parser.need("standalone")?;
        let choices = [("yes", Some(true)), ("no value", None), ("no", Some(false))];
        standalone = Some(parser.need_one(&choices)?);
    }
    Ok(XmlKind::Root { value, version, standalone })
}

/// XMLTABLE with its alias.
pub(crate) fn table(parser: &mut Parser<'_>, lateral: bool) -> Parsed<XmlTable> {
    let keyword = TokenSpan(parser.next_token().span);
    parser.expect_token(&Token::LParen)?;
    let mut namespaces = Vec::new();
    if parser.take("xmlnamespaces") {
        namespaces = parser.parenthesized_list(namespace)?;
        parser.expect_token(&Token::Comma)?;
    }

    let (path, document) = passing(parser)?;
    parser.need("columns")?;
    let columns = parser.list(column)?;
    parser.expect_token(&Token::RParen)?;

    let alias = crate::query::alias(parser)?;
    let (own, given) = (columns.len(), alias.as_ref().map_or(0, |alias| alias.columns.len()));
    if given > own {
        let message =
            format!("XMLTABLE function has {own} columns available but {given} columns specified");
        return parser.refuse(parser.index(), &message);
    }
    Ok(XmlTable { keyword, lateral, namespaces, path, document, columns, alias })
}

fn namespace(parser: &mut Parser<'_>) -> Parsed<XmlNamedValue> {
    if parser.is_ahead(0, "default") {
        return parser.not_supported("DEFAULT namespace is not supported");
    }
    let value = parser.parse_expr()?;
    parser.need("as")?;
    Ok(XmlNamedValue { value, name: parser.label()?, explicit: true })
}

fn column(parser: &mut Parser<'_>) -> Parsed<XmlTableColumn> {
    let name = parser.name()?;
    let data_type =
        if parser.take("for ordinality") { None } else { Some(parser.parse_data_type()?) };
    let mut column = XmlTableColumn { name, data_type, path: None, default: None, not_null: false };

    loop {
        if parser.take_name("path") {
            column.path = Some(parser.parse_subexpr(precedence::IS)?);
        } else if parser.take("default") {
            column.default = Some(parser.parse_subexpr(precedence::IS)?);
        } else if let Some(not_null) = parser.take_one(&[("not null", true), ("null", false)]) {
            column.not_null = not_null;
        } else {
            return Ok(column);
        }
    }
}
