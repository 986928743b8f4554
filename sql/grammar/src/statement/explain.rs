//! EXPLAIN with its options.

use crate::expr::option_value;
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{DescribeAlias, Statement, UtilityOption};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("explain") {
        return Ok(None);
    }
    // The parenthesis may also belong to the query that is explained.
    let has_options = *parser.ahead(0) == Token::LParen && !crate::query::is_next(parser);
    let options = match has_options {
        true => Some(parser.parenthesized_list(option)?),
        false => None,
    };

    // Without parentheses these two come in this order alone.
    let analyze = !has_options && parser.take_any(&["analyze", "analyse"]);
    let verbose = !has_options && parser.take("verbose");
    Ok(Some(Statement::Explain {
        describe_alias: DescribeAlias::Explain,
        analyze,
        verbose,
        query_plan: false,
        estimate: false,
        statement: Box::new(parser.parse_statement()?),
        format: None,
        options,
    }))
}

/// `ANALYZE`, `COSTS off`, `FORMAT json`.
fn option(parser: &mut Parser<'_>) -> Parsed<UtilityOption> {
    let name = parser.label()?;
    let arg = if parser.is_end_of_item() { None } else { Some(option_value(parser)?) };
    Ok(UtilityOption { name, arg })
}
