//! Text output of `jsonb`.

use super::stored::{
    ARRAY, FALSE, NULL, NUMBER, OBJECT, STRING, TRUE, as_number, as_text, split_count, split_sized,
};
use super::{Node, View};
use crate::numeric;

/// Appends the text form: `{"a": 1, "b": [1, 2]}`.
pub fn format(value: Node<'_>, out: &mut String) {
    out.reserve(value.bytes.len() + value.bytes.len() / 2);
    format_next(value.bytes, out);
}

/// Appends the value at the start of `bytes`, and returns what follows it. Nodes would read a container once more for
/// each level above it, to find its end.
fn format_next<'a>(bytes: &'a [u8], out: &mut String) -> &'a [u8] {
    let (tag, mut rest) = (bytes[0], &bytes[1..]);
    match tag {
        NULL => out.push_str("null"),
        FALSE => out.push_str("false"),
        TRUE => out.push_str("true"),
        NUMBER => {
            let number;
            (number, rest) = split_sized(rest);
            numeric::format(&as_number(number), out);
        }
        STRING => rest = format_text(rest, out),
        _ => {
            let count;
            (count, rest) = split_count(rest);
            out.push(if tag == ARRAY { '[' } else { '{' });

            // PostgreSQL puts a space behind the commas and colons of `jsonb`.
            for at in 0..count {
                if at > 0 {
                    out.push_str(", ");
                }
                if tag == OBJECT {
                    rest = format_text(rest, out);
                    out.push_str(": ");
                }
                rest = format_next(rest, out);
            }
            out.push(if tag == ARRAY { ']' } else { '}' });
        }
    }
    rest
}

/// The same for a key or a string.
fn format_text<'a>(bytes: &'a [u8], out: &mut String) -> &'a [u8] {
    let (text, rest) = split_sized(bytes);
    escape(as_text(text), out);
    rest
}

/// Appends the form of `jsonb_pretty`: each level is indented by four spaces.
pub fn pretty(value: Node<'_>, out: &mut String) {
    pretty_level(value, 0, out);
}

fn pretty_level(value: Node<'_>, depth: usize, out: &mut String) {
    let new_line = |depth: usize, out: &mut String| {
        out.push('\n');
        out.extend(std::iter::repeat_n(' ', depth * 4));
    };

    match value.view() {
        View::Array(values) => {
            out.push('[');
            for (at, value) in values.enumerate() {
                if at > 0 {
                    out.push(',');
                }
                new_line(depth + 1, out);
                pretty_level(value, depth + 1, out);
            }
            // The line also ends here in an empty array or object, as in PostgreSQL.
            new_line(depth, out);
            out.push(']');
        }
        View::Object(pairs) => {
            out.push('{');
            for (at, (key, value)) in pairs.enumerate() {
                if at > 0 {
                    out.push(',');
                }
                new_line(depth + 1, out);
                escape(key, out);
                out.push_str(": ");
                pretty_level(value, depth + 1, out);
            }
            new_line(depth, out);
            out.push('}');
        }
        _ => format(value, out),
    }
}

/// Appends a JSON string literal.
pub fn escape(text: &str, out: &mut String) {
    out.push('"');
    let mut rest = text;
    // Letters beyond ASCII need no escape, and PostgreSQL writes none.
    while let Some(at) = rest.bytes().position(is_special) {
        out.push_str(&rest[..at]);
        match rest.as_bytes()[at] {
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            b'\n' => out.push_str("\\n"),
            b'\r' => out.push_str("\\r"),
            b'\t' => out.push_str("\\t"),
            b'\x08' => out.push_str("\\b"),
            b'\x0c' => out.push_str("\\f"),
            control => out.push_str(&format!("\\u{control:04x}")),
        }
        rest = &rest[at + 1..];
    }
    out.push_str(rest);
    out.push('"');
}

/// True for the bytes that cannot stand for themselves in a string of JSON.
#[inline]
pub(super) fn is_special(byte: u8) -> bool {
    const SPECIAL: [bool; 256] = {
        let (mut table, mut byte) = ([false; 256], 0);
        while byte < 256 {
            table[byte] = matches!(byte as u8, ..b' ' | b'"' | b'\\');
            byte += 1;
        }
        table
    };
    SPECIAL[usize::from(byte)]
}
