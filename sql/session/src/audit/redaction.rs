//! Keeps passwords and keys out of the log. **Only the secret itself goes**, so that no statement can hide its other values
//! or its code by what it says in a comment or a string. Unlike in pgaudit the rest stays: `SUPERUSER` may follow.
//!
//! It works on tokens, since the text may be invalid, or code in a string. A secret is
//!
//! * the constant behind PASSWORD or CONNECTION, a `passphrase`, an argument of `sharddb.backup`, and the key in a URL,
//! * a connection string with a password, in a text that names `dblink`,
//! * what `format` or `||` add to a template: a string that lacks one of these,
//! * every string that is not code, if the secret cannot be traced: it comes from a variable, or the template is stored.

use crate::monitor::statements::redaction::{FUNCTIONS, KEYWORDS, LINK};
use grammar::scanner::{self, Kind};
use std::borrow::Cow;

const REDACTED: &str = "<REDACTED>";

/// How many levels of quoted code are searched, as in `DO $$ … EXECUTE '…' … $$`.
const DEPTH_MAX: usize = 4;

const OBJECTS: [&str; 5] = ["role", "user", "group", "server", "subscription"];
const URL_KEY: &str = "secret_access_key=";
const PASSPHRASE: &str = "passphrase";

/// How many arguments come before the passphrase, for each of [`FUNCTIONS`].
const BEFORE_PASSPHRASE: [usize; FUNCTIONS.len()] = [3, 4, 4, 1];

/// A string behind one of these words is passed on to nothing.
const SINKS: [&str; 7] = ["perform", "raise", "notice", "warning", "exception", "info", "language"];

/// Behind one of these words, `password '…'` is a constant of a type with that name.
const BEFORE_VALUE: [&str; 8] = ["select", "where", "and", "or", "when", "then", "else", "return"];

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
    /// Any of its strings may be the secret.
    is_untraced: bool,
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
    // Few texts are worth cutting into tokens.
    let has_command = first_suspect(sql).is_some() && names_command(sql);
    let has_link = sql.to_ascii_lowercase().contains(LINK);
    let mut redacted = search(sql, Scope { depth: 0, has_command, has_link, hides_all: false });
    if let Cow::Owned(text) = &mut redacted.text {
        text.truncate(text.trim_end().trim_end_matches(';').len());
    }
    redacted
}

/// What the text around quoted code means for it.
#[derive(Clone, Copy)]
struct Scope {
    depth: usize,
    /// The whole text has the first words of a command with a secret, wherever that is.
    has_command: bool,
    /// It names `dblink`.
    has_link: bool,
    /// The secret cannot be traced.
    hides_all: bool,
}

/// The place of the first word that may belong to a secret.
fn first_suspect(text: &str) -> Option<usize> {
    let lower = text.to_ascii_lowercase();
    let words = KEYWORDS.iter().chain(&FUNCTIONS).chain(&[URL_KEY, PASSPHRASE, LINK]);
    words.filter_map(|word| lower.find(*word)).min()
}

fn names_command(sql: &str) -> bool {
    let lower = sql.to_ascii_lowercase();
    let words =
        || lower.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let is_command = |(one, next)| match one {
        "create" | "alter" => OBJECTS.contains(&next),
        _ => one == "sharddb" && FUNCTIONS.contains(&next),
    };
    lower.contains(URL_KEY) || words().zip(words().skip(1)).any(is_command)
}

/// A token that is no white space, and its place.
struct Token<'a> {
    kind: Kind,
    text: &'a str,
    start: usize,
}

impl<'a> Token<'a> {
    fn is(&self, words: &[&str]) -> bool {
        let word = self.text.trim_matches('"');
        words.iter().any(|own| own.eq_ignore_ascii_case(word))
    }

    fn is_string(&self) -> bool {
        matches!(self.kind, Kind::String | Kind::DollarString)
    }

    fn is_word(&self) -> bool {
        matches!(self.kind, Kind::Word | Kind::QuotedName)
    }

