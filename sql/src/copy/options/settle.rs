//! Defaults for the options of COPY that were not said, and which options go together.

use super::character::{check_delimiter, check_null, single};
use super::{CopyForm, CopyOptions, Said, invalid};
use ::functions::Charset;
use types::{SqlError, SqlResult, sqlstate};

impl Said {
    pub(super) fn settle(self) -> SqlResult<CopyOptions> {
        let form = self.form.unwrap_or(CopyForm::Text);
        let is_csv = form == CopyForm::Csv;

        if form == CopyForm::Binary {
            self.check_binary()?;
        }

        let delimiter = single(self.delimiter, if is_csv { ',' } else { '\t' }, "COPY delimiter")?;
        if self.null.as_ref().is_some_and(|null| null.contains(['\n', '\r'])) {
            let message = "COPY null representation cannot use newline or carriage return";
            return Err(invalid(message));
        }
        for (is_set, name) in [(self.quote.is_some(), "quote"), (self.escape.is_some(), "escape")] {
            if is_set && !is_csv {
                return Err(needs_csv(name));
            }
        }
        let quote = single(self.quote, '"', "COPY quote")?;

        // Without ESCAPE, a quote in the data is written twice.
        let escape = single(self.escape, quote as char, "COPY escape")?;

        let csv_only = [
            (&self.force_quote, "force quote"),
            (&self.force_not_null, "force not null"),
            (&self.force_null, "force null"),
        ];
        if let Some((_, name)) = csv_only.iter().find(|(list, _)| !is_csv && !list.is_empty()) {
            return Err(needs_csv(name));
        }

        check_delimiter(delimiter, is_csv.then_some(quote))?;

        // By default NULL is an empty field in csv, and `\N` in text.
        let null = self.null.unwrap_or_else(|| if is_csv { "" } else { "\\N" }.to_owned());

        check_null(&null, delimiter, is_csv.then_some(quote))?;

        Ok(CopyOptions {
            form,
            delimiter,
            null,
            has_header: self.has_header,
            match_header: self.match_header,
            quote,
            escape,
            force_quote: self.force_quote,
            force_not_null: self.force_not_null,
            force_null: self.force_null,
            // In the binary form the texts are those of the server.
            charset: self
                .encoding
                .and_then(Charset::if_foreign)
                .filter(|_| form != CopyForm::Binary),
        })
    }

    /// The binary form has the length in front of each value, so it needs no characters between them.
    fn check_binary(&self) -> SqlResult<()> {
        for (is_set, name) in
            [(self.delimiter.is_some(), "DELIMITER"), (self.null.is_some(), "NULL")]
        {
            if is_set {
                return Err(SqlError::new(
                    sqlstate::SYNTAX_ERROR,
                    format!("cannot specify {name} in BINARY mode"),
                ));
            }
        }
        match self.has_header {
            true => Err(SqlError::not_supported("cannot specify HEADER in BINARY mode")),
            false => Ok(()),
        }
    }
}

fn needs_csv(option: &str) -> SqlError {
    SqlError::not_supported(format!("COPY {option} available only in CSV mode"))
}
