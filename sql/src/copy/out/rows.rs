//! The data of COPY TO: what stands before the rows, each row, and the end.

use super::super::binary::SIGNATURE;
use super::super::options::CopyForm;
use super::Writer;
use crate::session::RowSink;
use types::{Datum, SqlResult};

impl Writer {
    pub(super) fn flush<S: RowSink>(&mut self, sink: &mut S) -> SqlResult<()> {
        if self.line.is_empty() {
            return Ok(());
        }
        match self.options.charset {
            None => sink.copy_out(&self.line)?,
            Some(charset) => {
                sink.copy_out(&charset.encode(&String::from_utf8_lossy(&self.line))?)?
            }
        }
        self.line.clear();
        Ok(())
    }

    pub(super) fn start(&mut self) {
        match self.options.form {
            CopyForm::Binary => {
                self.line.extend_from_slice(SIGNATURE);

                // There are no flags, and no extension of the header.
                self.line.extend_from_slice(&[0; 8]);
            }
            _ if self.options.has_header => {
                let fields = self.fields.clone();
                for (at, field) in fields.iter().enumerate() {
                    self.delimit(at);
                    self.put_text(&field.name, false);
                }
                self.line.push(b'\n');
            }
            _ => {}
        }
    }

    pub(super) fn end(&mut self) {
        if self.options.form == CopyForm::Binary {
            self.line.extend_from_slice(&(-1i16).to_be_bytes());
        }
    }

    pub(super) fn row(&mut self, row: &[Datum]) {
        if self.options.form == CopyForm::Binary {
            return self.binary_row(row);
        }

        let fields = self.fields.clone();
        for (at, (value, field)) in row.iter().zip(fields.iter()).enumerate() {
            self.delimit(at);
            if matches!(value, Datum::Null) {
                self.line.extend_from_slice(self.options.null.as_bytes());
                continue;
            }

            // All values are written into the same memory.
            let mut text = std::mem::take(&mut self.text);
            text.clear();
            types::text::format(value, field.ty, &self.settings, &mut text);
            self.put_text(&text, self.options.forces_quotes(&field.name));
            self.text = text;
        }

        self.line.push(b'\n');
    }

    fn delimit(&mut self, at: usize) {
        if at > 0 {
            self.line.push(self.options.delimiter);
        }
    }

    fn put_text(&mut self, text: &str, is_forced: bool) {
        if self.options.form == CopyForm::Csv {
            self.put_csv(text, is_forced);
        } else {
            self.put_escaped(text);
        }
    }
}
