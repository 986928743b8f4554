//! Texts of sessions with `standard_conforming_strings = off`, in which `'…'` has escapes like `E'…'`.

use crate::locate::chars_before;
use crate::plpgsql::lexer::{Kind, Token, tokens_with_escapes};
use std::borrow::Cow;
use types::{SqlError, SqlResult};

/// The same text for the usual setting: with `E'…'` for strings that have escapes. All later readers of the
/// text, as those of a view, then need not know the setting.
pub fn standard_strings(sql: &str) -> SqlResult<Cow<'_, str>> {
    if !sql.contains('\'') {
        return Ok(Cow::Borrowed(sql));
    }

    let tokens = tokens_with_escapes(sql)?;
    for several in tokens.windows(3) {
        check(sql, several)?;
    }

    let shown = |token: &Token| &sql[token.start..token.end];
    let is_string = |token: &Token| matches!(token.kind, Kind::Text(_));
    let has_escapes = |token: &Token| shown(token).ends_with('\'') && shown(token).contains('\\');
    let mut out = String::new();
    let mut copied = 0;

    // Strings on lines of their own continue each other, and only the first one tells the kind.
    for strings in tokens.chunk_by(|a, b| is_string(a) && is_string(b)) {
        let first = &strings[0];
        let is_plain = is_string(first) && shown(first).starts_with(['\'', 'n', 'N']);
        if !is_plain || !strings.iter().any(has_escapes) {
            continue;
        }
        out.push_str(&sql[copied..first.start]);
        // The blank keeps the letter apart from a word in front.
        out.push_str(" E");
        copied = first.start + usize::from(!shown(first).starts_with('\''));
    }

    // No string has an escape, so the text means the same with both settings.
    if copied == 0 {
        return Ok(Cow::Borrowed(sql));
    }
    out.push_str(&sql[copied..]);
    Ok(Cow::Owned(out))
}

/// Fails for the code of a function, a DO block or an EXECUTE that has a string which the setting would change. Such code is
/// always read with the usual setting.
pub fn check_code_strings(code: &str) -> SqlResult<()> {
    match standard_strings(code)? {
        Cow::Borrowed(_) => Ok(()),
        Cow::Owned(_) => Err(SqlError::not_supported(
            "a string with a backslash in a function or DO block needs standard_conforming_strings = on",
        )
        .with_hint("Use the escape string syntax there: E'...'.")),
    }
}

/// `U&'…'` has a backslash of another meaning, so PostgreSQL refuses it.
fn check(sql: &str, tokens: &[Token]) -> SqlResult<()> {
    let [letter, ampersand, string] = tokens else { return Ok(()) };

    // With blanks around it `&` is an operator, and what follows is a plain string.
    let is_unicode = letter.end == ampersand.start
        && ampersand.end == string.start
        && sql[letter.start..letter.end].eq_ignore_ascii_case("u")
        && sql[ampersand.start..].starts_with("&'");
    if !is_unicode {
        return Ok(());
    }

    Err(unsafe_unicode_escapes().with_position(chars_before(sql, letter.start) + 1))
}

fn unsafe_unicode_escapes() -> SqlError {
    SqlError::not_supported("unsafe use of string constant with Unicode escapes").with_detail(
        "String constants with Unicode escapes cannot be used when \
         standard_conforming_strings is off.",
    )
}

#[cfg(test)]
mod tests {
    use super::standard_strings;

    #[test]
    fn strings_with_escapes_get_their_letter() {
        let changed = |sql: &str| standard_strings(sql).ok().map(|sql| sql.into_owned());
        let same = |sql: &str| assert_eq!(changed(sql).as_deref(), Some(sql));
        same("select 'a', E'\\n', $$\\n$$, \"\\n\" -- '\\n");
        same("select b'1\\', 1");
        assert_eq!(changed("select'it\\'s', 'b'"), Some("select E'it\\'s', 'b'".to_owned()));
        assert_eq!(changed("select 'a'\n'\\n'"), Some("select  E'a'\n'\\n'".to_owned()));
        assert!(standard_strings("select U&'a'").is_err());
    }
}
