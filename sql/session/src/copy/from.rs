//! COPY FROM STDIN.

use super::binary::BinaryRows;
use super::fields::{Fields, utf8};
use super::lines::{Row, Rows, check_length};
use super::options::{CopyForm, CopyOptions, is_listed};
use super::place::{bad_format, copy_error, write_error};
use super::skipped_rows::Verbosity;
use super::target_table::Target;
use crate::common::sink::{CopyFormat, CopyInput, RowSink};
use crate::monitor::sessions::LongCommand;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use ::functions::Charset;
use base::KvError;
use executor::ExecError;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// Reads rows from the client into the table; how many.
pub(super) async fn copy_in(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    target: Target,
    options: &CopyOptions,
    sink: &mut dyn RowSink,
) -> SqlResult<u64> {
    let format =
        CopyFormat { is_binary: options.form == CopyForm::Binary, columns: target.positions.len() };

    sink.begin_copy_in(&format).await?;
    let mut settings = shared.settings();

    // Values of `regclass` and similar types name objects of the catalog.
    settings.names = Some(types::Names(target.view.clone()));
    let (fields, values) = (Fields::default(), Vec::new());
    let mut load = Load {
        shared,
        tx,
        target,
        options,
        settings,
        fields,
        values,
        count: 0,
        skipped: 0,
        line: 0,
    };
    load.target.begin(load.tx).await?;
    let mut source = Source::new(options);
    let mut foreign = options.charset.map(Foreign::new);

    loop {
        match sink.copy_data().await? {
            CopyInput::Data(data) => {
                let before = load.count;
                load.take(&mut source, &mut foreign, &data, false).await?;
                shared.advance(
                    LongCommand::CopyFrom,
                    load.target.table.oid,
                    load.count - before,
                    data.len() as u64,
                );
                if load.skipped > 0 {
                    shared.info.activity.lock().skipped_rows = load.skipped;
                }
                if options.errors.verbosity == Verbosity::Verbose {
                    crate::execute::notices::send_all(shared, sink);
                    sink.ready().await?;
                }
            }
            CopyInput::Done => break,
            // The client itself could not read the data to its end.
            CopyInput::Fail(reason) => {
                let message = format!("COPY from stdin failed: {reason}");
                let error = SqlError::new(sqlstate::QUERY_CANCELED, message);
                return Err(load.at_line(error, load.line_ahead(&source)));
            }
        }
    }

    // The last row may come without an end of its line.
    load.take(&mut source, &mut foreign, &[], true).await?;

    load.target.check_rest(load.tx).await.map_err(|error| load.late_error(error))?;

    load.report_skipped();
    load.target.finish(shared, load.tx).await
}

enum Source {
    Lines(Rows),
    Binary(BinaryRows),
}

impl Source {
    fn new(options: &CopyOptions) -> Source {
        match options.form {
            CopyForm::Binary => Source::Binary(BinaryRows::default()),
            _ => Source::Lines(Rows::new(options)),
        }
    }

    /// About how many whole rows it has.
    fn rows_ahead(&mut self) -> usize {
        match self {
            Source::Lines(rows) => rows.lines_ahead(),
            Source::Binary(rows) => rows.rows_ahead(),
        }
    }

    fn push(&mut self, data: &[u8]) -> SqlResult<()> {
        match self {
            Source::Lines(rows) => rows.push(data),
            Source::Binary(rows) => rows.push(data),
        }
    }
}

pub(super) struct Load<'a> {
    pub(super) shared: &'a Arc<SessionState>,
    tx: &'a mut Transaction,
    pub(super) target: Target,
    pub(super) options: &'a CopyOptions,
    settings: Settings,
    /// Those of the row at hand.
    pub(super) fields: Fields,
    values: Vec<Datum>,
    count: u64,
    pub(super) skipped: u64,
    pub(super) line: u64,
}

