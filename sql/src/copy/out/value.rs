//! How COPY TO writes values: with backslashes in text, with quotes in csv, and with their length
//! in binary form.

use super::Writer;
use types::Datum;

impl Writer {
    pub(super) fn put_escaped(&mut self, text: &str) {
        for &byte in text.as_bytes() {
            let escaped = match byte {
                8 => b'b',
                12 => b'f',
                b'\n' => b'n',
                b'\r' => b'r',
                b'\t' => b't',
                11 => b'v',
                b'\\' => b'\\',
                // Without the backslash, a delimiter in the data would end the field.
                other if other == self.options.delimiter => other,
                other => {
                    self.line.push(other);
                    continue;
                }
            };
            self.line.extend_from_slice(&[b'\\', escaped]);
        }
    }

    pub(super) fn put_csv(&mut self, text: &str, is_forced: bool) {
        let (quote, escape) = (self.options.quote, self.options.escape);
        if !is_forced && !self.needs_quotes(text) {
            self.line.extend_from_slice(text.as_bytes());
            return;
        }
        self.line.push(quote);

        // Both characters have a meaning inside of quotes, so the escape character stands in front of them.
        for &byte in text.as_bytes() {
            if byte == quote || byte == escape {
                self.line.push(escape);
            }
            self.line.push(byte);
        }
        self.line.push(quote);
    }

    fn needs_quotes(&self, text: &str) -> bool {
        let (delimiter, quote) = (self.options.delimiter, self.options.quote);
        let is_special =
            |byte| byte == delimiter || byte == quote || byte == b'\n' || byte == b'\r';

        // A text that reads like NULL or like the end of the data has to be quoted too.
        let is_end = text == "\\." && self.fields.len() == 1;
        text == self.options.null || is_end || text.bytes().any(is_special)
    }

    pub(super) fn binary_row(&mut self, row: &[Datum]) {
        self.line.extend_from_slice(&(row.len() as i16).to_be_bytes());
        for (value, field) in row.iter().zip(self.fields.iter()) {
            if matches!(value, Datum::Null) {
                self.line.extend_from_slice(&(-1i32).to_be_bytes());
                continue;
            }
            let at = self.line.len();

            // The length is known once the value is written.
            self.line.extend_from_slice(&[0; 4]);
            types::binary::encode(value, field.ty, &mut self.line);
            let len = (self.line.len() - at - 4) as u32;
            self.line[at..at + 4].copy_from_slice(&len.to_be_bytes());
        }
    }
}
