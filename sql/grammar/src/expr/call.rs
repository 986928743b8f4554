//! Calls: arguments, and what aggregates and window functions have behind them.

use super::{prefix, sort_key, window};
use crate::node;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    DuplicateTreatment, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgOperator,
    FunctionArgumentClause, FunctionArgumentList, FunctionArguments, ObjectName, OrderByExpr,
    WindowType,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// A call behind the function's name.
pub(super) fn read(parser: &mut Parser<'_>, name: ObjectName) -> Parsed<Function> {
    let args = parser.parenthesized(arguments)?;

    // `percentile_cont(0.5) WITHIN GROUP (ORDER BY a)`
    let within_group = match parser.take("within group") {
        true => parser.parenthesized(order_by)?,
        false => Vec::new(),
    };

    let filter = filter(parser)?;
    let over = over(parser)?;

    Ok(Function {
        name,
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(args),
        within_group,
        filter,
        // PostgreSQL has no IGNORE NULLS.
        null_treatment: None,
        over,
    })
}

/// `count(*) FILTER (WHERE a > 0)`
fn filter(parser: &mut Parser<'_>) -> Parsed<Option<Box<Expr>>> {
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
fn over(parser: &mut Parser<'_>) -> Parsed<Option<WindowType>> {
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

/// What stands between the parentheses of a call.
pub(crate) fn arguments(parser: &mut Parser<'_>) -> Parsed<FunctionArgumentList> {
    let mut list =
        FunctionArgumentList { duplicate_treatment: None, args: Vec::new(), clauses: Vec::new() };
    match parser.ahead(0) {
        Token::RParen => return Ok(list),
        // The star of `count(*)` stands alone.
        Token::Mul => {
            parser.advance_token();
            list.args.push(FunctionArg::Unnamed(FunctionArgExpr::Wildcard));
            return Ok(list);
        }
        _ => {}
    }

    // `count(DISTINCT a)` counts equal values once; ALL is the default.
    list.duplicate_treatment = parser
        .take_one(&[("distinct", DuplicateTreatment::Distinct), ("all", DuplicateTreatment::All)]);
    list.args = parser.list(argument)?;

    // An aggregate takes its rows in this order: `array_agg(a ORDER BY b)`.
    if parser.is_ahead(0, "order") {
        list.clauses.push(FunctionArgumentClause::OrderBy(order_by(parser)?));
    }
    Ok(list)
}

/// `value`, `VARIADIC array`, `name => value`, `VARIADIC name => array`, `table.*`.
fn argument(parser: &mut Parser<'_>) -> Parsed<FunctionArg> {
    let is_name = matches!(parser.ahead(2), Token::RArrow | Token::Assignment);
    let is_variadic = is_name && parser.take("variadic");

    // `name := value` is the older spelling of `name => value`.
    let operator = match parser.ahead(1) {
        Token::RArrow => Some(FunctionArgOperator::RightArrow),
        Token::Assignment => Some(FunctionArgOperator::Assignment),
        _ => None,
    };

    match operator {
        Some(operator) => {
            let name = parser.label()?;
            parser.advance_token();
            let arg = match argument_value(parser)? {
                FunctionArgExpr::Expr(array) if is_variadic => {
                    FunctionArgExpr::Expr(node::variadic(array))
                }
                arg => arg,
            };
            Ok(FunctionArg::Named { name, arg, operator })
        }
        None => argument_value(parser).map(FunctionArg::Unnamed),
    }
}

fn argument_value(parser: &mut Parser<'_>) -> Parsed<FunctionArgExpr> {
    Ok(match prefix::last_argument(parser)? {
        // `row_to_json(t.*)` passes the whole row.
        Expr::QualifiedWildcard(table, _) => FunctionArgExpr::QualifiedWildcard(table),
        value => FunctionArgExpr::Expr(value),
    })
}
