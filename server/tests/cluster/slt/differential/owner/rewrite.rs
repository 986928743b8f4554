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
    let is_period = |at: usize| has(&pieces, at, &Token::Period);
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

/// The words without quotes, with blanks between them.
pub(super) fn words(sql: &str) -> String {
    pieces(sql).into_iter().map(|piece| piece.word).collect::<Vec<_>>().join(" ")
}

/// Whether there is this token at a place, which may lie outside.
fn has(pieces: &[Piece], at: usize, token: &Token) -> bool {
    pieces.get(at).is_some_and(|piece| piece.token == *token)
}

/// Names lose what stands in front of them, and quotes that they do not need.
pub(super) fn bare(sql: &str, keywords: &HashSet<String>) -> String {
    let (pieces, mut edits) = (pieces(sql), Vec::new());
    for (at, piece) in pieces.iter().enumerate() {
        let Token::Word(name) = &piece.token else { continue };
        let is_plain = name.value.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
        if has(&pieces, at + 1, &Token::Period)
            && !["excluded", "old", "new"].contains(&&*piece.word)
        {
            edits.push((piece.bytes.start..pieces[at + 1].bytes.end, String::new()));
        } else if is_plain && !keywords.contains(&name.value) {
            edits.push((piece.bytes.clone(), name.value.clone()));
        }
    }
    edited(sql, edits)
}

/// The places of the tokens that stand in an expression and are no alias or type.
fn value_places(pieces: &[Piece]) -> Vec<usize> {
    const WITH_VALUES: [&str; 7] = ["select", "where", "returning", "by", "having", "values", "on"];
    const OTHERS: [&str; 8] =
        ["from", "join", "into", "update", "using", "conflict", "insert", "set"];

    // Each open parenthesis remembers the clause around it.
    let (mut clause, mut around, mut places) = ("", Vec::new(), Vec::new());
    for (at, piece) in pieces.iter().enumerate() {
        let (own, before) = (piece.word.as_str(), at.wrapping_sub(1));
        match piece.token {
            Token::LParen => around.push(clause),
            Token::RParen => clause = around.pop().unwrap_or_default(),
            _ if WITH_VALUES.contains(&own) || OTHERS.contains(&own) => clause = own,
            _ => {}
        }

        let is_target = word(pieces, before) == "set" || has(pieces, before, &Token::Comma);
        let is_label = word(pieces, before) == "as" || has(pieces, before, &Token::DoubleColon);
        if (WITH_VALUES.contains(&clause) || clause == "set" && !is_target) && !is_label {
            places.push(at);
        }
    }
    places
}

/// A column of a relation in `public` that a statement names.
pub(super) struct Column {
    pub(super) relation: String,
    pub(super) name: String,
    pub(super) ty: String,
}

/// The places where expressions use a column. Of several with one name, the first is taken.
fn column_uses<'c>(pieces: &[Piece], columns: &'c [Column]) -> Vec<(usize, &'c Column)> {
    let goes_on = |at: usize| {
        [Token::Period, Token::LParen, Token::LBracket].iter().any(|next| has(pieces, at + 1, next))
    };
    let column = |at: usize| Some((at, columns.iter().find(|own| own.name == pieces[at].word)?));
    value_places(pieces).into_iter().filter(|at| !goes_on(*at)).filter_map(column).collect()
}

/// Columns are written `schema.table.column`, as query builders do.
pub(super) fn full_columns(sql: &str, columns: &[Column]) -> String {
    let (pieces, mut edits) = (pieces(sql), Vec::new());
    for (at, column) in column_uses(&pieces, columns) {
        let (first, prefix) = if !has(&pieces, at.wrapping_sub(1), &Token::Period) {
            (at, format!("public.{}.", column.relation))
        } else if columns.iter().any(|own| own.relation == word(&pieces, at.wrapping_sub(2)))
            && !has(&pieces, at.wrapping_sub(3), &Token::Period)
        {
            (at - 2, "public.".to_owned())
        } else {
            continue;
        };
        edits.push((pieces[first].bytes.start..pieces[first].bytes.start, prefix));
    }
    edited(sql, edits)
}

