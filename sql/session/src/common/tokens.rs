//! Memory for the tokens of a long text. The tokenizer cannot be interrupted, so they are counted first.

use grammar::TokenWithSpan;
use grammar::scanner::{self, Kind};
use types::SqlResult;
use types::memory::reserve;

/// A token is in two lists at a time, and may have a string.
const TOKEN_BYTES: usize = 2 * size_of::<TokenWithSpan>() + 16;

/// Parses a text if there is memory for its tokens. The parser itself asks for that of its trees.
pub(crate) fn parse_within_budget<T>(sql: &str, parse: fn(&str) -> SqlResult<T>) -> SqlResult<T> {
    let _reserved = reserve(count_tokens(sql) * TOKEN_BYTES + 3 * sql.len())?;
    parse(sql)
}

/// About how many tokens a text has. Each blank is one.
fn count_tokens(sql: &str) -> usize {
    let count = |token: scanner::Token<'_>| match token.kind {
        Kind::Space => token.text.len(),
        _ => 1,
    };
    scanner::tokens(sql).map(count).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_is_that_of_the_tokenizer() {
        for sql in [
            "insert into t values (1, 'a, b, c'), (22,'ü é')",
            "select \"a b\", größe, 2 /* it's, no, string */ , 3 -- nor ' this",
            r"select E'a\', b '' \é c', 1, 2",
            "do $body$ select $$ 1, 2 $$ $body$; select $$ ' $$, 1",
        ] {
            let tokens = grammar::raw_tokens(sql).unwrap();
            assert_eq!(count_tokens(sql), tokens.len(), "{sql}");
        }
    }
}
