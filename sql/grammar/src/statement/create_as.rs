//! CREATE TABLE … AS query.

use super::create_table::{behind_name, head, storage};
use crate::lookahead::Lookahead;
use crate::parts::plain_argument;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{node, query};
use sqlparser::ast::{
    ColumnDef, DataType, Ident, ObjectName, Query, Statement, TableFactor, WithData,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !is_next(parser) {
        return Ok(None);
    }

    let mut create = head(parser)?;
    // The columns have names only: their types come from the query.
    if *parser.ahead(0) == Token::LParen {
        let column =
            |name| ColumnDef { name, data_type: DataType::Unspecified, options: Vec::new() };
        create.columns = parser.name_list()?.into_iter().map(column).collect();
    }

    storage(parser, &mut create)?;

    parser.need("as")?;
    create.query = Some(match parser.take("execute") {
        true => Box::new(executed(parser)?),
        false => query::read(parser)?,
    });

    // WITH NO DATA creates the table without the rows of the query.
    let with_data = parser.take_with_data();
    create.with_data = with_data.map(|data| WithData { data, statistics: None });
    Ok(Some(Statement::CreateTable(create)))
}

/// `name (1, 'a')` behind EXECUTE, as a query over a function.
fn executed(parser: &mut Parser<'_>) -> Parsed<Query> {
    // The tree has no EXECUTE in place of a query, so it becomes a call in FROM.
    let name = ObjectName::from(vec![Ident::new(node::EXECUTE), parser.name()?]);
    let args = parser.optional_list(Parser::parse_expr)?;
    let args = args.into_iter().map(plain_argument);
    let relation = TableFactor::Function {
        lateral: false,
        name,
        args: args.collect(),
        with_ordinality: false,
        alias: None,
    };
    Ok(query::all_of(relation))
}

/// Whether a table is next and its rows come from a query: `CREATE TABLE t (a, b) AS …`.
fn is_next(parser: &Parser<'_>) -> bool {
    let Some(mut places) = behind_name(parser) else { return false };

    // Names alone in parentheses are no definitions.
    if *parser.ahead(places) == Token::LParen {
        while matches!(parser.ahead(places), Token::LParen | Token::Comma) {
            places += 2;
        }
        if *parser.ahead(places) != Token::RParen {
            return false;
        }
        places += 1;
    }

    // Options stand between the name and AS; nothing of a plain table does so without columns.
    let options = ["as", "using", "with", "on", "tablespace"];
    parser.is_any_ahead(places, &options)
}
