//! Options of COPY, in the new spelling and the old.

use super::skipped_rows::ErrorOptions;
use crate::common::missing::missing_column;
use crate::common::names::fold;
use crate::state::guc::encoding;
use ::functions::Charset;
use catalog::Table;
use grammar::ast::{CopyHeader, CopyOption, Ident};
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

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
    /// The same for the texts within values of the binary form. It is the client's, whatever the statement says.
    pub(super) binary_charset: Option<Charset>,
    /// The text that stands for the default of a column.
    pub(super) default: Option<String>,
    pub(super) errors: ErrorOptions,
    freezes: bool,
    pub(super) is_18: bool,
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
    default: Option<String>,
    errors: ErrorOptions,
    freezes: bool,
    is_18: bool,
}

impl CopyOptions {
    /// `client`: the client's character set, which counts unless the statement names another one.
    pub(super) fn of(
        options: &[CopyOption],
        client: Option<Charset>,
        version: PostgresVersion,
    ) -> SqlResult<CopyOptions> {
        let mut said =
            RawOptions { encoding: client, is_18: version.is_18(), ..RawOptions::default() };
        for option in options {
            said.take(option)?;
        }
        Ok(CopyOptions { binary_charset: client.and_then(Charset::if_foreign), ..said.settle()? })
    }

    /// True when FORCE_QUOTE names a column.
    pub(super) fn forces_quotes(&self, column: &str) -> bool {
        is_listed(&self.force_quote, column)
    }

    /// Some options are for one direction only.
    pub(super) fn check_direction(&self, to: bool) -> SqlResult<()> {
        let (unsupported, invalid) =
            (sqlstate::FEATURE_NOT_SUPPORTED, sqlstate::INVALID_PARAMETER_VALUE);
        let misplaced = [
            (to && self.errors.skips.is_some(), "on error", invalid),
            (!to && !self.force_quote.is_empty(), "force quote", unsupported),
            (to && !self.force_not_null.is_empty(), "force not null", invalid),
            (to && !self.force_null.is_empty(), "force null", invalid),
            (to && self.freezes && self.is_18, "freeze", invalid),
            (to && self.default.is_some(), "default", unsupported),
        ];
        let (used, wanted) = if to { ("TO", "FROM") } else { ("FROM", "TO") };
        if let Some((_, name, code)) =
            misplaced.into_iter().find(|(is_misplaced, ..)| *is_misplaced)
        {
            return Err(match self.is_18 || !name.starts_with("force") {
                true => SqlError::new(
                    code,
                    format!("COPY {} cannot be used with COPY {used}", keyword(name)),
                ),
                false => SqlError::not_supported(format!(
                    "COPY {name} only available using COPY {wanted}"
                )),
            });
        }

        if self.match_header && to {
            return Err(SqlError::not_supported("cannot use \"match\" with HEADER in COPY TO"));
        }
        self.errors.check(self.form)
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

/// Whether the list of a FORCE option has a column. `*` stands for all.
pub(super) fn is_listed(list: &[String], column: &str) -> bool {
    list.iter().any(|name| name == column || name == "*")
}

/// `FORCE_NULL` of `force null`.
fn keyword(option: &str) -> String {
    option.replace(' ', "_").to_uppercase()
}

/// The error for a value that an option cannot have.
pub(super) fn invalid(message: impl Into<String>) -> SqlError {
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

/// What stands for NULL or DEFAULT must not be taken for two fields or for a quoted value.
fn check_marker(
    (option, text): (&str, &str),
    delimiter: u8,
    quote: Option<u8>,
    is_18: bool,
) -> SqlResult<()> {
    let is_null = option == "NULL";
    let found = match text.contains(delimiter as char) {
        true if is_null && !is_18 => "COPY delimiter",
        true => "COPY delimiter character",
        false if quote.is_some_and(|quote| text.contains(quote as char)) => "CSV quote character",
        false => return Ok(()),
    };
    let message = format!("{found} must not appear in the {option} specification");
    Err(if is_null && is_18 { invalid(message) } else { SqlError::not_supported(message) })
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
            CopyOption::Freeze(is_on) => self.freezes = *is_on,
            CopyOption::Default(text) => self.default = Some(text.clone()),
            CopyOption::OnError(action) => self.errors.set_action(action)?,
            CopyOption::RejectLimit(limit) => self.errors.set_limit(limit)?,
            CopyOption::LogVerbosity(level) => self.errors.set_verbosity(level)?,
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
        for (text, name) in [(&self.null, "null"), (&self.default, "default")] {
            if text.as_ref().is_some_and(|text| text.contains(['\n', '\r'])) {
                return Err(invalid(format!(
                    "COPY {name} representation cannot use newline or carriage return"
                )));
            }
        }
        for (is_set, name) in [(self.quote.is_some(), "quote"), (self.escape.is_some(), "escape")] {
            if is_set && !is_csv {
                return Err(needs_csv(name, self.is_18));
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
            return Err(needs_csv(name, self.is_18));
        }

        check_delimiter(delimiter, is_csv.then_some(quote))?;

        // By default NULL is an empty field in csv, and `\N` in text.
        let null = self.null.unwrap_or_else(|| if is_csv { "" } else { "\\N" }.to_owned());

        let default = self.default.as_deref().map(|text| ("DEFAULT", text));
        for marker in [("NULL", null.as_str())].into_iter().chain(default) {
            check_marker(marker, delimiter, is_csv.then_some(quote), self.is_18)?;
        }
        if self.default.as_ref() == Some(&null) {
            return Err(SqlError::not_supported(
                "NULL specification and DEFAULT specification cannot be the same",
            ));
        }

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
            default: self.default,
            errors: self.errors,
            freezes: self.freezes,
            is_18: self.is_18,
            binary_charset: None,
            charset: self
                .encoding
                .and_then(Charset::if_foreign)
                .filter(|_| form != CopyForm::Binary),
        })
    }

    /// The binary form has the length in front of each value, so it needs no characters between them.
    fn check_binary(&self) -> SqlResult<()> {
        for (is_set, name) in [
            (self.delimiter.is_some(), "DELIMITER"),
            (self.null.is_some(), "NULL"),
            (self.default.is_some(), "DEFAULT"),
        ] {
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

fn needs_csv(option: &str, is_18: bool) -> SqlError {
    SqlError::not_supported(match is_18 {
        true => format!("COPY {} requires CSV mode", keyword(option)),
        false => format!("COPY {option} available only in CSV mode"),
    })
}
