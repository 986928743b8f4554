//! Cutting a row of csv form, where fields may stand in quotes.

use super::super::options::CopyOptions;
use super::super::place::bad_format;
use super::{Field, Fields};
use types::SqlResult;

impl Fields {
    /// Cuts a row of csv form. No field is NULL yet.
    pub(in crate::copy) fn split_csv(
        &mut self,
        row: &[u8],
        options: &CopyOptions,
    ) -> SqlResult<()> {
        super::text::need_memory(row, options.delimiter)?;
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
                    self.fields.push(Field { place: Some(start..text.len()), is_quoted });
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
