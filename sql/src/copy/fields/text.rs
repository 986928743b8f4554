//! Cutting a row of text form, where a backslash stands before characters with a meaning.

use super::super::options::CopyOptions;
use super::unescape::unescape;
use super::{Field, Fields, utf8};
use types::SqlResult;

/// Makes room for the fields of a long row. It is copied into them, into their values, and into the stored row.
pub(super) fn need_memory(row: &[u8], delimiter: u8) -> SqlResult<()> {
    if row.len() < types::size_limits::LARGE_BYTES {
        return Ok(());
    }
    let fields = row.iter().filter(|byte| **byte == delimiter).count();
    Ok(types::memory::need(3 * row.len() + fields * size_of::<Field>())?)
}

impl Fields {
    /// Cuts a row of text form.
    pub(in crate::copy) fn split_text(
        &mut self,
        row: &[u8],
        options: &CopyOptions,
    ) -> SqlResult<()> {
        need_memory(row, options.delimiter)?;
        self.fields.clear();
        let (delimiter, null) = (options.delimiter, options.null.as_bytes());
        if row.contains(&b'\\') {
            return self.split_escaped(row, delimiter, null);
        }

        // Without escapes the text is the row as it came.
        self.text.clear();
        self.text.push_str(utf8(row)?);
        let mut start = 0;
        for raw in row.split(|byte| *byte == delimiter) {
            let place = start..start + raw.len();
            start = place.end + 1;
            self.fields.push(Field::unquoted(place, raw == null));
        }
        Ok(())
    }

    fn split_escaped(&mut self, row: &[u8], delimiter: u8, null: &[u8]) -> SqlResult<()> {
        let mut text = self.take_buffer();
        let (mut start, mut at) = (0, 0);

        loop {
            let byte = row.get(at).copied();

            // A delimiter behind a backslash belongs to the field.
            if byte == Some(b'\\') {
                at += 2;
                continue;
            }
            if byte.is_none() || byte == Some(delimiter) {
                // A backslash at the end of the row has moved `at` beyond the end.
                let raw = &row[start..at.min(row.len())];

                let before = text.len();

                // NULL is told by the text before its backslashes are removed: `\N`.
                if raw != null {
                    unescape(raw, &mut text);
                }
                let place = before..text.len();
                self.fields.push(Field::unquoted(place, raw == null));
                if byte.is_none() {
                    return self.set_text(text);
                }
                start = at + 1;
            }
            at += 1;
        }
    }
}
