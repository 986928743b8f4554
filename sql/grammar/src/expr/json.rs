//! The expressions of SQL/JSON.

use super::{call, sort_key};
use crate::ast::{
    Expr, Function, FunctionArg, Ident, JsonArgument, JsonArraySubquery, JsonBehavior,
    JsonBehaviorKind, JsonConstructor, JsonConstructorKind as Kind, JsonEncoding, JsonExpr,
    JsonFormat, JsonItemType, JsonPredicate, JsonQuery, JsonQueryClauses, JsonQueryKind,
    JsonReturning, JsonVariable, JsonWrapper, OrderByExpr, TokenSpan,
};
use crate::lookahead::Lookahead;
use crate::parser::{ParseError, Parser};
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What a construct and an ordinary call of its name both begin with. Reading it twice would take exponential time.
#[derive(Default)]
struct Head {
    args: Vec<(FunctionArg, Option<JsonFormat>)>,
    has_keys: bool,
    order_by: Vec<OrderByExpr>,
}

impl Head {
    fn read(parser: &mut Parser<'_>, is_object: bool) -> Parsed<Head> {
        let mut head = Head::default();
        if *parser.ahead(0) == Token::RParen || parser.is_ahead(0, "returning") {
            return Ok(head);
        }

        parser.list(|parser| {
            let mut arg = call::argument(parser)?;
            let is_key =
                is_object && (*parser.ahead(0) == Token::Colon || parser.is_ahead(0, "value"));
            if !head.args.is_empty() && is_key != head.has_keys {
                return parser.unexpected();
            }
            if is_key {
                parser.advance_token();
                head.has_keys = true;
                head.args.push((arg, None));
                arg = parser.parse_expr()?.into();
            }
            head.args.push((arg, format(parser)?));
            Ok(())
        })?;

        if parser.take("order by") {
            head.order_by = parser.list(sort_key)?;
        }
        Ok(head)
    }

    fn is_ordinary(&self) -> bool {
        !self.has_keys && self.args.iter().all(|(_, format)| format.is_none())
    }

    fn into_call(self, name: Ident) -> Function {
        let args = self.args.into_iter().map(|(arg, _)| arg).collect();
        Function { args, order_by: self.order_by, ..Function::new(name, Vec::new()) }
    }

    /// Takes the arguments, which have neither names nor VARIADIC.
    fn arguments(&mut self, parser: &Parser<'_>) -> Parsed<Vec<JsonArgument>> {
        let argument = |(arg, format)| match arg {
            FunctionArg { name: None, variadic: false, value } => {
                Ok(JsonArgument { value, format })
            }
            _ => parser.unexpected(),
        };
        self.args.drain(..).map(argument).collect()
    }
}

/// Reads a construct, or a call with the name of one, if a word and a parenthesis are next.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    Ok(match without_clauses(parser)? {
        Some(Expr::Function(function)) => Some(call::with_clauses(parser, *function)?.into()),
        other => other,
    })
}

/// The same, but a call ends with its arguments.
pub(crate) fn without_clauses(parser: &mut Parser<'_>) -> Parsed<Option<Expr>> {
    let (Token::Word(word), Token::LParen) = (parser.ahead(0), parser.ahead(1)) else {
        return Ok(None);
    };
    let (kind, query_kind) = (Kind::named(&word.value), JsonQueryKind::named(&word.value));
    let is_keyword = word.quote_style.is_none() && (kind.is_some() || query_kind.is_some());
    if !is_keyword || *parser.ahead(2) == Token::Mul || parser.is_any_ahead(2, &["all", "distinct"])
    {
        return Ok(None);
    }

    let name = parser.label()?;
    let keyword = TokenSpan(name.span);
    parser.advance_token();
    if kind == Some(Kind::Array) && query::is_next_bare(parser) {
        return Ok(Some(array_subquery(parser, keyword)?.into()));
    }

    let head = Head::read(parser, kind.is_some_and(Kind::is_object))?;
    if head.is_ordinary() && parser.consume_token(&Token::RParen) {
        return Ok(Some(head.into_call(name).into()));
    }
    let construct = match (kind, query_kind) {
        (Some(kind), _) => constructor(parser, keyword, kind, head),
        (_, Some(kind)) if head.order_by.is_empty() => query_function(parser, keyword, kind, head),
        _ => parser.unexpected(),
    };
    Ok(Some(construct?.into()))
}

fn array_subquery(parser: &mut Parser<'_>, keyword: TokenSpan) -> Parsed<JsonExpr> {
    let (query, format) = (query::read(parser)?, format(parser)?);
    let returning = parser.clause("returning", returning)?;
    parser.expect_token(&Token::RParen)?;
    Ok(JsonExpr::ArraySubquery(JsonArraySubquery { keyword, query, format, returning }))
}

