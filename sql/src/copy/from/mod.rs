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
            CopyInput::Data(data) => load.take(&mut source, &mut foreign, &data, false).await?,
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