impl Load<'_> {
    /// Loads the rows that a message completes.
    async fn take(
        &mut self,
        source: &mut Source,
        foreign: &mut Option<Foreign>,
        data: &[u8],
        is_last: bool,
    ) -> SqlResult<()> {
        let pushed = match foreign {
            None => source.push(data).map(|()| None),
            Some(foreign) => foreign
                .lines(data, is_last)
                .and_then(|(text, error)| source.push(text.as_bytes()).map(|()| error)),
        };
        let unconverted = pushed.map_err(|error| self.at_line(error, self.line_ahead(source)))?;

        // The client may have sent these rows after others have drawn from a sequence.
        self.shared.transaction.rows.note_observation();
        let has_header = self.options.has_header && self.line == 0;
        self.target.expect_rows(|| source.rows_ahead().saturating_sub(has_header.into()), self.tx);

        // Errors in the rows in front of one that cannot be converted come first.
        self.drain(source, is_last && unconverted.is_none()).await?;
        unconverted.map_or(Ok(()), |error| Err(self.at_line(error, self.line_ahead(source))))
    }

    /// The line behind the rows that were loaded.
    fn line_ahead(&self, source: &Source) -> u64 {
        match source {
            Source::Lines(rows) => rows.line(),
            Source::Binary(_) => self.line + 1,
        }
    }
}

// Loading the rows that have come, behind the header.

