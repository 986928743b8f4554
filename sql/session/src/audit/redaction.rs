//! Keeps passwords and keys out of the log. **Only the secret itself goes**, so that no statement can hide its other values
//! or its code by what it says in a comment or a string. Unlike in pgaudit the rest stays: `SUPERUSER` may follow.
//!
//! It works on tokens, since the text may be invalid, or code in a string. A secret is
//!
//! * the constant behind PASSWORD or CONNECTION in CREATE or ALTER of a role, a user mapping, a server or a subscription,
//! * what `format` or `||` add to a string that ends such a command, and the constants that its code assigns to variables,
//! * an argument of `sharddb.backup` or its kin, and the key in a URL.

use crate::monitor::fingerprint::{Kind, token};
use crate::monitor::statements::redaction::{FUNCTIONS, KEYWORDS};
use std::borrow::Cow;

const REDACTED: &str = "<REDACTED>";

/// How many levels of quoted code are searched, as in `DO $$ … EXECUTE '…' … $$`.
const DEPTH_MAX: usize = 4;

const OBJECTS: [&str; 5] = ["role", "user", "group", "server", "subscription"];
const URL_KEY: &str = "secret_access_key=";

/// A text without its secrets.
#[derive(Default)]
pub(crate) struct Redacted<'a> {
    pub(crate) text: Cow<'a, str>,
    /// The numbers of the parameters that stand in the place of one.
    parameters: Vec<usize>,
    /// A variable does. Those of PL/pgSQL are parameters without a number in the text.
    has_variable: bool,
    /// It is a command whose secret is still to be added.
    is_template: bool,
}

impl Redacted<'_> {
    pub(crate) fn has_secret(&self) -> bool {
        matches!(self.text, Cow::Owned(_)) || self.has_variable || !self.parameters.is_empty()
    }

    /// What the log shows of a parameter, by its number from 1.
    pub(crate) fn parameter<'v>(&self, number: usize, value: &'v str) -> Cow<'v, str> {
        match self.has_variable || self.parameters.contains(&number) {
            true => REDACTED.into(),
            false => redact(value).text,
        }
    }
}

pub(crate) fn redact(sql: &str) -> Redacted<'_> {
    let mut redacted = search(sql, DEPTH_MAX);
    if let Cow::Owned(text) = &mut redacted.text {
        text.truncate(text.trim_end().trim_end_matches(';').len());
    }
    redacted
}

/// A token that is no blank, and its place.
struct Token<'a> {
    kind: Kind,
    text: &'a str,
    start: usize,
}

impl Token<'_> {
    fn is(&self, words: &[&str]) -> bool {
        let word = self.text.trim_matches('"');
        words.iter().any(|own| own.eq_ignore_ascii_case(word))
    }

    fn is_string(&self) -> bool {
        self.kind == Kind::Body || self.kind == Kind::Constant && self.text.contains('\'')
    }

    fn is_word(&self) -> bool {
        self.kind == Kind::QuotedName
            || self.kind == Kind::Other
                && self.text.starts_with(|c: char| c.is_alphabetic() || c == '_')
    }
}

fn tokens(sql: &str) -> Vec<Token<'_>> {
    let (mut out, mut start) = (Vec::new(), 0);
    while start < sql.len() {
        let (kind, length) = token(&sql.as_bytes()[start..]);
        let end = sql.ceil_char_boundary(start + length);
        if kind != Kind::Blank {
            out.push(Token { kind, text: &sql[start..end], start });
        }
        start = end;
    }
    out
}

