//! COPY TO STDOUT.

use super::binary::SIGNATURE;
use super::named_columns::{name_list, positions};
use super::options::{CopyForm, CopyOptions};
use crate::audit::Origin;
use crate::common::names::qualified;
use crate::common::sink::{CopyFormat, Field, RowSink};
use crate::execute::query;
use crate::monitor::sessions::LongCommand;
use crate::prepare::planning::{CachedPlan, plan_single};
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use catalog::{Relation, Table};
use functions::vector::Vector;
use functions::{NoEnv, is_large, offload};
use grammar::ast::{CopySource, Ident, ObjectName, Statement};
use std::sync::Arc;
use types::memory::reserve_output;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Sends the rows of a table or query to the client; how many.
pub(super) async fn copy_out(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    source: &CopySource,
    options: &CopyOptions,
    sql: &str,
    sink: &mut dyn RowSink,
) -> SqlResult<u64> {
    let settings = shared.settings();
    let planned = plan(shared, view, source, options, sql, &settings)?;

    // An INSERT without RETURNING has no rows to send.
    let fields = planned.fields.clone().ok_or_else(|| {
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause")
    })?;

    // A refusal comes before the client is told that data follows.
    planned.check()?;

    let mut settings = settings;
    settings.names = Some(types::Names(view.clone()));
    let is_binary = options.form == CopyForm::Binary;
    sink.begin_copy_out(&CopyFormat { is_binary, columns: fields.len() });
    let options = options.clone();
    let mut writer = Writer { options, fields, settings, line: Vec::new(), text: String::new() };
    writer.start();
    // The header of the binary form comes in one message with the first row.
    if !is_binary {
        writer.flush(sink)?;
    }

    let table = planned
        .read
        .first()
        .filter(|_| matches!(source, CopySource::Table { .. }))
        .map_or(0, |(table, _)| *table);
    let mut run = Arc::new(planned).start(Arc::new([]), shared.settings())?;
    let mut count = 0;
    while let Some(batch) = query::next_columns(shared, tx, &mut run).await? {
        if let Some(changed) = shared.changed_settings(&writer.settings) {
            writer.settings = changed;
        }
        let before = sink.mark();
        let has_large_value = batch.columns.iter().any(|column| column.has_large_value());
        for row in 0..batch.rows {
            match has_large_value.then(|| batch.row(row)) {
                Some(values) if values.iter().any(is_large) => {
                    writer = write_offloaded(writer, values)?
                }
                _ => writer.row(&batch.columns, row)?,
            }
            writer.flush(sink)?;
            count += 1;
            // A few rows may be large.
            sink.ready().await?;
        }
        shared.advance(
            LongCommand::CopyTo,
            table,
            batch.rows as u64,
            sink.mark().saturating_sub(before) as u64,
        );
    }

    // The binary form ends with a trailer.
    writer.end();
    writer.flush(sink)?;
    sink.end_copy_out();
    Ok(count)
}

/// A line with a large value takes long, and the session hears a cancel request meanwhile.
fn write_offloaded(mut writer: Writer, row: Vec<Datum>) -> SqlResult<Writer> {
    offload(&NoEnv, move || {
        // The text of a value, the line, and the output.
        let _reserved = (reserve_output(&row)?, reserve_output(&row)?);
        let columns: Vec<_> =
            row.into_iter().map(|value| Arc::new(Vector::Const(value, 1))).collect();
        writer.row(&columns, 0)?;
        Ok(writer)
    })
}

/// Makes the lines of the output.
struct Writer {
    options: CopyOptions,
    fields: Arc<[Field]>,
    settings: Settings,
    line: Vec<u8>,
    text: String,
}

// The query whose rows COPY TO sends: the one that is written, or one for the columns of a table.

/// The query whose rows COPY sends.
fn plan(
    shared: &SessionState,
    view: &Arc<StatementContext>,
    source: &CopySource,
    options: &CopyOptions,
    sql: &str,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    match source {
        CopySource::Query(query) => {
            plan_single(view, &Statement::Query(query.clone()), sql, &[], settings)
        }
        CopySource::Table { table_name, columns } => {
            // COPY of a table sends the rows of a query for its columns.
            let select = table_query(shared, view, table_name, columns, options)?;
            let statement = grammar::parse_statement(&select)?;
            Ok(plan_single(view, &statement, &select, &[], settings)?.with_origin(Origin::Copy))
        }
    }
}

