//! Parses long texts within the memory budget.

use types::SqlResult;

/// Parses a text if there is memory for its tokens. The parser itself asks for that of its trees.
pub(crate) fn parse_within_budget<T>(sql: &str, parse: fn(&str) -> SqlResult<T>) -> SqlResult<T> {
    let _reserved = grammar::reserve_tokens(sql)?;
    parse(sql)
}