fn search(sql: &str, depth: usize) -> Redacted<'_> {
    // Few texts are worth cutting into tokens.
    let (mut out, lower) =
        (Redacted { text: sql.into(), ..Redacted::default() }, sql.to_ascii_lowercase());
    if !KEYWORDS.iter().chain(&FUNCTIONS).chain(&[URL_KEY]).any(|word| lower.contains(*word)) {
        return out;
    }

    let tokens = tokens(sql);
    let inner = |own: &Token<'_>| (own.is_string() && depth > 0).then(|| in_string(own, depth));
    let inner: Vec<Option<(Option<String>, bool)>> = tokens.iter().map(inner).collect();
    let mut is_secret = vec![false; tokens.len()];
    out.is_template = mark_commands(&tokens, &mut is_secret);
    mark_calls(&tokens, &mut is_secret);
    for at in (0..tokens.len()).filter(|at| matches!(inner[*at], Some((_, true)))) {
        mark_additions(&tokens, at, &mut is_secret);
    }

    let (mut text, mut copied) = (String::new(), 0);
    for ((own, inner), is_secret) in tokens.iter().zip(inner).zip(is_secret) {
        let number = own.text.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        out.parameters.extend(number.filter(|_| is_secret));
        out.has_variable |= is_secret && own.is_word();

        let new = match is_secret && own.is_string() {
            true => Some(REDACTED.to_owned()),
            false => inner.and_then(|(new, _)| new),
        };
        if let Some(new) = new {
            text = text + &sql[copied..own.start] + &new;
            copied = own.start + own.text.len();
        }
    }
    if copied > 0 {
        out.text = (text + &sql[copied..]).into();
    }
    out.has_variable &=
        !tokens.iter().any(|own| own.kind == Kind::Constant && own.text.starts_with('$'));
    if let Some(text) = without_url_keys(&out.text) {
        out.text = text.into();
    }
    out
}

/// The string constant without its secrets, if it has any, and whether it is a template.
fn in_string(own: &Token<'_>, depth: usize) -> (Option<String>, bool) {
    let is_body = own.kind == Kind::Body;
    let opening = match is_body {
        true => own.text[1..].find('$').map(|at| at + 2),
        false => own.text.find('\'').map(|at| at + 1),
    };
    let Some((open, rest)) = opening.map(|at| own.text.split_at(at)) else { return (None, false) };
    let close = if is_body { open } else { "'" };
    let content = rest.strip_suffix(close).unwrap_or(rest);

    let code = match open {
        "'" => content.replace("''", "'"),
        _ if is_body => content.to_owned(),
        _ => content.replace("\\'", "'").replace("''", "'"),
    };
    let found = search(&code, depth - 1);
    let new = match found.text {
        Cow::Borrowed(_) => None,
        Cow::Owned(new) if is_body => Some(format!("{open}{new}{close}")),
        Cow::Owned(new) => Some(format!("{open}{}{close}", new.replace('\'', "''"))),
    };
    (new, found.is_template)
}

