//! Other spellings of a statement. They work on tokens, so that they share no mistake with our parser; PostgreSQL
//! says whether the result is valid.

use grammar::{Locator, Token};
use std::collections::HashSet;
use std::ops::Range;

/// A token that is no blank and no comment.
struct Piece {
    token: Token,
    bytes: Range<usize>,
    /// The folded text of a word without quotes; otherwise empty.
    word: String,
}

fn pieces(sql: &str) -> Vec<Piece> {
    let locator = Locator::new(sql);
    let tokens = grammar::raw_tokens(sql).unwrap_or_default().into_iter();
    let piece = |found: grammar::TokenWithSpan| Piece {
        bytes: locator.byte(found.span.start)..locator.byte(found.span.end),
        word: match &found.token {
            Token::Word(word) if word.quote_style.is_none() => word.value.to_ascii_lowercase(),
            _ => String::new(),
        },
        token: found.token,
    };
    tokens.filter(|found| !matches!(found.token, Token::Whitespace(_))).map(piece).collect()
}

/// The word at a place, which may lie outside.
fn word(pieces: &[Piece], at: usize) -> &str {
    pieces.get(at).map_or("", |piece| &piece.word)
}

/// A text with some of its bytes replaced.
fn edited(sql: &str, mut edits: Vec<(Range<usize>, String)>) -> String {
    edits.sort_by_key(|(bytes, _)| bytes.start);
    let (mut out, mut copied) = (String::new(), 0);
    for (bytes, text) in edits {
        out += &sql[copied..bytes.start];
        out += &text;
        copied = bytes.end;
    }
    out + &sql[copied..]
}

/// Every word that is no keyword gets quotes.
pub(super) fn quoted(sql: &str, keywords: &HashSet<String>) -> String {
    let names = pieces(sql).into_iter();
    let names = names.filter(|piece| !piece.word.is_empty() && !keywords.contains(&piece.word));
    edited(sql, names.map(|piece| (piece.bytes, format!("\"{}\"", piece.word))).collect())
}

/// Every SELECT and VALUES gets parentheses. WITH, ORDER BY, LIMIT and FOR UPDATE stay outside.
pub(super) fn parenthesized(sql: &str) -> String {
    let pieces = pieces(sql);
    let mut edits = Vec::new();
    for at in (0..pieces.len()).filter(|at| begins_query(&pieces, *at)) {
        let (start, end) = (pieces[at].bytes.start, pieces[last_of_query(&pieces, at)].bytes.end);
        edits.extend([(start..start, "(".to_owned()), (end..end, ")".to_owned())]);
    }
    edited(sql, edits)
}

fn begins_query(pieces: &[Piece], at: usize) -> bool {
    let before = word(pieces, at.wrapping_sub(1));
    match word(pieces, at) {
        "select" => !["grant", "revoke", "on"].contains(&before),
        "values" => {
            !["for", "default"].contains(&before)
                && pieces.get(at + 1).is_some_and(|next| next.token == Token::LParen)
        }
        _ => false,
    }
}

/// The place of the last token of the SELECT or VALUES that begins at a place.
fn last_of_query(pieces: &[Piece], first: usize) -> usize {
    const BEHIND: [&str; 9] =
        ["union", "intersect", "except", "order", "limit", "offset", "fetch", "for", "returning"];
    const BEHIND_WITH: [&str; 5] = ["check", "local", "cascaded", "data", "no"];

    let mut depth = 0;
    for (at, piece) in pieces.iter().enumerate().skip(first + 1) {
        depth += i32::from(piece.token == Token::LParen) - i32::from(piece.token == Token::RParen);
        let next = word(pieces, at + 1);
        let is_behind = piece.token == Token::SemiColon
            || BEHIND.contains(&piece.word.as_str())
            || (piece.word == "on" && next == "conflict")
            || (piece.word == "with" && BEHIND_WITH.contains(&next));
        if depth < 0 || (depth == 0 && is_behind) {
            return at - 1;
        }
    }
    pieces.len() - 1
}

/// Relations, types and functions get the schema `public`: those of these names, and the one that is created.
pub(super) fn qualified(
    sql: &str,
    relations: &HashSet<String>,
    others: &HashSet<String>,
) -> String {
    const BEFORE_RELATION: [&str; 11] = [
        "from",
        "join",
        "into",
        "update",
        "using",
        "on",
        "of",
        "only",
        "references",
        "partition",
        "truncate",
    ];

    let pieces = pieces(sql);
    let is_period = |at: usize| pieces.get(at).is_some_and(|piece| piece.token == Token::Period);
    let is_name = |at: &usize| {
        let (own, before) = (&pieces[*at].word, word(&pieces, at.wrapping_sub(1)));
        let is_relation = (relations.contains(own) && BEFORE_RELATION.contains(&before))
            || (["table", "view"].contains(&before) && !["", "if", "only"].contains(&own.as_str()));
        (is_relation || others.contains(own))
            && !is_period(at + 1)
            && !is_period(at.wrapping_sub(1))
    };
    let starts = (0..pieces.len()).filter(is_name).map(|at| pieces[at].bytes.start);
    edited(sql, starts.map(|start| (start..start, "public.".to_owned())).collect())
}

#[test]
fn statements_are_respelled() {
    let set = |words: &str| words.split(' ').map(str::to_owned).collect::<HashSet<_>>();
    assert_eq!(quoted("SET Search_Path TO 'a b'", &set("set to")), "SET \"search_path\" TO 'a b'");
    assert_eq!(
        parenthesized("INSERT INTO t SELECT (SELECT 1) UNION VALUES (2) LIMIT 1 RETURNING a"),
        "INSERT INTO t (SELECT ((SELECT 1))) UNION (VALUES (2)) LIMIT 1 RETURNING a"
    );
    assert_eq!(
        qualified("CREATE VIEW v AS SELECT t.a, f(t) FROM t", &set("t"), &set("f")),
        "CREATE VIEW public.v AS SELECT t.a, public.f(t) FROM public.t"
    );
}
