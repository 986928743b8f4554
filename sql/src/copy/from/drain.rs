//! Loading the rows that have come, behind the header.

use super::super::fields::utf8;
use super::super::lines::{Row, Rows};
use super::super::place::{bad_format, write_error};
use super::{Load, Source};
use base::KvError;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Load<'_> {
    pub(super) async fn drain(&mut self, source: &mut Source, is_last: bool) -> SqlResult<()> {
        match source {
            Source::Lines(rows) => self.drain_lines(rows, is_last).await,
            Source::Binary(rows) => {
                while let Some(values) = self.read_binary(rows, is_last)? {
                    self.put(values, None).await?;
                }
                Ok(())
            }
        }
    }

    async fn drain_lines(&mut self, rows: &mut Rows, is_last: bool) -> SqlResult<()> {
        loop {
            let Row { data: row, line } = match rows.next(is_last) {
                Ok(Some(row)) => row,
                Ok(None) => return Ok(()),
                Err(error) => return Err(self.at_line(error, rows.line())),
            };
            let is_first = std::mem::replace(&mut self.line, line) == 0;

            // The first row has the names of the columns.
            if self.options.has_header && is_first {
                utf8(row).map_err(|error| self.at_line(error, line))?;
                if self.options.match_header {
                    self.split(row)?;
                    self.check_header().map_err(|e| self.in_line(e, row))?;
                }
                continue;
            }

            let values = self.read_row(row)?;
            self.put(values, Some(row)).await?;
        }
    }

    /// `text`: the row as it came, unless it is binary.
    async fn put(&mut self, values: Vec<Datum>, text: Option<&[u8]>) -> SqlResult<()> {
        self.count += 1;
        if let Some(keys) = &mut self.tx.copied_keys {
            keys.line = self.line;
        }
        if let Err(error) = self.target.put(self.shared, self.tx, values).await {
            return Err(Box::pin(self.refusal(error, text)).await);
        }
        self.target.send(self.shared, self.tx).await
    }

    /// The error with which the table has refused a row.
    async fn refusal(&mut self, error: SqlError, text: Option<&[u8]>) -> SqlError {
        // The keys of earlier rows have been checked along with those of this one.
        if error.code == sqlstate::UNIQUE_VIOLATION
            && let Err(exists @ KvError::KeyExists { .. }) = self.tx.txn.check_inserts().await
        {
            return write_error(exists, self.tx, &self.target.view);
        }

        // What is wrong with the row alone is told with its text.
        let is_of_table = [
            sqlstate::UNIQUE_VIOLATION,
            sqlstate::EXCLUSION_VIOLATION,
            sqlstate::FOREIGN_KEY_VIOLATION,
        ];
        match text.filter(|_| !is_of_table.contains(&error.code)) {
            Some(row) => self.in_line(error, row),
            None => self.at_line(error, self.line),
        }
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
