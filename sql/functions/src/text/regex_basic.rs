//! Basic regular expressions, which the option `b` chooses, in the form of the usual ones.

use super::regex_errors::{invalid_count, invalid_escape, unbalanced_braces};
use std::iter::Peekable;
use std::str::Chars;
use types::SqlResult;

/// Writes a basic expression as a usual one. In a basic one `\(`, `\)`, `\{` and `\}` are the signs, and the
/// characters alone are plain.
pub(super) fn usual_form(pattern: &str, is_expanded: bool) -> SqlResult<String> {
    let mut chars = pattern.chars().peekable();
    let mut out = String::new();
    // At the start of the expression or of a group `^` is an anchor, and behind these three `*` is plain.
    let (mut is_start, mut is_anchored) = (true, false);
    // `\{` without `\}`.
    let mut has_open_bound = false;

    while let Some(c) = chars.next() {
        if is_expanded && (c.is_whitespace() || c == '#') {
            skip(c, &mut chars);
            continue;
        }

        let (was_start, was_anchored) = (is_start, is_anchored);
        (is_start, is_anchored) = (false, false);
        match c {
            '\\' => is_start = escaped(&mut chars, &mut has_open_bound, &mut out)?,
            '*' if was_start || was_anchored => out.push_str("\\*"),
            '^' if was_start => {
                out.push('^');
                is_anchored = true;
            }
            '$' if is_end(&chars, is_expanded) => out.push('$'),
            '[' => bracket(&mut chars, &mut out),
            '*' | '.' => out.push(c),
            c => plain(c, &mut out),
        }
    }

    match has_open_bound {
        true => Err(unbalanced_braces()),
        false => Ok(out),
    }
}

/// Writes what a backslash and the character behind it mean. Answers whether a group begins there.
fn escaped(
    chars: &mut Peekable<Chars<'_>>,
    has_open_bound: &mut bool,
    out: &mut String,
) -> SqlResult<bool> {
    match chars.next() {
        None => return Err(invalid_escape()),
        Some('(') => {
            out.push('(');
            return Ok(true);
        }
        Some(')') => out.push(')'),
        Some('{') => {
            if chars.peek().is_some_and(|c| !c.is_ascii_digit()) {
                // PostgreSQL needs a lower bound: `\{,3\}` is an error.
                return Err(invalid_count());
            }
            out.push('{');
            *has_open_bound = true;
        }
        Some('}') if *has_open_bound => {
            out.push('}');
            *has_open_bound = false;
        }
        // These are the two ends of a word.
        Some('<') => out.push_str("\\m"),
        Some('>') => out.push_str("\\M"),
        // With an empty comment, because a digit may follow that does not belong to the number.
        Some(digit @ '1'..='9') => out.push_str(&format!("\\{digit}(?#)")),
        Some(other) => plain(other, out),
    }
    Ok(false)
}

/// A character that means itself.
fn plain(c: char, out: &mut String) {
    if !c.is_alphanumeric() && c.is_ascii() && c != ',' {
        out.push('\\');
    }
    out.push(c);
}

/// White space, or a comment up to the end of its line.
fn skip(first: char, chars: &mut Peekable<Chars<'_>>) {
    if first == '#' {
        while chars.next_if(|c| *c != '\n').is_some() {}
    }
}

/// Whether the expression or a group ends here, so that `$` is an anchor.
fn is_end(chars: &Peekable<Chars<'_>>, is_expanded: bool) -> bool {
    let mut ahead = chars.clone();
    while let Some(c) = ahead.next_if(|c| is_expanded && (c.is_whitespace() || *c == '#')) {
        skip(c, &mut ahead);
    }
    match ahead.next() {
        None => true,
        Some(c) => c == '\\' && ahead.next() == Some(')'),
    }
}

/// The rest of `[…]`, in which a backslash is plain.
fn bracket(chars: &mut Peekable<Chars<'_>>, out: &mut String) {
    out.push('[');
    out.extend(chars.next_if_eq(&'^'));
    // A bracket in front of all others is a member.
    out.extend(chars.next_if_eq(&']'));

    while let Some(c) = chars.next() {
        out.push(c);
        match c {
            ']' => return,
            '\\' => out.push('\\'),
            // `[:digit:]` has a bracket of its own at its end.
            '[' => {
                let Some(kind) = chars.next_if(|c| matches!(c, ':' | '.' | '=')) else { continue };
                out.push(kind);
                let mut last = ' ';
                for c in chars.by_ref() {
                    out.push(c);
                    if last == kind && c == ']' {
                        break;
                    }
                    last = c;
                }
            }
            _ => {}
        }
    }
}