    fn parameter(&self) -> Option<usize> {
        self.text.strip_prefix('$')?.parse().ok()
    }

    /// What opens a string or a comment, its content, and what closes it. That is empty if the text ends before.
    fn parts(&self) -> Option<(&'a str, &'a str, &'a str)> {
        let (open, rest) = self.text.split_at(match self.kind {
            Kind::Comment => 2,
            Kind::DollarString => self.text[1..].find('$')? + 2,
            _ => self.text.find('\'')? + 1,
        });
        let close = match self.kind {
            Kind::Comment if open == "--" => "",
            Kind::Comment => "*/",
            Kind::DollarString => open,
            _ => "'",
        };
        Some(rest.strip_suffix(close).map_or((open, rest, ""), |content| (open, content, close)))
    }

    /// The value of a string, or the text of a comment.
    fn content(&self) -> String {
        match (self.parts().unwrap_or_default(), &self.kind) {
            (("'", content, _), _) => content.replace("''", "'"),
            ((_, content, _), Kind::String) => content.replace("\\'", "'").replace("''", "'"),
            ((_, content, _), _) => content.to_owned(),
        }
    }

    /// The same string or comment with another content.
    fn with_content(&self, new: &str) -> String {
        let (open, _, close) = self.parts().unwrap_or_default();
        match self.kind {
            Kind::String => format!("{open}{}{close}", new.replace('\'', "''")),
            _ => format!("{open}{new}{close}"),
        }
    }

    /// True for a string or a sign that `format` or `||` may complete.
    fn is_incomplete(&self) -> bool {
        self.text.contains('%')
            || self.is_string() && self.parts().is_none_or(|own| own.2.is_empty())
    }
}

/// The comments of a text, and its other tokens.
fn tokens(sql: &str) -> (Vec<Token<'_>>, Vec<Token<'_>>) {
    let all = scanner::tokens(sql).filter(|token| token.kind != Kind::Space);
    all.map(|scanner::Token { kind, text, start, .. }| Token { kind, text, start })
        .partition(|token| token.kind == Kind::Comment)
}

/// What was found in a string or a comment.
#[derive(Default)]
struct Quoted {
    /// The token without its secrets, if it has any.
    new: Option<String>,
    is_template: bool,
    is_untraced: bool,
}

fn search(sql: &str, scope: Scope) -> Redacted<'_> {
    let mut out = Redacted { text: sql.into(), ..Redacted::default() };
    if !scope.hides_all && first_suspect(sql).is_none() {
        return out;
    }

    let (comments, tokens) = tokens(sql);
    let inner = search_strings(&tokens, scope);
    let mut is_secret = vec![false; tokens.len()];
    out.is_template = mark_keywords(&tokens, scope, &mut is_secret)
        | mark_calls(&tokens, &mut is_secret)
        | sql.split(URL_KEY).skip(1).any(|key| key.is_empty() || key.starts_with('%'));
    if scope.has_link {
        mark_links(&tokens, &mut is_secret);
    }
    let is_untraced = mark_templates(&tokens, &inner, scope, &mut is_secret);
    if scope.hides_all {
        (0..tokens.len()).for_each(|at| is_secret[at] |= !is_code(&tokens, at, &inner[at]));
    } else if is_untraced {
        return Redacted { is_untraced, ..search(sql, Scope { hides_all: true, ..scope }) };
    }

    let in_comments = Scope { hides_all: false, ..scope };
    let mut changes: Vec<_> =
        comments.iter().map(|own| (own, search_quoted(own, None, in_comments).new)).collect();
    for ((own, inner), is_secret) in tokens.iter().zip(inner).zip(is_secret) {
        out.parameters.extend(own.parameter().filter(|_| is_secret));
        out.has_variable |= is_secret && own.is_word();
        changes.push((own, (is_secret && own.is_string()).then(|| REDACTED.into()).or(inner.new)));
    }
    out.has_variable &= !tokens.iter().any(|own| own.parameter().is_some());

    out.text = changed(sql, changes);
    if let Some(text) = without_url_keys(&out.text) {
        out.text = text.into();
    }
    out
}