fn constructor(
    parser: &mut Parser<'_>,
    keyword: TokenSpan,
    kind: Kind,
    mut head: Head,
) -> Parsed<JsonExpr> {
    let count = head.args.len();
    let fits = match kind {
        Kind::Array => true,
        Kind::Object => head.has_keys || count == 0,
        Kind::ObjectAgg => head.has_keys && count == 2,
        Kind::ArrayAgg | Kind::Parse | Kind::Serialize => count == 1,
        // It has no clause, so it is always read as a call.
        Kind::Scalar => false,
    };
    if !fits || (kind != Kind::ArrayAgg && !head.order_by.is_empty()) {
        return parser.unexpected();
    }

    let mut found = JsonConstructor::new(keyword, kind, head.arguments(parser)?);
    found.order_by = head.order_by;
    if kind.is_object() || kind.is_array() {
        found.absent_on_null =
            parser.take_one(&[("absent on null", true), ("null on null", false)]);
    }
    if kind.is_object() || kind == Kind::Parse {
        found.unique_keys = unique_keys(parser);
    }
    if kind != Kind::Parse {
        found.returning = parser.clause("returning", returning)?;
    }

    parser.expect_token(&Token::RParen)?;
    if kind.is_aggregate() {
        (found.filter, found.over) = (call::filter(parser)?, call::over(parser)?.map(Box::new));
    }
    Ok(JsonExpr::Constructor(found))
}

fn query_function(
    parser: &mut Parser<'_>,
    keyword: TokenSpan,
    kind: JsonQueryKind,
    mut head: Head,
) -> Parsed<JsonExpr> {
    let Ok([document, JsonArgument { value: path, format: None }]) =
        <[JsonArgument; 2]>::try_from(head.arguments(parser)?)
    else {
        return parser.unexpected();
    };
    let (path, passing) = (Box::new(path), passing(parser)?);
    let returning = match kind {
        JsonQueryKind::Exists => None,
        _ => parser.clause("returning", returning)?,
    };

    let clauses = Box::new(query_clauses(parser, kind)?);
    parser.expect_token(&Token::RParen)?;
    Ok(JsonExpr::Query(JsonQuery { keyword, kind, document, path, passing, returning, clauses }))
}

/// What follows `IS [NOT] JSON`.
pub(super) fn predicate(parser: &mut Parser<'_>, value: Expr, negated: bool) -> Expr {
    let item_type = parser.take_one(JsonItemType::ALL).unwrap_or(JsonItemType::Value);
    JsonExpr::Predicate(JsonPredicate {
        value,
        negated,
        item_type,
        unique_keys: unique_keys(parser),
    })
    .into()
}

fn unique_keys(parser: &mut Parser<'_>) -> Option<bool> {
    let is_unique = parser.take_one(&[("with unique", true), ("without unique", false)])?;
    parser.take("keys");
    Some(is_unique)
}

fn format(parser: &mut Parser<'_>) -> Parsed<Option<JsonFormat>> {
    let keyword = TokenSpan(parser.next_span());
    parser.clause("format json", |parser| {
        Ok(JsonFormat { keyword, encoding: parser.clause("encoding", encoding)? })
    })
}

fn encoding(parser: &mut Parser<'_>) -> Parsed<JsonEncoding> {
    let (index, name) = (parser.index(), parser.name()?.folded());
    JsonEncoding::named(&name).ok_or_else(|| {
        ParseError::InvalidValue(index, format!("unrecognized JSON encoding: {name}"))
    })
}

pub(crate) fn argument(parser: &mut Parser<'_>) -> Parsed<JsonArgument> {
    Ok(JsonArgument { value: parser.parse_expr()?, format: format(parser)? })
}

pub(crate) fn returning(parser: &mut Parser<'_>) -> Parsed<JsonReturning> {
    if parser.is_ahead(0, "setof") {
        return parser
            .not_supported("returning SETOF types is not supported in SQL/JSON functions");
    }
    Ok(JsonReturning { data_type: parser.parse_data_type()?, format: format(parser)? })
}

pub(crate) fn passing(parser: &mut Parser<'_>) -> Parsed<Vec<JsonVariable>> {
    if !parser.take("passing") {
        return Ok(Vec::new());
    }
    parser.list(|parser| {
        let value = argument(parser)?;
        parser.need("as")?;
        Ok(JsonVariable { value, name: parser.label()? })
    })
}

pub(crate) fn query_clauses(
    parser: &mut Parser<'_>,
    kind: JsonQueryKind,
) -> Parsed<JsonQueryClauses> {
    let mut clauses = JsonQueryClauses::default();
    if kind == JsonQueryKind::Query {
        clauses.wrapper = wrapper(parser)?;
        clauses.omit_quotes = parser.take_one(&[("omit quotes", true), ("keep quotes", false)]);
        if clauses.omit_quotes.is_some() {
            parser.take("on scalar string");
        }
    }

    clauses.on_error = behavior(parser)?;
    if kind != JsonQueryKind::Exists && clauses.on_error.is_some() && parser.take("on empty") {
        clauses.on_empty = std::mem::replace(&mut clauses.on_error, behavior(parser)?);
    }
    if clauses.on_error.is_some() {
        parser.need("on error")?;
    }
    Ok(clauses)
}

fn wrapper(parser: &mut Parser<'_>) -> Parsed<Option<JsonWrapper>> {
    let found = parser
        .take_one(JsonWrapper::ALL)
        .or_else(|| parser.take("with").then_some(JsonWrapper::Unconditional));
    if found.is_some() {
        parser.take("array");
        parser.need("wrapper")?;
    }
    Ok(found)
}

fn behavior(parser: &mut Parser<'_>) -> Parsed<Option<JsonBehavior>> {
    let keyword = TokenSpan(parser.next_span());
    let kind = parser
        .take_one(JsonBehaviorKind::ALL)
        .or_else(|| parser.take("empty").then_some(JsonBehaviorKind::EmptyArray));
    let default =
        (kind == Some(JsonBehaviorKind::Default)).then(|| parser.parse_expr()).transpose()?;
    Ok(kind.map(|kind| JsonBehavior { keyword, kind, default }))
}
