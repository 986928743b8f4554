//! COPY TO STDOUT.

mod plan;
mod rows;
mod value;

use super::options::{CopyForm, CopyOptions};
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use crate::session::view::SessionView;
use crate::session::{CopyFormat, Field, RowSink, query};
use functions::{NoEnv, is_large, run_apart};
use plan::plan;
use sqlparser::ast::CopySource;
use std::sync::Arc;
use types::memory::reserve_output;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Sends the rows of a table or query to the client; how many.
pub(super) async fn copy_out<S: RowSink>(
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    view: &Arc<SessionView>,
    source: &CopySource,
    options: &CopyOptions,
    sql: &str,
    sink: &mut S,
) -> SqlResult<u64> {
    let settings = shared.settings();
    let planned = plan(shared, view, source, options, sql, &settings)?;

    // An INSERT without RETURNING has no rows to send.
    let fields = planned.fields.clone().ok_or_else(|| {
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause")
    })?;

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

    let mut run = Arc::new(planned).start(Arc::new([]), shared.settings())?;
    let mut count = 0;
    while let Some(rows) = query::next_rows(shared, tx, &mut run).await? {
        for row in &rows {
            if row.iter().any(is_large) {
                writer = write_apart(writer, row.clone())?;
            } else {
                writer.row(row);
            }
            writer.flush(sink)?;
            count += 1;
            // A few rows may be large.
            sink.ready().await?;
        }
    }

    // The binary form ends with a trailer.
    writer.end();
    writer.flush(sink)?;
    sink.end_copy_out();
    Ok(count)
}

/// A line with a large value takes long, and the session hears a cancel request meanwhile.
fn write_apart(mut writer: Writer, row: Vec<Datum>) -> SqlResult<Writer> {
    run_apart(&NoEnv, move || {
        // The text of a value, the line, and the output.
        let _reserved = (reserve_output(&row)?, reserve_output(&row)?);
        writer.row(&row);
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