/// The text in which tokens are replaced.
fn changed<'a>(sql: &'a str, mut changes: Vec<(&Token<'_>, Option<String>)>) -> Cow<'a, str> {
    changes.sort_by_key(|(own, _)| own.start);
    let (mut text, mut copied) = (String::new(), 0);
    for (own, new) in changes.into_iter().filter_map(|(own, new)| Some((own, new?))) {
        text = text + &sql[copied..own.start] + &new;
        copied = own.start + own.text.len();
    }
    if copied > 0 { (text + &sql[copied..]).into() } else { sql.into() }
}

/// Searches each string as code. One behind `||` may begin inside of a quote that an earlier one has opened.
fn search_strings(tokens: &[Token<'_>], scope: Scope) -> Vec<Quoted> {
    let mut quote = None;
    let search = |(at, own): (usize, &Token<'_>)| {
        if !own.is_string() {
            return Quoted::default();
        }

        let is_continued = follows(tokens, at, &["|"]);
        let found = search_quoted(own, quote.filter(|_| is_continued), scope);
        if is_continued || !follows(tokens, at, &["(", ","]) || precedes(tokens, at, &["|"]) {
            quote = open_quote(&own.content(), quote.filter(|_| is_continued));
        }
        Quoted { is_template: found.is_template && !is_routine_body(tokens, at), ..found }
    };
    tokens.iter().enumerate().map(search).collect()
}

/// The quote that is open at the end of a text, given the one at its start.
fn open_quote(text: &str, open: Option<char>) -> Option<char> {
    let quotes = text.chars().filter(|c| ['\'', '"'].contains(c));
    quotes.fold(open, |open, c| open.map_or(Some(c), |open| (open != c).then_some(open)))
}

fn search_quoted(own: &Token<'_>, quote: Option<char>, scope: Scope) -> Quoted {
    if scope.depth == DEPTH_MAX {
        let is_suspect = scope.hides_all || first_suspect(own.text).is_some();
        return Quoted { new: is_suspect.then(|| own.with_content(REDACTED)), ..Quoted::default() };
    }

    let prefix: String = quote.into_iter().collect();
    let code = prefix.clone() + &own.content();
    let found = search(&code, Scope { depth: scope.depth + 1, ..scope });
    let new = match &found.text {
        Cow::Borrowed(_) => None,
        Cow::Owned(new) => Some(own.with_content(new.strip_prefix(&prefix).unwrap_or(new))),
    };
    Quoted { new, is_template: found.is_template, is_untraced: found.is_untraced }
}

fn follows(tokens: &[Token<'_>], at: usize, words: &[&str]) -> bool {
    at > 0 && tokens[at - 1].is(words)
}

fn precedes(tokens: &[Token<'_>], at: usize, words: &[&str]) -> bool {
    tokens.get(at + 1).is_some_and(|next| next.is(words))
}

fn begins_command(tokens: &[Token<'_>], at: usize) -> bool {
    tokens[at].is(&["create", "alter"]) && precedes(tokens, at, &OBJECTS)
}

fn is_routine_body(tokens: &[Token<'_>], at: usize) -> bool {
    follows(tokens, at, &["do", "as"]) || at > 1 && follows(tokens, at - 1, &["language"])
}

/// Marks what follows PASSWORD, CONNECTION and `passphrase`. True if the secret behind one is missing.
fn mark_keywords(tokens: &[Token<'_>], scope: Scope, is_secret: &mut [bool]) -> bool {
    let (mut is_in_command, mut is_template) = (false, false);
    for (at, own) in tokens.iter().enumerate() {
        is_in_command &= own.text != ";";
        is_in_command |=
            begins_command(tokens, at) || own.is(&["options"]) && precedes(tokens, at, &["("]);

        // A string for connections, or a setting, has the word inside.
        if is_in_command && own.is_string() && own.text.to_ascii_lowercase().contains("password=") {
            is_secret[at] = true;
            is_template |= own.is_incomplete();
        }

        let is_named = own.is(&[PASSPHRASE]) && precedes(tokens, at, &["=", ":"]);
        let is_named = is_named && precedes(tokens, at + 1, &[">", "="]);
        let is_value = at > 0 && (!tokens[at - 1].is_word() || tokens[at - 1].is(&BEFORE_VALUE));
        let is_value = is_value && !tokens[at - 1].is_string() && !is_in_command;
        if is_named {
            let end = end_of(tokens, at + 3, |place| tokens[place].text == ",");
            is_secret[at + 3..end].fill(true);
            is_template |= end == at + 3 || tokens[at + 3..end].iter().any(Token::is_incomplete);
        } else if own.is(&KEYWORDS) && !is_value {
            let is_loose = is_in_command && own.is(&["password"]);
            let lacks_secret = mark_constant(&tokens[at + 1..], is_loose, &mut is_secret[at + 1..]);

            // Without a command it may be prose, unless it is a fragment or goes on with a quote.
            let is_fragment =
                tokens[0].start > 0 || tokens.get(at + 1).is_some_and(Token::is_string);
            is_template |= lacks_secret && (scope.has_command || is_fragment);
        }
    }
    is_template
}

/// Marks the constant at the start. True if it is missing or incomplete. `is_loose`: `=` or TO may come first.
fn mark_constant(rest: &[Token<'_>], is_loose: bool, is_secret: &mut [bool]) -> bool {
    // It may be `U&'…'`, and go on in the next line.
    let is_part = |own: &&Token<'_>| {
        own.is_string() || own.is(&["u", "&"]) || is_loose && own.is(&["=", ":", "(", "to", "as"])
    };
    let parts = &rest[..rest.iter().take_while(is_part).count()];
    for (part, is_secret) in parts.iter().zip(is_secret) {
        *is_secret |= part.is_string() && part.text != "'";
    }

    match parts.iter().any(Token::is_string) {
        true => parts.iter().any(Token::is_incomplete),
        false => rest.get(parts.len()).is_none_or(|next| !next.is_word()),
    }
}

/// Marks the arguments of `sharddb.backup` and its kin. True if some are missing.
fn mark_calls(tokens: &[Token<'_>], is_secret: &mut [bool]) -> bool {
    const NAMING: [&str; 6] = ["into", "table", "copy", "references", "function", "procedure"];
    let mut is_template = false;
    for (at, own) in tokens.iter().enumerate() {
        let Some(function) = FUNCTIONS.iter().position(|name| own.is(&[name])) else { continue };
        if !precedes(tokens, at, &["("]) || follows(tokens, at, &NAMING) || is_secret[at] {
            continue;
        }

        // Without a schema it may be a user's function. Then only a URL or a passphrase in its place counts.
        let end = end_of(tokens, at + 2, |_| false);
        let (arguments, is_cut) = (&tokens[at + 2..end], end == tokens.len());
        let is_ours = match follows(tokens, at, &["."]) {
            true => follows(tokens, at - 1, &["sharddb"]),
            false => {
                is_cut
                    || arguments.iter().any(|own| own.text.contains("://"))
                    || behind_commas(tokens, at + 2, BEFORE_PASSPHRASE[function]) < end
            }
        };
        if is_ours {
            is_secret[at + 2..end].fill(true);
            is_template |= is_cut || arguments.iter().any(Token::is_incomplete);
        }
    }
    is_template
}

/// Marks connection strings with a password, what is added to them, and parameters that may stand for one.
fn mark_links(tokens: &[Token<'_>], is_secret: &mut [bool]) {
    for (at, own) in tokens.iter().enumerate() {
        if own.is_string() && has_password(&own.content(), precedes(tokens, at, &["|"])) {
            is_secret[at] = true;
            mark_additions(tokens, at, is_secret);
        }

        let connects = own.is(&["dblink_connect", "dblink_connect_u"]);
        if (connects || own.is(&[LINK, "dblink_exec"])) && precedes(tokens, at, &["("]) {
            let end = end_of(tokens, at + 2, |place| !connects && tokens[place].text == ",");

            // Alone, the argument of the others is a statement.
            if connects || precedes(tokens, end - 1, &[","]) {
                (at + 2..end).for_each(|at| is_secret[at] |= tokens[at].parameter().is_some());
            }
        }
    }
}

/// True for `host=a password=b` and `postgres://a:b@c`, but not for code that has those inside.
fn has_password(text: &str, is_continued: bool) -> bool {
    let text = text.trim_start().to_ascii_lowercase();
    if let Some(rest) = text.strip_prefix("postgres://").or(text.strip_prefix("postgresql://")) {
        let user = rest.rsplit_once('@').map(|(user, _)| user);
        return user.map_or(is_continued, |user| user.contains(':')) || rest.contains("password=");
    }

    let is_assigned = |rest: &str| rest.trim_start().starts_with('=');
    is_assigned(text.trim_start_matches(|c: char| c.is_ascii_lowercase() || c == '_'))
        && text.split("password").skip(1).any(is_assigned)
}

/// Marks what is added to templates. True if the secret may be elsewhere in the text.
fn mark_templates(
    tokens: &[Token<'_>],
    inner: &[Quoted],
    scope: Scope,
    is_secret: &mut [bool],
) -> bool {
    let has = |tokens: &[Token<'_>], words: &[&str]| tokens.iter().any(|own| own.is(words));
    let is_dynamic = scope.depth > 0 && has(tokens, &["execute"]);
    let has_placeholders = has(tokens, &["replace", "regexp_replace"]);

    let (mut is_untraced, mut start) = (false, 0);
    for statement in tokens.split_inclusive(|own| own.text == ";") {
        let places = start..start + statement.len();
        let is_stored = is_dynamic && !has(statement, &["execute", "perform"]);
        let mut is_open = false;
        for at in places.clone() {
            let is_edited = has_placeholders && inner[at].new.is_some();
            if !is_secret[at]
                && (inner[at].is_template || is_edited && !is_routine_body(tokens, at))
            {
                let is_complete = mark_additions(tokens, at, is_secret) && !is_stored && !is_edited;
                is_open |= scope.has_command && !is_complete && !follows(tokens, at, &SINKS);
            }
            is_open |= inner[at].is_untraced || is_secret[at] && is_variable(tokens, at, scope);
        }

        // The values that a plain statement writes are what the audit is for.
        is_untraced |=
            is_open && (is_dynamic || !has(statement, &["insert", "update", "delete", "merge"]));
        start = places.end;
    }
    is_untraced
}

/// Marks what `format` or `||` add to the template at a place. False if that is nothing.
fn mark_additions(tokens: &[Token<'_>], at: usize, is_secret: &mut [bool]) -> bool {
    let is_first_of = |name| follows(tokens, at, &["("]) && follows(tokens, at - 1, &[name]);
    let (from, end) = if is_first_of("format") || is_first_of("concat") {
        // The arguments for `%I` in front of the keyword are no secret.
        let text = tokens[at].text;
        let front = text[..first_suspect(text).unwrap_or(0)].replace("%%", "");
        let is_in_order = is_first_of("format") && !tokens[at].content().contains('$');
        let skipped = if is_in_order { front.matches('%').count() } else { 0 };
        let from = if skipped > 0 { behind_commas(tokens, at, skipped + 1) } else { at + 1 };
        (from, end_of(tokens, from, |_| false))
    } else if precedes(tokens, at, &["|"]) {
        let is_end = |place: usize| {
            let is_operand = follows(tokens, place, &["|", ".", ":"]);
            tokens[place].text == "," || tokens[place].is_word() && !is_operand
        };
        (at + 1, end_of(tokens, at + 1, is_end))
    } else {
        return false;
    };
    is_secret[from..end].fill(true);
    from < end
}

/// True for a token that stands for a value from elsewhere.
fn is_variable(tokens: &[Token<'_>], at: usize, scope: Scope) -> bool {
    let own = &tokens[at];
    if !own.is_word() || own.is(&["true", "false", "null"]) {
        return scope.depth > 0 && own.parameter().is_some();
    }
    if precedes(tokens, at, &["("]) {
        return own.is(&["current_setting"]) || precedes(tokens, at + 1, &[")"]);
    }

    // Types, schemas and the names of arguments are none.
    let is_type = follows(tokens, at, &[":"]) || tokens.get(at + 1).is_some_and(Token::is_string);
    let is_name = precedes(tokens, at, &["=", ":"]) && precedes(tokens, at + 1, &[">", "="]);
    !is_type && !is_name && !precedes(tokens, at, &["."])
}

/// True for a string that is not the secret itself, even if that cannot be traced.
fn is_code(tokens: &[Token<'_>], at: usize, inner: &Quoted) -> bool {
    if !tokens[at].is_string() {
        return false;
    }
    if is_routine_body(tokens, at) || follows(tokens, at, &SINKS) {
        return true;
    }

    // One or two words may be a password as well as a statement. A name may still be added.
    let code = tokens[at].content();
    let (_, words) = self::tokens(&code);
    let whole = ["%I", "%L", "%s"].iter().fold(code.clone(), |code, sign| code.replace(sign, "x"));
    let is_statement = |text: &str| grammar::parse_statement(text).is_ok();
    !words.is_empty() && begins_command(&words, 0)
        || inner.is_template && code.starts_with(char::is_whitespace)
        || code.split_whitespace().count() > 2
            && (is_statement(&whole) || is_statement(&(whole + " x")))
}

/// The place behind so many commas outside of further parentheses, or the end of the list.
fn behind_commas(tokens: &[Token<'_>], from: usize, count: usize) -> usize {
    (0..count).fold(from, |from, _| {
        let end = end_of(tokens, from, |place| tokens[place].text == ",");
        end + usize::from(tokens.get(end).is_some_and(|own| own.text == ","))
    })
}

/// The end of the statement or of the parentheses around a place, or the first place outside of further parentheses that
/// `is_end` accepts.
fn end_of(tokens: &[Token<'_>], from: usize, is_end: impl Fn(usize) -> bool) -> usize {
    let mut depth = 0_usize;
    for (at, own) in tokens.iter().enumerate().skip(from) {
        match own.text {
            ";" => return at,
            ")" if depth == 0 => return at,
            _ if depth == 0 && is_end(at) => return at,
            ")" => depth -= 1,
            "(" => depth += 1,
            _ => {}
        }
    }
    tokens.len()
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
            "ALTER ROLE kept -- a comment ends here\rPASSWORD\x0b'hush'",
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
    fn secrets_of_assembled_commands_go() {
        for code in [
            "EXECUTE 'create role ' || quote_ident('r') || ' with login password ' || quote_literal('hush')",
            "EXECUTE 'create role ' || r || ' with password ''' || 'hush' || ''''",
            "EXECUTE 'create role ' || r || ' login password ''hush'''",
            "EXECUTE 'create role \"' || r || '\" password ''hush'''",
            "EXECUTE 'create role \"' || r || '\" password ''' || 'hush' || ''''",
            "EXECUTE 'alter role r valid until ''' || d || ''' password ''hush'''",
            "EXECUTE 'alter role r password ''md5' || md5('hush' || 'r') || ''''",
            "EXECUTE 'alter role r password '::text || quote_literal('hush')",
            "EXECUTE format('alter role %I password ', 'r') || quote_literal('hush')",
            "EXECUTE format('alter role %2$I password %1$L', 'hush', 'r')",
            "EXECUTE format('alter role r %s %L', 'password', 'hush')",
            "EXECUTE concat_ws(' ', 'alter role r', 'password', quote_literal('hush'))",
            "EXECUTE replace('alter role r password ''@''', '@', 'hush')",
            "DECLARE p text = 'hush'; BEGIN EXECUTE format('alter role r password %L', p); END",
            "DECLARE p text = 'hush password'; BEGIN EXECUTE format('alter role r password %L', p); END",
            "p := lower('x' || 'hush'); EXECUTE format('alter role r password %L', p)",
            "SELECT 'hush' INTO p; EXECUTE format('alter role r password %L', p)",
            "FOR r IN VALUES ('r', 'hush') LOOP EXECUTE format('alter role %I password %L', r.column1, r.column2); END LOOP",
            "INSERT INTO t VALUES ('hush'); EXECUTE format('alter role r password %L', (TABLE t))",
            "PERFORM set_config('a.b', 'hush', true); EXECUTE format('alter role r password %L', current_setting('a.b'))",
            "q := 'alter role r password %L'; EXECUTE format(q, 'hush')",
            "q := 'alter role r'; q := q || ' password ' || ''''; q := q || 'hush'''; EXECUTE q",
            "EXECUTE 'create subscription s connection ''host=h password=' || 'hush' || ''' publication p'",
            "EXECUTE format('select sharddb.backup(%L, passphrase => %L)', 'a', 'hush')",
            "EXECUTE 'select backup(' || u || ', passphrase => ' || quote_literal('hush') || ')'",
            "p := 'hush'; PERFORM sharddb.backup('a', passphrase => p)",
            "u := 's3://b?secret_access_key=' || 'hush'",
            "/* alter role r password 'hush' */ NULL",
        ] {
            let sql = format!("DO $$ BEGIN {code}; EXECUTE 'GRANT kept TO r'; END $$");
            let text = redact(&sql).text;
            assert!(!text.contains("hush") && text.contains("kept"), "{text}");
        }

        for sql in [
            "SELECT format('alter role %I password %L', r, p) FROM (VALUES ('r', 'hush')) v (r, p)",
            "CREATE FUNCTION f(p text = 'hush') RETURNS void AS $$ BEGIN EXECUTE 'alter role r password ' || p; END $$",
            "ALTR ROLE r PASSWORD 'hush'",
            "ALTER ROLE r SET PASSWORD = 'hush'",
            "ALTER ROLE r SET a.b = 'host=h password=hush'",
            "CREATE FOREIGN TABLE t () SERVER s OPTIONS (password 'hush')",
            "CREATE USER MAPPING FOR r SERVER s OPTIONS (user 'u', password 'hush')",
            "SELECT dblink_connect('a', 'host=h password = hush')",
            "SELECT dblink_exec('host=h' || ' password=' || 'hush', 'VACUUM')",
            "SELECT dblink_connect(format('host=%s password=%s', 'h', 'hush'))",
            "DO $$ DECLARE c text := 'postgres://u:hush@h'; BEGIN PERFORM dblink_connect(c); END $$",
            "SELECT restore('s3://a:hush@b')",
            "SELECT follow_backup(u, 'hush')",
        ] {
            assert!(!redact(sql).text.contains("hush"), "{}", redact(sql).text);
        }
    }

    #[test]
    fn a_template_hides_no_other_value() {
        for sql in [
            "DO $$ DECLARE q text := 'kept'; BEGIN PERFORM ' password ' || ''; EXECUTE q; END $$",
            "DO $$ DECLARE q text := 'kept'; BEGIN PERFORM 'alter role password ' || ''; EXECUTE q; END $$",
            "DO $$ BEGIN EXECUTE format('ALTER ROLE %I PASSWORD %L', 'kept', 'x'); END $$",
            "DO $$ BEGIN EXECUTE format('ALTER ROLE %I PASSWORD %L', r, 'x'); UPDATE t SET a = 'kept'; END $$",
            "UPDATE t SET a = 'kept' WHERE 'alter user password ' || b IS NOT NULL",
            "SELECT backup('kept'), restore(1, 'b')",
        ] {
            assert!(redact(sql).text.contains("kept"), "{}", redact(sql).text);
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
