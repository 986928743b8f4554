//! COPY FROM STDIN.

mod drain;
mod foreign;
mod row;

use super::binary::BinaryRows;
use super::fields::Fields;
use super::lines::Rows;
use super::options::{CopyForm, CopyOptions};
use super::target_table::Target;
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use crate::session::{CopyFormat, CopyInput, RowSink, pins};
use foreign::Foreign;
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, sqlstate};

/// Reads rows from the client into the table; how many.
pub(super) async fn copy_in<S: RowSink>(
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    target: Target,
    options: &CopyOptions,
    sink: &mut S,
) -> SqlResult<u64> {
    let format =
        CopyFormat { is_binary: options.form == CopyForm::Binary, columns: target.positions.len() };

    sink.begin_copy_in(&format).await?;
    let mut settings = shared.settings();

    // Values of `regclass` and similar types name objects of the catalog.
    settings.names = Some(types::Names(target.view.clone()));
    let fields = Fields::default();
    let mut load = Load { shared, tx, target, options, settings, fields, count: 0, line: 0 };
    let mut source = Source::new(options);
    let mut foreign = options.charset.map(Foreign::new);

    loop {
        match sink.copy_data().await? {
            CopyInput::Data(data) => {
                match &mut foreign {
                    None => source.push(&data)?,
                    Some(foreign) => source.push(foreign.lines(&data, false)?.as_bytes())?,
                }
                load.drain(&mut source, false).await?;
            }
            CopyInput::Done => break,
            // The client itself could not read the data to its end.
            CopyInput::Fail(reason) => {
                let message = format!("COPY from stdin failed: {reason}");
                return Err(load.at_line(SqlError::new(sqlstate::QUERY_CANCELED, message)));
            }
        }
    }

    // The last row may come without an end of its line.
    if let Some(foreign) = &mut foreign {
        source.push(foreign.lines(&[], true)?.as_bytes())?;
    }
    load.drain(&mut source, true).await?;

    // The rows since the last look at the size count, too.
    pins::check_size(shared, load.tx)?;
    let written = load.target.finish(shared, load.tx).await?;
    // Rows that were left out do not count.
    let count = written.unwrap_or(load.count);
    shared.engine.changed_rows().note_inserted(load.target.table.oid, count);
    Ok(count)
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

    fn push(&mut self, data: &[u8]) -> SqlResult<()> {
        match self {
            Source::Lines(rows) => rows.push(data),
            Source::Binary(rows) => rows.push(data),
        }
    }
}

pub(super) struct Load<'a> {
    shared: &'a Arc<Shared>,
    tx: &'a mut Transaction,
    pub(super) target: Target,
    options: &'a CopyOptions,
    settings: Settings,
    /// Those of the row at hand.
    fields: Fields,
    count: u64,
    pub(super) line: u64,
}
