//! Cutting a row of COPY data into its fields: text and csv.

use super::options::CopyOptions;
use super::place::bad_format;
use super::search::find;
use crate::portal::invalid_utf8;
use std::ops::Range;
use types::SqlResult;

/// The fields of a row. Their texts lie in one piece of memory, which the next row uses again.
#[derive(Default)]
pub(super) struct Fields {
    text: String,
    fields: Vec<Field>,
}

struct Field {
    /// Its place in the text; `None` is NULL.
    place: Option<Range<usize>>,
    /// Stood in quotes (csv).
    is_quoted: bool,
    /// It is the text of the option DEFAULT.
    is_default: bool,
}

impl Field {
    /// A field of the text form. `raw`: with its backslashes.
    fn unquoted(place: Range<usize>, raw: &[u8], options: &CopyOptions) -> Field {
        let place = (raw != options.null.as_bytes()).then_some(place);
        Field { place, is_quoted: false, is_default: is_default(raw, options) }
    }
}

fn is_default(raw: &[u8], options: &CopyOptions) -> bool {
    options.default.as_ref().is_some_and(|marker| marker.as_bytes() == raw)
}

impl Fields {
    /// How many there are.
    pub(super) fn len(&self) -> usize {
        self.fields.len()
    }

    /// A field's text, or NULL.
    pub(super) fn get(&self, at: usize) -> Option<&str> {
        self.fields[at].place.clone().map(|place| &self.text[place])
    }

    pub(super) fn is_default(&self, at: usize) -> bool {
        self.fields[at].is_default
    }

    /// Makes those fields of a csv row NULL of which the closure says so, by their number, text and
    /// quotes.
    pub(super) fn set_nulls(&mut self, is_null: impl Fn(usize, &str, bool) -> bool) {
        for (at, field) in self.fields.iter_mut().enumerate() {
            let text = field.place.clone().map(|place| &self.text[place]);
            if text.is_some_and(|text| is_null(at, text, field.is_quoted)) {
                field.place = None;
            }
        }
    }

    /// An empty buffer for the bytes of all fields, which `set_text` takes back.
    fn take_buffer(&mut self) -> Vec<u8> {
        // The memory of the last row is used again.
        let mut text = std::mem::take(&mut self.text).into_bytes();
        text.clear();
        text
    }

    /// Takes the bytes of all fields. Each has to be a text by itself.
    fn set_text(&mut self, text: Vec<u8>) -> SqlResult<()> {
        for place in self.fields.iter().filter_map(|field| field.place.clone()) {
            utf8(&text[place])?;
        }
        self.text = String::from_utf8(text).map_err(|error| invalid_utf8(error.as_bytes()))?;
        Ok(())
    }
}

pub(super) fn utf8(bytes: &[u8]) -> SqlResult<&str> {
    match std::str::from_utf8(bytes) {
        Ok(text) if !bytes.contains(&0) => Ok(text),
        _ => Err(invalid_utf8(bytes)),
    }
}

// Cutting a row of csv form, where fields may stand in quotes.

impl Fields {
    /// Cuts a row of csv form. No field is NULL yet.
    pub(super) fn split_csv(&mut self, row: &[u8], options: &CopyOptions) -> SqlResult<()> {
        need_memory(row, options.delimiter)?;
        self.fields.clear();

        let mut text = self.take_buffer();
        let (mut is_quoted, mut in_quotes) = (false, false);
        let (mut start, mut at) = (0, 0);

        loop {
            let byte = row.get(at).copied();
            match byte {
                None if in_quotes => return Err(bad_format("unterminated CSV quoted field")),
                Some(b) if in_quotes && b == options.escape => match row.get(at + 1) {
                    // A quote behind the escape character belongs to the text.
                    Some(next) if *next == options.quote || *next == options.escape => {
                        text.push(*next);
                        at += 1;
                    }
                    // With one character for both, a single one ends the quotes.
                    _ if b == options.quote => in_quotes = false,
                    _ => text.push(b),
                },
                Some(b) if in_quotes && b == options.quote => in_quotes = false,
                Some(b) if !in_quotes && b == options.quote => {
                    in_quotes = true;
                    is_quoted = true;
                }
                Some(b) if in_quotes || b != options.delimiter => text.push(b),
                // A delimiter or the end of the row ends the field.
                _ => {
                    let is_default = !is_quoted && is_default(&text[start..], options);
                    self.fields.push(Field {
                        place: Some(start..text.len()),
                        is_quoted,
                        is_default,
                    });
                    start = text.len();
                    is_quoted = false;
                    if byte.is_none() {
                        return self.set_text(text);
                    }
                }
            }
            at += 1;
        }
    }
}