fn table_query(
    shared: &SessionState,
    view: &StatementContext,
    name: &ObjectName,
    columns: &[Ident],
    options: &CopyOptions,
) -> SqlResult<String> {
    let (schema, relation) = qualified(name, &shared.database_name)?;
    let found = view.find(schema.as_deref(), &relation);
    let Some(found) = found else {
        return Err(crate::common::missing::missing_relation(schema.as_deref(), &relation));
    };
    let table = readable(found)?;

    let positions = positions(table, columns)?;
    options.check_columns(table, &positions)?;
    let names = name_list(table, &positions);

    // Tables that inherit from this one have rows of their own, which PostgreSQL leaves out.
    Ok(format!("SELECT {names} FROM ONLY {}", view.display_name(table.oid)))
}

/// The table whose own rows COPY reads. The rows of other relations are those of a query.
fn readable(found: &Relation) -> SqlResult<&Arc<Table>> {
    let wrong = |message| SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message);
    let name = found.name();

    let what = match found {
        Relation::Table(table)
            if table.materialized.as_ref().is_some_and(|own| !own.is_populated) =>
        {
            let message = format!("cannot copy from unpopulated materialized view \"{name}\"");
            return Err(SqlError::not_supported(message)
                .with_hint("Use the REFRESH MATERIALIZED VIEW command."));
        }
        Relation::Table(table) if table.is_partitioned() => "partitioned table",
        Relation::Table(table) if table.is_foreign() => "foreign table",
        Relation::Table(table) => return Ok(table),
        Relation::View(_) => "view",
        Relation::Sequence(_) => {
            return Err(wrong(format!("cannot copy from sequence \"{name}\"")));
        }
        Relation::Index(..) => return Err(wrong(format!("\"{name}\" is an index"))),
    };
    Err(wrong(format!("cannot copy from {what} \"{name}\""))
        .with_hint("Try the COPY (SELECT ...) TO variant."))
}

// The data of COPY TO: what stands before the rows, each row, and the end.

impl Writer {
    fn flush(&mut self, sink: &mut dyn RowSink) -> SqlResult<()> {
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

    fn start(&mut self) {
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

    fn end(&mut self) {
        if self.options.form == CopyForm::Binary {
            self.line.extend_from_slice(&(-1i16).to_be_bytes());
        }
    }

    fn row(&mut self, columns: &[Arc<Vector>], row: usize) -> SqlResult<()> {
        if self.options.form == CopyForm::Binary {
            return self.binary_row(columns, row);
        }

        let fields = self.fields.clone();
        for (at, (column, field)) in columns.iter().zip(fields.iter()).enumerate() {
            self.delimit(at);
            if column.is_null(row) {
                self.line.extend_from_slice(self.options.null.as_bytes());
                continue;
            }

            // All values are written into the same memory.
            let mut text = std::mem::take(&mut self.text);
            text.clear();
            column.value(row).format(field.ty, &self.settings, &mut text);
            self.put_text(&text, self.options.forces_quotes(&field.name));
            self.text = text;
        }

        self.line.push(b'\n');
        Ok(())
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

// How COPY TO writes values: with backslashes in text, with quotes in csv, and with their length
// in binary form.

impl Writer {
    fn put_escaped(&mut self, text: &str) {
        // Most texts need no backslash. Without an early end, this loop takes many bytes at a time.
        let delimiter = self.options.delimiter;
        if !text
            .bytes()
            .fold(false, |any, own| any | (own < b' ') | (own == b'\\') | (own == delimiter))
        {
            return self.line.extend_from_slice(text.as_bytes());
        }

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

    fn put_csv(&mut self, text: &str, is_forced: bool) {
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

    fn binary_row(&mut self, columns: &[Arc<Vector>], row: usize) -> SqlResult<()> {
        self.line.extend_from_slice(&(columns.len() as i16).to_be_bytes());
        for (column, field) in columns.iter().zip(self.fields.iter()) {
            if column.is_null(row) {
                self.line.extend_from_slice(&(-1i32).to_be_bytes());
                continue;
            }
            let at = self.line.len();

            // The length is known once the value is written.
            self.line.extend_from_slice(&[0; 4]);
            types::binary::encode(&column.get(row), field.ty, &mut self.line);
            if let Some(charset) = self.options.binary_charset {
                let written = self.line.split_off(at + 4);
                self.line.extend_from_slice(&charset.encode_binary(field.ty.oid, &written)?);
            }
            let len = (self.line.len() - at - 4) as u32;
            self.line[at..at + 4].copy_from_slice(&len.to_be_bytes());
        }
        Ok(())
    }
}
