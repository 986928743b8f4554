//! Options of COPY, in the new spelling and the old.

use crate::common::missing::missing_column;
use crate::common::names::fold;
use crate::state::guc::encoding;
use ::functions::Charset;
use catalog::Table;
use grammar::ast::{CopyHeader, CopyOption, Ident};
use types::{SqlError, SqlResult, sqlstate};

/// The form of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyForm {
    Text,
    Csv,
    Binary,
}

/// All options.
#[derive(Clone, Debug)]
pub(super) struct CopyOptions {
    pub(super) form: CopyForm,
    pub(super) delimiter: u8,
    pub(super) null: String,
    pub(super) has_header: bool,
    /// HEADER MATCH: the header has to name the columns.
    pub(super) match_header: bool,
    pub(super) quote: u8,
    pub(super) escape: u8,
    force_quote: Vec<String>,
    pub(super) force_not_null: Vec<String>,
    pub(super) force_null: Vec<String>,
    /// The character set of the data, if it is not UTF-8.
    pub(super) charset: Option<Charset>,
}

/// What was said, before defaults.
#[derive(Default)]
struct RawOptions {
    form: Option<CopyForm>,
    delimiter: Option<String>,
    null: Option<String>,
    has_header: bool,
    match_header: bool,
    quote: Option<String>,
    escape: Option<String>,
    force_quote: Vec<String>,
    force_not_null: Vec<String>,
    force_null: Vec<String>,
    encoding: Option<Charset>,
}

impl CopyOptions {
    /// `client`: the client's character set, which counts unless the statement names another one.
    pub(super) fn of(options: &[CopyOption], client: Option<Charset>) -> SqlResult<CopyOptions> {
        let mut said = RawOptions { encoding: client, ..RawOptions::default() };
        for option in options {
            said.take(option)?;
        }
        said.settle()
    }

    /// True when FORCE_QUOTE names a column.
    pub(super) fn forces_quotes(&self, column: &str) -> bool {
        // `*` stands for all columns.
        self.force_quote.iter().any(|name| name == column || name == "*")
    }

    /// Some options are for one direction only.
    pub(super) fn check_direction(&self, to: bool) -> SqlResult<()> {
        let options = [
            (&self.force_quote, "force quote", true),
            (&self.force_not_null, "force not null", false),
            (&self.force_null, "force null", false),
        ];
        for (columns, name, is_for_to) in options {
            if !columns.is_empty() && is_for_to != to {
                let wanted = if is_for_to { "TO" } else { "FROM" };
                let message = format!("COPY {name} only available using COPY {wanted}");
                return Err(SqlError::not_supported(message));
            }
        }
        Ok(())
    }

    /// The options name columns of the data.
    pub(super) fn check_columns(&self, table: &Table, data: &[usize]) -> SqlResult<()> {
        let options = [
            (&self.force_quote, "FORCE_QUOTE"),
            (&self.force_not_null, "FORCE_NOT_NULL"),
            (&self.force_null, "FORCE_NULL"),
        ];
        for (columns, option) in options {
            // `*` stands for all columns.
            for name in columns.iter().filter(|name| *name != "*") {
                let column =
                    table.column_named(name).ok_or_else(|| missing_column(name, &table.name))?;
                if !table.position(column.id).is_some_and(|position| data.contains(&position)) {
                    let message = format!("{option} column \"{name}\" not referenced by COPY");
                    return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
                }
            }
        }
        Ok(())
    }
}

/// The error for a value that an option cannot have.
fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

// Characters that COPY can use between values and around them.

/// The delimiter must be told from the data and, in csv, from the quote.
fn check_delimiter(delimiter: u8, quote: Option<u8>) -> SqlResult<()> {
    // A delimiter in the data is written behind a backslash, where these characters have other
    // meanings.
    let forbidden = b"\\.abcdefghijklmnopqrstuvwxyz0123456789";
    if quote.is_none() && forbidden.contains(&delimiter) {
        return Err(invalid(format!("COPY delimiter cannot be \"{}\"", delimiter as char)));
    }

    if quote == Some(delimiter) {
        return Err(invalid("COPY delimiter and quote must be different"));
    }
    Ok(())
}