// Cutting a row of text form, where a backslash stands before characters with a meaning.

/// Makes room for the fields of a long row. It is copied into them, into their values, and into the stored row.
fn need_memory(row: &[u8], delimiter: u8) -> SqlResult<()> {
    if row.len() < types::size_limits::LARGE_BYTES {
        return Ok(());
    }
    let fields = row.iter().filter(|byte| **byte == delimiter).count();
    Ok(types::memory::need(3 * row.len() + fields * size_of::<Field>())?)
}

impl Fields {
    /// Cuts a row of text form.
    pub(super) fn split_text(&mut self, row: &[u8], options: &CopyOptions) -> SqlResult<()> {
        need_memory(row, options.delimiter)?;
        self.fields.clear();
        let delimiter = options.delimiter;
        if row.contains(&b'\\') {
            return self.split_escaped(row, options);
        }

        // Without escapes the text is the row as it came.
        self.text.clear();
        self.text.push_str(utf8(row)?);
        let mut start = 0;
        while start <= row.len() {
            let end = find(row, start, [delimiter]);
            self.fields.push(Field::unquoted(start..end, &row[start..end], options));
            start = end + 1;
        }
        Ok(())
    }

    fn split_escaped(&mut self, row: &[u8], options: &CopyOptions) -> SqlResult<()> {
        let (delimiter, null) = (options.delimiter, options.null.as_bytes());
        let mut text = self.take_buffer();
        let (mut start, mut at) = (0, 0);

        loop {
            at = find(row, at, [delimiter, b'\\']);

            // A delimiter behind a backslash belongs to the field.
            if row.get(at) == Some(&b'\\') {
                at = row.len().min(at + 2);
                continue;
            }

            // NULL is told by the text before its backslashes are removed: `\N`.
            let (raw, before) = (&row[start..at], text.len());
            if raw != null && !is_default(raw, options) {
                unescape(raw, &mut text);
            }
            self.fields.push(Field::unquoted(before..text.len(), raw, options));
            if at == row.len() {
                return self.set_text(text);
            }
            at += 1;
            start = at;
        }
    }
}

// What a backslash and the characters behind it stand for in text form.

/// Appends a field of text form without its backslashes.
fn unescape(mut raw: &[u8], out: &mut Vec<u8>) {
    loop {
        let at = find(raw, 0, *b"\\");
        out.extend_from_slice(&raw[..at]);
        let Some(escaped) = raw.get(at + 1..) else { return };

        let mut bytes = escaped.iter().copied().peekable();
        match bytes.next() {
            Some(b'b') => out.push(8),
            Some(b'f') => out.push(12),
            Some(b'n') => out.push(b'\n'),
            Some(b'r') => out.push(b'\r'),
            Some(b't') => out.push(b'\t'),
            Some(b'v') => out.push(11),
            // Up to three octal digits are a byte.
            Some(digit @ b'0'..=b'7') => {
                let mut value = u32::from(digit - b'0');
                for _ in 0..2 {
                    let Some(next) = bytes.next_if(|b| (b'0'..=b'7').contains(b)) else { break };
                    value = value * 8 + u32::from(next - b'0');
                }
                out.push(value as u8);
            }
            // Up to two hexadecimal digits are a byte. Without any this is the letter.
            Some(b'x') => {
                let mut value = None;
                for _ in 0..2 {
                    let Some(next) = bytes.next_if(u8::is_ascii_hexdigit) else { break };
                    let digit = (next as char).to_digit(16).unwrap_or(0);
                    value = Some(value.unwrap_or(0) * 16 + digit);
                }
                out.push(value.map_or(b'x', |value: u32| value as u8));
            }
            Some(other) => out.push(other),
            // PostgreSQL drops a backslash at the very end of the data.
            None => {}
        }
        raw = &raw[raw.len() - bytes.len()..];
    }
}

#[cfg(test)]
mod tests;
