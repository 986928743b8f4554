//! Loading the rows that have come, behind the header.

use super::super::place::bad_format;
use super::{Load, Source};
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Load<'_> {
    pub(super) async fn drain(&mut self, source: &mut Source, is_last: bool) -> SqlResult<()> {
        match source {
            Source::Lines(rows) => {
                while let Some(row) = rows.next(is_last) {
                    self.line += 1;

                    // The first line has the names of the columns.
                    if self.options.has_header && self.line == 1 {
                        if self.options.match_header {
                            self.split(row)?;
                            self.check_header().map_err(|e| self.in_line(e, row))?;
                        }
                        continue;
                    }

                    let values = self.read_row(row)?;
                    if let Err(error) = self.put(values).await {
                        return Err(self.refusal_of(row, error));
                    }
                }
                Ok(())
            }
            Source::Binary(rows) => {
                while let Some(values) = self.read_binary(rows, is_last)? {
                    self.line += 1;
                    self.put(values).await?;
                }
                Ok(())
            }
        }
    }

    async fn put(&mut self, values: Vec<Datum>) -> SqlResult<()> {
        self.count += 1;
        self.target.put(self.shared, self.tx, values, self.line).await
    }

    /// The error with which the table has refused a row.
    fn refusal_of(&self, row: &[u8], error: SqlError) -> SqlError {
        // What is wrong with the row alone is told with its text.
        let alone = [sqlstate::NOT_NULL_VIOLATION, sqlstate::CHECK_VIOLATION];
        if alone.contains(&error.code) { self.in_line(error, row) } else { error }
    }

    /// HEADER MATCH: the first line names the columns, in their order.
    fn check_header(&self) -> SqlResult<()> {
        let wrong = |message: String| Err(bad_format(message));
        let expected = self.target.positions.len();
        let found = self.fields.len();
        if found != expected {
            return wrong(format!(
                "wrong number of fields in header line: got {found}, expected {expected}"
            ));
        }

        for at in 0..found {
            let (name, _) = self.target.column(at);
            let got = match self.fields.get(at) {
                Some(text) if text == name => continue,
                Some(text) => format!("\"{text}\""),
                // The field reads as NULL.
                None => format!("null value (\"{}\")", self.options.null),
            };
            return wrong(format!(
                "column name mismatch in header line field {}: got {got}, expected \"{name}\"",
                at + 1
            ));
        }
        Ok(())
    }
}
