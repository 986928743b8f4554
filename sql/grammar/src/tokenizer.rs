//! From a text to its tokens. `sqlparser` reads most of them; where it gives up, functions of this crate read one.

use crate::dialect::Postgres;
use crate::locate::{self, Locator};
use crate::scanner::{self, Kind};
use crate::{continued, escape_string, escapes, numbers, operators, strings};
use sqlparser::tokenizer::{Location, Span, Token, TokenWithSpan, Tokenizer};
use types::SqlResult;

/// Reads a text with blanks and comments.
pub(crate) fn tokenize(sql: &str, locator: &Locator<'_>) -> SqlResult<Vec<TokenWithSpan>> {
    let mut tokens = escapes::join(continued::join(pieces(sql, locator)?)?, locator)?;

    // The tokenizer takes `1a` as a number and a word, which PostgreSQL refuses.
    numbers::normalize(sql, locator, &mut tokens)?;
    for TokenWithSpan { token, .. } in &mut tokens {
        shorten(token);
        strings::unify(token);
    }
    Ok(tokens)
}

/// The tokens of a text with blanks and comments, unchecked, for those who look for a word in it. `None` if it is invalid,
/// or if there is no memory for them: then [`types::memory::check`] fails for the rest of the statement.
pub fn raw_tokens(sql: &str) -> Option<Vec<TokenWithSpan>> {
    let _reserved = crate::reserve_tokens(sql).ok()?;
    pieces(sql, &Locator::new(sql)).ok()
}

/// The tokens as they stand in the text. A string may have several of them.
pub(crate) fn pieces(sql: &str, locator: &Locator<'_>) -> SqlResult<Vec<TokenWithSpan>> {
    let mut tokens = Vec::new();

    // What is still to be read begins here.
    let (mut from, mut start) = (0, Location::new(1, 1));
    let stops = stops(sql);
    loop {
        let known = tokens.len();
        let stop =
            stops.get(stops.partition_point(|stop| *stop <= from)).map_or(sql.len(), |at| *at);
        let mut tokenizer = Tokenizer::new(&Postgres, &sql[from..stop]);
        let outcome = tokenizer.tokenize_with_location_into_buf(&mut tokens);

        // The tokenizer counts lines and columns from the beginning of its text.
        for token in &mut tokens[known..] {
            let Span { start: first, end } = token.span;
            token.span = Span::new(moved(first, start), moved(end, start));
        }
        let Err(mut error) = outcome else {
            if stop == sql.len() {
                return Ok(tokens);
            }
            (from, start) = (stop, behind(&sql[from..stop], start));
            continue;
        };
        error.location = moved(error.location, start);

        let at = locator.byte(error.location);
        let (token, begin, end) = if let Some(operator) = operators::unread(&sql[from..at]) {
            // The tokenizer has read this operator and then stumbled over what follows.
            let column = error.location.column - operator.len() as u64;
            let begin = Location::new(error.location.line, column);
            (Token::CustomBinaryOperator(operator.to_owned()), begin, at)
        } else if let Some((text, body)) = escape_string::escaped(sql, at)? {
            // The closing quote does not belong to the body.
            (Token::EscapedStringLiteral(text), error.location, body.end + 1)
        } else {
            numbers::check(sql, locator, tokens.last().map_or(start, |last| last.span.end))?;
            return Err(locate::tokenizer_error(locator, &error));
        };

        start = behind(&sql[at..end], error.location);
        from = end;
        tokens.push(TokenWithSpan { token, span: Span::new(begin, start) });
    }
}

/// The offsets that the tokenizer must not read across. It would take the comment in `a||--b` for a part of the operator,
/// drop the character behind `&>`, and read `b"c"` as a string.
fn stops(sql: &str) -> Vec<usize> {
    if !["--", "/*", "&>", "b\"", "B\""].iter().any(|signs| sql.contains(signs)) {
        return Vec::new();
    }

    let stop = |token: scanner::Token<'_>| match (token.kind, &sql.as_bytes()[token.start..]) {
        (Kind::Symbol, [_, b'-', b'-', ..] | [_, b'/', b'*', ..]) => Some(token.end()),
        (Kind::Symbol, [b'&', b'>', ..]) => Some(token.end() + 1),
        (Kind::Word, [b'b' | b'B', b'"', ..]) => Some(token.end()),
        _ => None,
    };
    scanner::tokens(sql).filter_map(stop).collect()
}

