//! Memory for the tokens of a long text. The tokenizer cannot be interrupted, so they are counted first.

use crate::TokenWithSpan;
use crate::scanner::{self, Kind};
use types::SqlResult;
use types::memory::{Reservation, reserve};

/// A token is in two lists at a time, and may have a string.
const TOKEN_BYTES: usize = 2 * size_of::<TokenWithSpan>() + 16;

/// Sets aside what the tokens of a text will take.
pub fn reserve_tokens(sql: &str) -> SqlResult<Reservation> {
    Ok(reserve(count_tokens(sql) * TOKEN_BYTES + 3 * sql.len())?)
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
            let tokens = crate::raw_tokens(sql).unwrap();
            assert_eq!(count_tokens(sql), tokens.len(), "{sql}");
        }
    }
}
