//! Reading the values of a row, in all forms of the data.

use super::super::binary::BinaryRows;
use super::super::fields::utf8;
use super::super::options::{CopyForm, CopyOptions};
use super::super::target_table::Target;
use super::Load;
use types::{Datum, SqlResult, SqlType};

impl Load<'_> {
    /// Cuts a row into its fields.
    pub(super) fn split(&mut self, row: &[u8]) -> SqlResult<()> {
        let options = self.options;
        let split = match options.form {
            CopyForm::Csv => self.fields.split_csv(row, options),
            _ => self.fields.split_text(row, options),
        };

        // A row that is no text cannot be shown.
        split.map_err(|error| match utf8(row) {
            Ok(_) => self.in_line(error, row),
            Err(error) => self.at_line(error, self.line),
        })?;

        // NULL is found here, since in csv it depends on the quotes and the column.
        if options.form == CopyForm::Csv {
            let Load { fields, target, .. } = self;
            fields
                .set_nulls(|at, text, is_quoted| is_csv_null(options, target, at, text, is_quoted));
        }
        Ok(())
    }

    pub(super) fn read_row(&mut self, row: &[u8]) -> SqlResult<Vec<Datum>> {
        self.split(row)?;
        let (found, wanted) = (self.fields.len(), self.target.positions.len());
        if found > wanted {
            return Err(self.misfit("extra data after last expected column".to_owned(), row));
        }

        let mut values = Vec::with_capacity(wanted);
        for at in 0..wanted {
            let (name, ty) = self.target.column(at);
            // Errors in the fields before it come first.
            if at == found {
                return Err(self.misfit(format!("missing data for column \"{name}\""), row));
            }
            values.push(match self.fields.get(at) {
                None => self.null_in(name, ty)?,
                Some(text) => types::text::parse(ty, text, &self.settings)
                    .map_err(|error| self.in_column(error, name, Some(text)))?,
            });
        }
        Ok(values)
    }

    pub(super) fn read_binary(
        &mut self,
        rows: &mut BinaryRows,
        is_last: bool,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let wanted = self.target.positions.len();
        let Some(fields) =
            rows.next(wanted, is_last).map_err(|e| self.at_line(e, self.line + 1))?
        else {
            return Ok(None);
        };
        self.line += 1;

        let mut values = Vec::with_capacity(fields.len());
        for (at, field) in fields.iter().enumerate() {
            let (name, ty) = self.target.column(at);
            values.push(match field {
                None => self.null_in(name, ty)?,
                Some(bytes) => types::binary::decode(ty, bytes)
                    .map_err(|error| self.in_column(error, name, None))?,
            });
        }
        Ok(Some(values))
    }

    /// NULL as a value of a column.
    fn null_in(&self, column: &str, ty: SqlType) -> SqlResult<Datum> {
        // A domain may refuse NULL.
        types::null_of(ty, &self.settings).map_err(|error| self.in_column(error, column, None))
    }
}

/// Whether a field of a csv row stands for NULL: by the NULL option, unless it is quoted or the column
/// is one for which the options say otherwise.
fn is_csv_null(
    options: &CopyOptions,
    target: &Target,
    at: usize,
    text: &str,
    is_quoted: bool,
) -> bool {
    if text != options.null {
        return false;
    }
    let name = target.positions.get(at).map(|_| target.column(at).0);
    let is_listed = |list: &[String]| name.is_some_and(|name| list.iter().any(|n| n == name));

    // FORCE_NULL makes quoted fields NULL as well. FORCE_NOT_NULL keeps fields without quotes as texts.
    match is_quoted {
        true => is_listed(&options.force_null),
        false => !is_listed(&options.force_not_null),
    }
}
