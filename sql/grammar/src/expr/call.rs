//! Calls: arguments, and what aggregates and window functions have behind them.

use super::{sort_key, window};
use crate::ast::{Expr, Function, FunctionArg, ObjectName, OrderByExpr, WindowType};
use crate::parser::Parser;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// A call behind the function's name.
pub(crate) fn read(parser: &mut Parser<'_>, name: ObjectName) -> Parsed<Function> {
    let call = without_clauses(parser, name)?;
    with_clauses(parser, call)
}

/// Adds what follows the arguments.
pub(super) fn with_clauses(parser: &mut Parser<'_>, call: Function) -> Parsed<Function> {
    // `percentile_cont(0.5) WITHIN GROUP (ORDER BY a)`
    let within_group = match parser.take("within group") {
        true => parser.parenthesized(order_by)?,
        false => Vec::new(),
    };

    let filter = filter(parser)?;
    let over = over(parser)?.map(Box::new);
    Ok(Function { within_group, filter, over, ..call })
}

/// `count(*) FILTER (WHERE a > 0)`
pub(super) fn filter(parser: &mut Parser<'_>) -> Parsed<Option<Box<Expr>>> {
    Ok(match parser.is_ahead(0, "filter") && *parser.ahead(1) == Token::LParen {
        true => {
            parser.advance_token();
            Some(Box::new(parser.parenthesized(|parser| {
                parser.need("where")?;
                parser.parse_expr()
            })?))
        }
        false => None,
    })
}

/// `sum(a) OVER w`, `sum(a) OVER (ORDER BY b)`
pub(super) fn over(parser: &mut Parser<'_>) -> Parsed<Option<WindowType>> {
    Ok(if !parser.take("over") {
        None
    } else if *parser.ahead(0) == Token::LParen {
        Some(WindowType::WindowSpec(parser.parenthesized(window::spec)?))
    } else {
        Some(WindowType::NamedWindow(parser.name()?))
    })
}

fn order_by(parser: &mut Parser<'_>) -> Parsed<Vec<OrderByExpr>> {
    parser.need("order by")?;
    parser.list(sort_key)
}

/// A call from its opening parenthesis to its closing one.
pub(crate) fn without_clauses(parser: &mut Parser<'_>, name: ObjectName) -> Parsed<Function> {
    parser.parenthesized(|parser| {
        let mut call = Function::new(name, Vec::new());
        call.star = parser.consume_token(&Token::Mul);
        if call.star || *parser.ahead(0) == Token::RParen {
            return Ok(call);
        }

        call.distinct = !parser.take("all") && parser.take("distinct");
        call.args = parser.list(argument)?;
        if parser.is_ahead(0, "order") {
            call.order_by = order_by(parser)?;
        }
        Ok(call)
    })
}

/// `[VARIADIC] [name =>] value`; `:=` is the older spelling of `=>`.
pub(super) fn argument(parser: &mut Parser<'_>) -> Parsed<FunctionArg> {
    let variadic = parser.take("variadic");
    let mut name = None;
    if matches!(parser.ahead(1), Token::RArrow | Token::Assignment) {
        name = Some(parser.label()?);
        parser.advance_token();
    }

    // Released versions have stored `name => VARIADIC array`.
    let variadic = variadic || parser.takes_old_spellings() && parser.take("variadic");
    Ok(FunctionArg { name, variadic, value: parser.parse_expr()? })
}
