//! WITH, and what recursive queries may have behind them: SEARCH and CYCLE.

use crate::ast::{Cte, Cycle, Expr, Search, TableAlias, TokenSpan, With};
use crate::expr::infix;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// The WITH clause.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<With> {
    let keyword = TokenSpan(parser.next_span());
    parser.need("with")?;
    let recursive = parser.take("recursive");
    Ok(With { keyword, recursive, cte_tables: parser.list(common_table)? })
}

fn common_table(parser: &mut Parser<'_>) -> Parsed<Cte> {
    let name = parser.name()?;
    let columns = parser.optional_list(Words::name)?;

    // The columns have names only: their types come from the query.
    let columns = columns.into_iter().map(Into::into).collect();

    parser.need("as")?;

    // MATERIALIZED runs the query on its own, so that it runs once for all that read it.
    let materialized = parser.take_one(&[("materialized", true), ("not materialized", false)]);

    let query = parser.parenthesized(query::read_or_write)?;
    let search = parser.clause("search", search)?;
    let cycle = parser.clause("cycle", cycle)?;
    Ok(Cte { alias: TableAlias { name, columns }, materialized, query, search, cycle })
}

/// `DEPTH FIRST BY a, b SET order` behind SEARCH.
fn search(parser: &mut Parser<'_>) -> Parsed<Search> {
    let depth_first = parser.need_one(&[("depth first", true), ("breadth first", false)])?;
    parser.need("by")?;
    let by = parser.list(Words::name)?;
    parser.need("set")?;
    Ok(Search { depth_first, by, column: parser.name()? })
}

/// `a, b SET is_cycle [TO value DEFAULT value] USING path` behind CYCLE.
fn cycle(parser: &mut Parser<'_>) -> Parsed<Cycle> {
    let columns = parser.list(Words::name)?;
    parser.need("set")?;
    let mark = parser.name()?;
    let values = parser.clause("to", mark_values)?;
    parser.need("using")?;
    Ok(Cycle { columns, mark, values, path: parser.name()? })
}

/// `value DEFAULT value`: the mark of a row that comes again, and that of the others.
fn mark_values(parser: &mut Parser<'_>) -> Parsed<(Expr, Expr)> {
    let to = mark_value(parser)?;
    parser.need("default")?;
    Ok((to, mark_value(parser)?))
}

/// PostgreSQL takes constants only, but prints them with a cast.
fn mark_value(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let value = parser.parse_prefix()?;
    if parser.consume_token(&Token::DoubleColon) { infix::cast(parser, value) } else { Ok(value) }
}