/// Marks what follows PASSWORD and CONNECTION in commands. True if the secret of one is missing.
fn mark_commands(tokens: &[Token<'_>], is_secret: &mut [bool]) -> bool {
    let (mut is_in_command, mut is_template) = (false, false);
    for (at, own) in tokens.iter().enumerate() {
        let rest = &tokens[at + 1..];
        is_in_command &= own.text != ";";
        is_in_command |=
            own.is(&["create", "alter"]) && rest.first().is_some_and(|next| next.is(&OBJECTS));

        // The string in front of `|| ' PASSWORD '` has the begin of the command.
        let is_continued = at == 0 && tokens.len() <= 2 && own.start > 0;
        if !(is_in_command || is_continued) || !own.is(&KEYWORDS) {
            continue;
        }

        // A constant may be `U&'…'`, and go on in the next line.
        let is_part = |next: &&Token<'_>| next.is_string() || next.is(&["u", "&"]);
        let parts = rest.iter().take_while(is_part).enumerate();
        parts.for_each(|(place, part)| {
            is_secret[at + 1 + place] |= part.is_string() && part.text != "'"
        });
        is_template |= rest
            .first()
            .is_none_or(|next| ["%", "'"].contains(&next.text) || next.text.starts_with("'%"));
    }
    is_template
}

/// Marks the arguments of `sharddb.backup` and its kin.
fn mark_calls(tokens: &[Token<'_>], is_secret: &mut [bool]) {
    for (at, pair) in tokens.windows(2).enumerate() {
        if !pair[0].is(&FUNCTIONS) || pair[1].text != "(" {
            continue;
        }

        // The schema may come from the search path. A table may have the same name.
        let is_call = match &tokens[..at] {
            [.., schema, dot] if dot.text == "." => schema.is(&["sharddb"]),
            [.., word] => !word.is(&["into", "table", "copy", "references"]),
            [] => true,
        };
        if is_call {
            mark_until(tokens, at + 2, is_secret, |_| false);
        }
    }
}

/// Marks what is added to the template at a place, directly or through variables.
fn mark_additions(tokens: &[Token<'_>], at: usize, is_secret: &mut [bool]) {
    match (&tokens[..at], &tokens[at + 1..]) {
        ([.., name, open], _) if name.is(&["format", "concat"]) && open.text == "(" => {
            mark_until(tokens, at + 1, is_secret, |_| false);
        }
        (_, [next, ..]) if next.text == "|" => mark_until(tokens, at + 1, is_secret, |place| {
            let is_operand = ["|", ".", ":"].contains(&tokens[place - 1].text);
            tokens[place].text == "," || tokens[place].is_word() && !is_operand
        }),
        _ => return,
    }

    for (place, three) in tokens[..at].windows(3).enumerate() {
        let is_assigned = (three[0].text, three[1].text) == (":", "=") || three[1].is(&["default"]);
        is_secret[place + 2] |= is_assigned && three[2].is_string();
    }
}

/// Marks tokens up to the end of the statement or of the parentheses around them, or up to a place outside of further
/// parentheses that `is_end` accepts.
fn mark_until(
    tokens: &[Token<'_>],
    from: usize,
    is_secret: &mut [bool],
    is_end: impl Fn(usize) -> bool,
) {
    let mut depth = 0_usize;
    for (at, own) in tokens.iter().enumerate().skip(from) {
        match own.text {
            ";" => return,
            ")" if depth == 0 => return,
            _ if depth == 0 && is_end(at) => return,
            ")" => depth -= 1,
            "(" => depth += 1,
            _ => is_secret[at] = true,
        }
    }
}

fn without_url_keys(text: &str) -> Option<String> {
    let mut parts = text.split(URL_KEY);
    let mut out = parts.next()?.to_owned();
    for part in parts {
        let end = part.find(|c: char| c.is_whitespace() || "&'\"$".contains(c));
        out = out + URL_KEY + REDACTED + &part[end.unwrap_or(part.len())..];
    }
    (out != text).then_some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_go_and_all_else_stays() {
        for sql in [
            "ALTER ROLE r PASSWORD E'hush' VALID UNTIL 'kept'",
            "CREATE USER kept /* */ PASSWORD U&'hush'\n'hush'",
            "CREATE SUBSCRIPTION s CONNECTION 'password=hush' PUBLICATION p WITH (slot_name = 'kept')",
            "SELECT \"sharddb\" . RESTORE ('hush', passphrase => lower($$hush$$)), 'kept'",
            "SELECT 'kept', backup('a', true, true, 'hush",
            "EXECUTE nightly('s3://b?secret_access_key=hush&region=kept')",
            "DO $a$ BEGIN EXECUTE 'ALTER ROLE r PASSWORD ''hush'''; PERFORM 'kept'; END $a$",
            "DO $$ BEGIN EXECUTE format('ALTER ROLE %I PASSWORD %L', r, 'hush'); PERFORM 'kept'; END $$",
            "DO $$ DECLARE p text := 'hush'; BEGIN EXECUTE 'CREATE ROLE ' || r || ' PASSWORD ' || quote_literal(p); PERFORM 'kept'; END $$",
            "UPDATE t SET a = 'ALTER USER u PASSWORD ''' || 'hush' || '''' WHERE b = 'kept'",
        ] {
            let text = redact(sql).text;
            assert!(!text.contains("hush") && text.contains("kept"), "{text}");
        }

        for sql in [
            "UPDATE accounts SET iban = 'DE02' /* alter user password */",
            "INSERT INTO tickets VALUES ('please alter user ann password', 'DE02')",
            "UPDATE accounts SET iban = password 'DE02'",
            "CREATE FUNCTION f() RETURNS void LANGUAGE sql AS $$ /* create user, no password */ DELETE FROM t $$",
            "INSERT INTO backup (a) VALUES ('b')",
            "SELECT 'é$', $",
        ] {
            assert_eq!(redact(sql).text, sql);
        }
    }

    #[test]
    fn only_secret_parameters_go() {
        let call = redact("SELECT sharddb.backup($1, passphrase => $2), $3");
        assert_eq!([1, 2, 3].map(|number| call.parameter(number, "v")), [REDACTED, REDACTED, "v"]);
        assert_eq!(redact("SELECT sharddb.backup(place)").parameter(1, "v"), REDACTED);
        assert_eq!(
            call.parameter(3, "ALTER ROLE r PASSWORD 'v'"),
            "ALTER ROLE r PASSWORD <REDACTED>"
        );
    }
}