/// What stands for NULL must not be taken for two fields or for a quoted value.
fn check_null(null: &str, delimiter: u8, quote: Option<u8>) -> SqlResult<()> {
    if null.contains(delimiter as char) {
        let message = "COPY delimiter must not appear in the NULL specification";
        return Err(SqlError::not_supported(message));
    }
    if quote.is_some_and(|quote| null.contains(quote as char)) {
        let message = "CSV quote character must not appear in the NULL specification";
        return Err(SqlError::not_supported(message));
    }
    Ok(())
}

fn single(given: Option<&str>, default: char, what: &str) -> SqlResult<u8> {
    let Some(text) = given else { return Ok(default as u8) };
    if matches!(text, "\n" | "\r") {
        return Err(invalid(format!("{what} cannot be newline or carriage return")));
    }

    // Rows are cut byte by byte, so the character has to be a single byte.
    match text.as_bytes() {
        [byte] => Ok(*byte),
        _ => Err(SqlError::not_supported(format!("{what} must be a single one-byte character"))),
    }
}

// The options of COPY as the statement says them, one after the other.

impl RawOptions {
    fn take(&mut self, option: &CopyOption) -> SqlResult<()> {
        match option {
            CopyOption::Format(name) => self.form = Some(form(name)?),
            // Loaded rows are never frozen; the option only promises that they may be.
            CopyOption::Freeze(_) => {}
            CopyOption::Delimiter(c) => self.delimiter = Some(c.clone()),
            CopyOption::Null(text) => self.null = Some(text.clone()),
            CopyOption::Header(header) => {
                self.has_header = *header != CopyHeader::Off;
                self.match_header = *header == CopyHeader::Match;
            }
            CopyOption::Quote(c) => self.quote = Some(c.clone()),
            CopyOption::Escape(c) => self.escape = Some(c.clone()),
            CopyOption::ForceQuote(columns) => self.force_quote = names(columns.as_deref()),
            CopyOption::ForceNotNull(columns) => self.force_not_null = names(columns.as_deref()),
            CopyOption::ForceNull(columns) => self.force_null = names(columns.as_deref()),
            CopyOption::Encoding(name) => self.encoding = Some(charset(name)?),
        }
        Ok(())
    }
}

fn form(name: &str) -> SqlResult<CopyForm> {
    match name {
        "text" => Ok(CopyForm::Text),
        "csv" => Ok(CopyForm::Csv),
        "binary" => Ok(CopyForm::Binary),
        _ => Err(invalid(format!("COPY format \"{name}\" not recognized"))),
    }
}

fn names(idents: Option<&[Ident]>) -> Vec<String> {
    idents.map_or_else(|| vec!["*".to_owned()], |idents| idents.iter().map(fold).collect())
}

fn charset(name: &str) -> SqlResult<Charset> {
    let unknown = || invalid("argument to option \"encoding\" must be a valid encoding name");
    let name = encoding::check(name).ok_or_else(unknown)??;
    Charset::named(&name).ok_or_else(unknown)
}

// Defaults for the options of COPY that were not said, and which options go together.

impl RawOptions {
    fn settle(self) -> SqlResult<CopyOptions> {
        let form = self.form.unwrap_or(CopyForm::Text);
        let is_csv = form == CopyForm::Csv;

        if form == CopyForm::Binary {
            self.check_binary()?;
        }

        let delimiter =
            single(self.delimiter.as_deref(), if is_csv { ',' } else { '\t' }, "COPY delimiter")?;
        if self.null.as_ref().is_some_and(|null| null.contains(['\n', '\r'])) {
            let message = "COPY null representation cannot use newline or carriage return";
            return Err(invalid(message));
        }
        for (is_set, name) in [(self.quote.is_some(), "quote"), (self.escape.is_some(), "escape")] {
            if is_set && !is_csv {
                return Err(needs_csv(name));
            }
        }
        let quote = single(self.quote.as_deref(), '"', "COPY quote")?;

        // Without ESCAPE, a quote in the data is written twice.
        let escape = single(self.escape.as_deref(), quote as char, "COPY escape")?;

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