/// The place in the whole text of a place in a part that begins at `start`.
fn moved(place: Location, start: Location) -> Location {
    match place.line {
        // Only the first line of a part may begin in the middle of a line.
        1 => Location::new(start.line, start.column + place.column - 1),
        line => Location::new(start.line + line - 1, place.column),
    }
}

/// The place behind a text that begins at `start`.
fn behind(text: &str, start: Location) -> Location {
    let column = |text: &str| text.chars().count() as u64;
    match text.rsplit_once('\n') {
        None => Location::new(start.line, start.column + column(text)),
        Some((before, last)) => {
            let lines = before.matches('\n').count() as u64 + 1;
            Location::new(start.line + lines, column(last) + 1)
        }
    }
}

/// Longer names are cut.
const NAME_BYTES_MAX: usize = 63;

fn shorten(token: &mut Token) {
    if let Token::Word(word) = token
        && word.value.len() > NAME_BYTES_MAX
    {
        let is_end = |at: &usize| word.value.is_char_boundary(*at);
        let end = (0..=NAME_BYTES_MAX).rev().find(is_end).unwrap_or_default();
        word.value.truncate(end);
    }
}

/// Names in a text that are too long, each as it is written and as it is cut.
pub fn cut_names(sql: &str) -> Vec<(String, String)> {
    // Hardly any text has such a name, and then it need not be read again. Many have long words in their strings: every
    // second piece between quotes is one.
    if !sql.split('\'').step_by(2).any(may_have_long_name) {
        return Vec::new();
    }

    let tokens = pieces(sql, &Locator::new(sql)).unwrap_or_default();
    let cut = |TokenWithSpan { mut token, .. }: TokenWithSpan| {
        let Token::Word(word) = &mut token else { return None };
        if word.quote_style.is_none() {
            word.value.make_ascii_lowercase();
        }
        let written = word.value.clone();
        shorten(&mut token);
        match token {
            Token::Word(word) if word.value != written => Some((written, word.value)),
            _ => None,
        }
    };
    tokens.into_iter().filter_map(cut).collect()
}

/// Whether a text without strings has a long word, or a long piece in double quotes.
fn may_have_long_name(text: &str) -> bool {
    let is_long = |part: &str| part.len() > NAME_BYTES_MAX;
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '$');
    words.any(is_long) || text.split('"').skip(1).step_by(2).any(is_long)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tokens::is_blank;

    #[test]
    fn long_names_are_told() {
        let (long, kept) = ("a".repeat(70), "a".repeat(63));
        let sql = format!("SELECT '{long}' AS {}, 1 AS b", long.to_uppercase());
        assert_eq!(cut_names(&sql), [(long, kept)]);
        assert!(cut_names("SELECT 1 AS a").is_empty());
    }

    #[test]
    fn the_text_goes_on_behind_what_the_tokenizer_does_not_read() {
        let sql = "select E'\\303\\251', a, E'\n\\303\\251'\n, b |> c";
        let locator = Locator::new(sql);
        let mut tokens = tokenize(sql, &locator).unwrap();
        tokens.retain(|token| !is_blank(&token.token));

        let text = |token: &TokenWithSpan| {
            &sql[locator.byte(token.span.start)..locator.byte(token.span.end)]
        };
        let texts: Vec<&str> = tokens.iter().map(text).collect();
        let (first, second) = ("E'\\303\\251'", "E'\n\\303\\251'");
        assert_eq!(texts, ["select", first, ",", "a", ",", second, ",", "b", "|>", "c"]);
        assert_eq!(tokens[1].token, Token::SingleQuotedString("é".to_owned()));
        assert_eq!(tokens[5].token, Token::SingleQuotedString("\né".to_owned()));
    }

    /// The rest of the text must not be read again for each of them.
    #[test]
    fn many_strings_with_bytes_are_read_at_once() {
        let sql = format!("select {}1", "E'\\303\\251',".repeat(30_000));
        assert_eq!(tokenize(&sql, &Locator::new(&sql)).unwrap().len(), 60_003);
    }
}