/// Columns are cast to their own types.
pub(super) fn with_casts(sql: &str, columns: &[Column]) -> String {
    let pieces = pieces(sql);
    let cast = |(at, column): (usize, &Column)| {
        (pieces[at].bytes.end..pieces[at].bytes.end, format!("::{}", column.ty))
    };
    edited(sql, column_uses(&pieces, columns).into_iter().map(cast).collect())
}

/// Whether a call of one of these functions begins at a place, without a schema.
fn is_call(pieces: &[Piece], at: usize, functions: &HashSet<String>) -> bool {
    functions.contains(&pieces[at].word)
        && has(pieces, at + 1, &Token::LParen)
        && !has(pieces, at.wrapping_sub(1), &Token::Period)
}

/// Calls of these functions get the schema `pg_catalog`.
pub(super) fn catalog_calls(sql: &str, functions: &HashSet<String>) -> String {
    let pieces = pieces(sql);
    let calls = (0..pieces.len()).filter(|at| is_call(&pieces, *at, functions));
    let starts = calls.map(|at| pieces[at].bytes.start);
    edited(sql, starts.map(|start| (start..start, "pg_catalog.".to_owned())).collect())
}

/// Each call of these functions in an expression moves into the FROM of a subquery.
pub(super) fn calls_in_from(sql: &str, functions: &HashSet<String>) -> String {
    let (pieces, mut edits) = (pieces(sql), Vec::new());
    for at in value_places(&pieces).into_iter().filter(|at| is_call(&pieces, *at, functions)) {
        let mut depth = 0;
        let last = pieces[at + 1..].iter().find(|piece| {
            depth +=
                i32::from(piece.token == Token::LParen) - i32::from(piece.token == Token::RParen);
            depth == 0
        });
        let Some(last) = last else { continue };

        let (start, end) = (pieces[at].bytes.start, last.bytes.end);
        edits.push((start..start, "(SELECT probe FROM ".to_owned()));
        edits.push((end..end, " probe)".to_owned()));
    }
    edited(sql, edits)
}

/// The relation that an INSERT, UPDATE, DELETE or MERGE names.
pub(super) fn target(sql: &str) -> Option<&str> {
    let pieces = pieces(sql);
    let is_keyword = |at: &usize| ["into", "from", "only"].contains(&word(&pieces, *at));
    let first = (1..pieces.len()).find(|at| !is_keyword(at))?;
    let last = (first..).step_by(2).find(|at| !has(&pieces, at + 1, &Token::Period))?;
    Some(&sql[pieces[first].bytes.start..pieces.get(last)?.bytes.end])
}

#[test]
fn columns_and_calls_are_respelled() {
    let set = |words: &str| words.split(' ').map(str::to_owned).collect::<HashSet<_>>();
    let columns = [Column { relation: "t".into(), name: "a".into(), ty: "integer".into() }];
    let sql = "UPDATE ONLY s.t SET a = f(f(a)) WHERE t.a = 1";

    assert_eq!(target(sql), Some("s.t"));
    assert_eq!(bare("SELECT s.t.\"a\", \"from\"", &set("from")), "SELECT a, \"from\"");
    assert_eq!(
        full_columns(sql, &columns),
        "UPDATE ONLY s.t SET a = f(f(public.t.a)) WHERE public.t.a = 1"
    );
    assert_eq!(
        with_casts(sql, &columns),
        "UPDATE ONLY s.t SET a = f(f(a::integer)) WHERE t.a::integer = 1"
    );
    assert_eq!(catalog_calls("SELECT f(s.f(f))", &set("f")), "SELECT pg_catalog.f(s.f(f))");
    assert_eq!(
        calls_in_from("SELECT f(f(1)) FROM f(2)", &set("f")),
        "SELECT (SELECT probe FROM f((SELECT probe FROM f(1) probe)) probe) FROM f(2)"
    );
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
