//! Memory for the tokens of a long text. The tokenizer cannot be interrupted, so they are counted first.

use grammar::TokenWithSpan;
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
    let (mut rest, mut count) = (sql, 0);
    while !rest.is_empty() {
        rest = &rest[token_length(rest)..];
        count += 1;
    }
    count
}

fn token_length(text: &str) -> usize {
    let through = |from: usize, end: &str| {
        text[from..].find(end).map_or(text.len(), |at| from + at + end.len())
    };
    let word_end = |from: usize| {
        let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || byte > 127;
        from + text.bytes().skip(from).take_while(|byte| is_letter(*byte)).count()
    };

    match text.as_bytes() {
        [b'\'', ..] => through(1, "'"),
        [b'"', ..] => through(1, "\""),
        [b'-', b'-', ..] => through(2, "\n"),
        [b'/', b'*', ..] => through(2, "*/"),
        [b'e' | b'E', b'\'', body @ ..] => 2 + escaped_length(body),
        [b'$', ..] if text[word_end(1)..].starts_with('$') => {
            let tag = &text[..=word_end(1)];
            through(tag.len(), tag)
        }
        _ => word_end(0).max(1),
    }
}

/// The bytes of a string with backslashes, with its closing quote.
fn escaped_length(body: &[u8]) -> usize {
    let mut at = 0;
    loop {
        match &body[at..] {
            [] => return at,
            [b'\\', _, ..] | [b'\'', b'\'', ..] => at += 2,
            [b'\'', ..] => return at + 1,
            _ => at += 1,
        }
    }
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

    #[test]
    fn what_is_not_closed_is_one_token() {
        for sql in ["'a b", "$x$ a b", r"e'a \", "/* é", "$"] {
            assert_eq!(count_tokens(sql), 1, "{sql}");
        }
    }
}
