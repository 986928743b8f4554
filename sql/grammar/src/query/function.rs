//! Functions in FROM, ROWS FROM, and what stands behind them.

use super::from::alias;
use crate::expr::{arguments, prefix, special};
use crate::lookahead::Lookahead;
use crate::node::{self, CAST, ROWS_FROM};
use crate::parts::{ident_or_empty, last_ident, plain_argument};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    DataType, FunctionArg, Ident, ObjectName, TableAlias, TableAliasColumnDef, TableFactor,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// Whether a call comes next: a name, with a schema or not, and a parenthesis.
pub(super) fn is_function(parser: &Parser<'_>) -> bool {
    // The function may have a schema: `s.f(1)`.
    *parser.ahead(parser.end_of_name(0)) == Token::LParen && !parser.is_ahead(0, "only")
        || special::is_in_from(parser)
}

/// `f(…) [WITH ORDINALITY] [alias]`.
pub(super) fn function(parser: &mut Parser<'_>, lateral: bool) -> Parsed<TableFactor> {
    if parser.is_ahead(0, "xmltable") {
        return xml_table(parser);
    }
    let (name, args) = call(parser)?;
    let with_ordinality = parser.take("with ordinality");
    let alias = function_alias(parser, &name)?;
    Ok(TableFactor::Function { lateral, name, args, with_ordinality, alias })
}

fn call(parser: &mut Parser<'_>) -> Parsed<(ObjectName, Vec<FunctionArg>)> {
    let span = parser.next_span();

    // `SELECT * FROM CAST('a' AS text)` takes the value as a table of one row.
    if special::is_in_from(parser) {
        let value = special::in_from(parser)?;
        let name = ObjectName::from(vec![Ident::with_span(span, CAST)]);
        return Ok((name, vec![plain_argument(value)]));
    }

    let is_name = prefix::is_function(parser) || *parser.ahead(1) == Token::LParen;
    let first = if is_name { parser.label()? } else { parser.name()? };
    let name = parser.rest_of_name(first)?;
    let args = parser.parenthesized(arguments)?.args;
    Ok((name, args))
}

/// `ROWS FROM (f(…) [AS (a int, …)], …) [WITH ORDINALITY] [alias]`.
pub(super) fn rows_from(parser: &mut Parser<'_>, lateral: bool) -> Parsed<TableFactor> {
    let span = parser.next_span();
    parser.need("rows from")?;
    let args = parser.parenthesized_list(row_source)?;

    // WITH ORDINALITY adds a column that numbers the rows.
    let with_ordinality = parser.take("with ordinality");
    let alias = alias(parser)?;
    let name = ObjectName::from(vec![Ident::with_span(span, ROWS_FROM)]);
    Ok(TableFactor::Function { lateral, name, args, with_ordinality, alias })
}

/// One function of ROWS FROM.
fn row_source(parser: &mut Parser<'_>) -> Parsed<FunctionArg> {
    let (name, args) = call(parser)?;

    // A function that returns records needs its columns here: `f() AS (a int)`.
    let columns = parser.clause("as", |parser| parser.parenthesized_list(column_definition))?;
    Ok(node::row_source(name, args, columns.unwrap_or_default()))
}

/// The alias of a function, which may define its columns: `AS t (a int, b text)`, `AS (a int)`.
fn function_alias(parser: &mut Parser<'_>, function: &ObjectName) -> Parsed<Option<TableAlias>> {
    if parser.is_ahead(0, "as") && *parser.ahead(1) == Token::LParen {
        parser.advance_token();
        let columns = parser.parenthesized_list(column_definition)?;
        // Without an alias the rows are called like the function.
        let name = ident_or_empty(last_ident(function));
        return Ok(Some(TableAlias { explicit: true, name, columns, at: None }));
    }
    alias(parser)
}

pub(super) fn column_definition(parser: &mut Parser<'_>) -> Parsed<TableAliasColumnDef> {
    let name = parser.name()?;
    let mut data_type = parser.parse_data_type()?;
    if let Some(collation) = parser.clause("collate", Words::qualified_name)? {
        data_type = DataType::Collate(Box::new(data_type), collation);
    }
    Ok(TableAliasColumnDef { name, data_type: Some(data_type) })
}

/// XMLTABLE, as a function with a list of column definitions. It may always read the tables in front of it.
fn xml_table(parser: &mut Parser<'_>) -> Parsed<TableFactor> {
    let word = parser.label()?;
    let (args, mut columns) = parser.parenthesized(crate::expr::xml::table)?;
    let (name, given) = alias(parser)?
        .map_or_else(|| (word.clone(), Vec::new()), |alias| (alias.name, alias.columns));
    if given.len() > columns.len() {
        return parser.refuse(
            parser.index(),
            &format!(
                "XMLTABLE function has {} columns available but {} columns specified",
                columns.len(),
                given.len()
            ),
        );
    }
    columns.iter_mut().zip(given).for_each(|(column, given)| column.name = given.name);

    let alias = Some(TableAlias { explicit: true, name, columns, at: None });
    let name = ObjectName::from(vec![Ident::with_quote_and_span('"', word.span, "xml.table")]);
    Ok(TableFactor::Function { lateral: true, name, args, with_ordinality: false, alias })
}
