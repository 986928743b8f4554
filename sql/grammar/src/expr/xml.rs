//! XMLELEMENT, XMLTABLE and their kin. Each becomes a call of a function whose name begins with `xml.`.

use super::special::call_of;
use crate::lookahead::Lookahead;
use crate::parts::{folded, plain_argument, value_expr};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    Array, CastKind, DataType, Expr, FunctionArg, Ident, TableAliasColumnDef, Value,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

const CONSTRUCTS: &[&str] = &[
    "xmlconcat",
    "xmlelement",
    "xmlexists",
    "xmlforest",
    "xmlparse",
    "xmlpi",
    "xmlroot",
    "xmlserialize",
];
const FORMS: &[(&str, bool)] = &[("document", true), ("content", false)];

fn string(text: impl Into<String>) -> Expr {
    value_expr(Value::SingleQuotedString(text.into()))
}

fn truth(value: Option<bool>) -> Expr {
    value_expr(value.map_or(Value::Null, Value::Boolean))
}

fn cast(value: Expr, data_type: DataType) -> Expr {
    Expr::Cast { kind: CastKind::Cast, expr: Box::new(value), data_type, format: None }
}

fn take_comma(parser: &mut Parser<'_>) -> bool {
    parser.consume_token(&Token::Comma)
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    if !parser.is_any_ahead(0, CONSTRUCTS) {
        return Ok(None);
    }
    let word = parser.label()?;
    let (name, mut target) = (folded(&word), None);
    let args = parser.parenthesized(|parser| match name.as_str() {
        "xmlconcat" => parser.list(Parser::parse_expr),
        "xmlelement" => element(parser),
        "xmlexists" => passing(parser),
        "xmlforest" => named_values(parser, "element"),
        "xmlpi" => {
            let target = given_name(parser)?;
            Ok(if take_comma(parser) { vec![target, parser.parse_expr()?] } else { vec![target] })
        }
        "xmlroot" => root(parser),
        _ => {
            let (is_document, value) = (parser.need_one(FORMS)?, parser.parse_expr()?);
            match name.as_str() {
                "xmlparse" => _ = parser.take_any(&["preserve whitespace", "strip whitespace"]),
                _ => target = Some(parser.need("as").and_then(|()| parser.parse_data_type())?),
            }
            Ok(vec![value, truth(Some(is_document))])
        }
    })?;

    let function = if name == "xmlexists" { name } else { name.replacen("xml", "xml.", 1) };
    let call = call_of(Ident::with_quote_and_span('"', word.span, function), args);
    Ok(Some(match target {
        Some(ty) => cast(call, ty),
        None => call,
    }))
}

fn given_name(parser: &mut Parser<'_>) -> Parsed<Expr> {
    parser.need("name")?;
    Ok(string(format!("n{}", folded(&parser.label()?))))
}

fn element(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    let (name, mut attributes, mut content) = (given_name(parser)?, Vec::new(), Vec::new());
    while take_comma(parser) {
        match attributes.is_empty()
            && content.is_empty()
            && *parser.ahead(1) == Token::LParen
            && parser.take("xmlattributes")
        {
            true => {
                attributes = parser.parenthesized(|parser| named_values(parser, "attribute"))?
            }
            false => content.push(parser.parse_expr()?),
        }
    }
    let count = value_expr(Value::Number((attributes.len() / 2).to_string(), false));
    Ok([vec![name, count], attributes, content].concat())
}

/// `a, b + 1 AS c`: names and values in turn.
fn named_values(parser: &mut Parser<'_>, what: &str) -> Parsed<Vec<Expr>> {
    let mut names = std::collections::BTreeSet::new();
    let pairs = parser.list(|parser| {
        let (start, value) = (parser.index(), parser.parse_expr()?);
        let (kind, name) = match (&value, parser.clause("as", Words::label)?) {
            (_, Some(given)) => ('n', folded(&given)),
            (Expr::Identifier(column), None) => ('c', folded(column)),
            (Expr::CompoundIdentifier(parts), None) if let Some(column) = parts.last() => {
                ('c', folded(column))
            }
            _ => {
                return parser.refuse(
                    start,
                    &format!("unnamed XML {what} value must be a column reference"),
                );
            }
        };

        if what == "attribute" && !names.insert(name.clone()) {
            return parser
                .refuse(start, &format!("XML attribute name \"{name}\" appears more than once"));
        }
        Ok([string(format!("{kind}{name}")), value])
    });
    Ok(pairs?.concat())
}

/// `path PASSING document`.
fn passing(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    let path = parser.parse_expr()?;
    parser.need("passing")?;
    parser.take_any(&["by ref", "by value"]);
    let document = parser.parse_expr()?;
    parser.take_any(&["by ref", "by value"]);
    Ok(vec![path, document])
}

fn root(parser: &mut Parser<'_>) -> Parsed<Vec<Expr>> {
    let value = parser.parse_expr()?;
    parser.expect_token(&Token::Comma)?;
    parser.need("version")?;
    let mut args =
        vec![value, if parser.take("no value") { truth(None) } else { parser.parse_expr()? }];
    if take_comma(parser) {
        parser.need("standalone")?;
        args.push(truth(parser.need_one(&[
            ("yes", Some(true)),
            ("no value", None),
            ("no", Some(false)),
        ])?));
    }
    Ok(args)
}

/// What stands in the parentheses of XMLTABLE: the arguments of `xml.table`, and the definitions of its columns.
pub(crate) fn table(
    parser: &mut Parser<'_>,
) -> Parsed<(Vec<FunctionArg>, Vec<TableAliasColumnDef>)> {
    let mut namespaces = string("{}");
    if parser.take("xmlnamespaces") {
        let pairs = parser.parenthesized_list(|parser| {
            if parser.is_ahead(0, "default") {
                return parser.not_supported("DEFAULT namespace is not supported");
            }
            let uri = parser.parse_expr()?;
            parser.need("as")?;
            Ok(Expr::Array(Array {
                elem: vec![string(folded(&parser.label()?)), uri],
                named: true,
            }))
        })?;
        namespaces = Expr::Array(Array { elem: pairs, named: true });
        parser.expect_token(&Token::Comma)?;
    }

    let mut args = [vec![namespaces], passing(parser)?].concat();
    parser.need("columns")?;
    let columns = parser.list(|parser| {
        let name = parser.name()?;
        let is_ordinal = parser.take("for ordinality");
        let ty = if is_ordinal { DataType::Integer(None) } else { parser.parse_data_type()? };
        let (mut path, mut default, mut is_nullable) =
            (string(if is_ordinal { ".".to_owned() } else { folded(&name) }), truth(None), true);
        while let Some(option) =
            parser.take_one(&[("path", 'p'), ("default", 'd'), ("not null", 'r'), ("null", 'n')])
        {
            match option {
                'p' => path = parser.parse_subexpr(super::precedence::IS)?,
                'd' => default = parser.parse_subexpr(super::precedence::IS)?,
                _ => is_nullable = option == 'n',
            }
        }
        args.extend([
            string(folded(&name)),
            path,
            cast(default, ty.clone()),
            truth((!is_ordinal).then_some(is_nullable)),
        ]);
        Ok(TableAliasColumnDef { name, data_type: Some(ty) })
    })?;
    Ok((args.into_iter().map(plain_argument).collect(), columns))
}