impl Load<'_> {
    async fn drain(&mut self, source: &mut Source, is_last: bool) -> SqlResult<()> {
        match source {
            Source::Lines(rows) => self.drain_lines(rows, is_last).await,
            Source::Binary(rows) => {
                while self.read_binary(rows, is_last)? {
                    self.put(None).await?;
                }
                Ok(())
            }
        }
    }

    async fn drain_lines(&mut self, rows: &mut Rows, is_last: bool) -> SqlResult<()> {
        loop {
            let Row { data: row, line } = match rows.next(is_last) {
                Ok(Some(row)) => row,
                // PostgreSQL matches a missing header as an empty line.
                Ok(None) if is_last && self.line == 0 && self.options.match_header => {
                    Row { data: &[], line: 1 }
                }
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

            if self.read_row(row)? {
                self.put(Some(row)).await?;
            }
        }
    }

    /// `text`: the row as it came, unless it is binary.
    async fn put(&mut self, text: Option<&[u8]>) -> SqlResult<()> {
        self.count += 1;
        if let Some(keys) = &mut self.tx.copied_keys {
            keys.line = self.line;
        }
        if let Err(error) = self.target.put(self.tx, (&mut self.values, self.line)).await {
            return Err(Box::pin(self.refusal(error, text)).await);
        }
        if !self.target.is_full(self.tx) {
            return Ok(());
        }
        let sent = Box::pin(self.target.send(self.shared, self.tx)).await;
        sent.map_err(|error| self.late_error(error))
    }

    /// An error that may be about any of the rows so far.
    fn late_error(&self, error: ExecError) -> SqlError {
        let error = copy_error(error, self.tx, &self.target.view);
        match error.code == sqlstate::EXCLUSION_VIOLATION {
            true => self.at_line(error, self.target.line()),
            false => error,
        }
    }

    /// The error with which the table has refused a row.
    async fn refusal(&mut self, error: ExecError, text: Option<&[u8]>) -> SqlError {
        let is_of_key = matches!(error, ExecError::Kv(KvError::KeyExists { .. }));
        let error = copy_error(error, self.tx, &self.target.view);
        if is_of_key {
            return error;
        }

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
            None => self.at_line(error, self.target.line()),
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

// Data in another character set than UTF-8.

/// Converts the data as it comes.
struct Foreign {
    charset: Charset,
    /// A character may be cut between two messages. CR and LF are never a part of one, so what stands behind the
    /// last of them waits.
    rest: Vec<u8>,
}

impl Foreign {
    fn new(charset: Charset) -> Foreign {
        Foreign { charset, rest: Vec::new() }
    }

    /// The lines that have come whole; at the end all that is left. If one of them cannot be converted: those in
    /// front of it, and its error.
    fn lines(&mut self, data: &[u8], is_last: bool) -> SqlResult<(String, Option<SqlError>)> {
        check_length(self.rest.len() + data.len())?;
        let waiting = self.rest.len();
        self.rest.extend_from_slice(data);

        let whole = data.iter().rposition(is_line_end).map_or(0, |at| waiting + at + 1);
        let end = if is_last { self.rest.len() } else { whole };
        let converted = self.convert(&self.rest[..end]);
        self.rest.drain(..end);
        Ok(converted)
    }

    fn convert(&self, data: &[u8]) -> (String, Option<SqlError>) {
        if let Ok(text) = self.charset.decode(data) {
            return (text, None);
        }

        let mut text = String::new();
        for line in data.split_inclusive(is_line_end) {
            match self.charset.decode(line) {
                Ok(line) => text.push_str(&line),
                // The mark stands for the bad line. It tells a CR in front of it that no LF follows.
                Err(error) => return (text + "?", Some(error)),
            }
        }
        (text, None)
    }
}

fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

// Reading the values of a row, in all forms of the data.

impl Load<'_> {
    /// Cuts a row into its fields.
    fn split(&mut self, row: &[u8]) -> SqlResult<()> {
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

    /// False if the row is skipped.
    fn read_row(&mut self, row: &[u8]) -> SqlResult<bool> {
        self.split(row)?;
        if self.options.default.is_some() {
            self.target.use_defaults(&self.fields).map_err(|error| self.in_line(error, row))?;
        }
        let (found, wanted) = (self.fields.len(), self.target.positions.len());

        // An empty line is one empty field, or a row without columns.
        if found > wanted && !row.is_empty() {
            return Err(self.misfit("extra data after last expected column".to_owned(), row));
        }

        let mut values = std::mem::take(&mut self.values);
        for at in 0..wanted {
            let (name, ty) = self.target.column(at);
            // Errors in the fields before it come first.
            if at == found {
                return Err(self.misfit(format!("missing data for column \"{name}\""), row));
            }
            let value = match self.fields.get(at) {
                _ if self.fields.is_default(at) => Ok(Datum::Null),
                None => types::null_of(ty, &self.settings),
                Some(text) => types::text::parse(ty, text, &self.settings),
            };
            match value {
                Ok(value) => values.push(value),
                Err(error) => return self.skip_row(error, at).map(|()| false),
            }
        }
        self.values = values;
        Ok(true)
    }

    /// False if no whole row has come.
    fn read_binary(&mut self, rows: &mut BinaryRows, is_last: bool) -> SqlResult<bool> {
        let wanted = self.target.positions.len();
        let Some(fields) =
            rows.next(wanted, is_last).map_err(|e| self.at_line(e, self.line + 1))?
        else {
            return Ok(false);
        };
        self.line += 1;

        let mut values = std::mem::take(&mut self.values);
        for (at, field) in fields.iter().enumerate() {
            let (name, ty) = self.target.column(at);
            values.push(match field {
                None => self.null_in(name, ty)?,
                Some(bytes) => {
                    self.receive(ty, bytes).map_err(|error| self.in_column(error, name, None))?
                }
            });
        }
        self.values = values;
        Ok(true)
    }

    fn receive(&self, ty: SqlType, bytes: &[u8]) -> SqlResult<Datum> {
        let converted =
            self.options.binary_charset.map(|own| own.decode_binary(ty.oid, bytes)).transpose()?;
        types::binary::decode(ty, converted.as_deref().unwrap_or(bytes))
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
    let is_listed = |list: &[String]| name.is_some_and(|name| is_listed(list, name));

    // FORCE_NULL makes quoted fields NULL as well. FORCE_NOT_NULL keeps fields without quotes as texts.
    match is_quoted {
        true => is_listed(&options.force_null),
        false => !is_listed(&options.force_not_null),
    }
}
