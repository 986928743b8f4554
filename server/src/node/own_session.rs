//! An SQL session of the process itself, for what is easiest to carry out in SQL: some requests of the
//! command line, ANALYZE and subscriptions.

use crate::remote::Connection;
use base::BoxFuture;
use sql::{CopyFormat, CopyInput, Engine, Field, Format, RowSink};
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Runs statements as a superuser. Their rows are discarded.
pub(crate) async fn run(engine: &Arc<Engine>, sql: &str) -> Result<(), String> {
    run_in(engine, "postgres", sql).await
}

/// The same in another database.
pub(crate) async fn run_in(engine: &Arc<Engine>, database: &str, sql: &str) -> Result<(), String> {
    execute(engine, database, sql).await.map_err(|error| error.message.clone())
}

/// The same with the whole error.
pub(crate) async fn execute(engine: &Arc<Engine>, database: &str, sql: &str) -> SqlResult<()> {
    let mut session = engine.connect_internally(database)?;
    let outcome =
        crate::memory::statement(session.simple_query(&sql.into(), &mut OwnClient::default()))
            .await;
    session.close().await;
    outcome
}

/// The client of such a session. It discards rows.
#[derive(Default)]
pub(crate) struct OwnClient<'a> {
    /// The tag of the last statement.
    pub(crate) tag: String,
    /// Where COPY FROM STDIN reads, and how many bytes it has.
    pub(crate) source: Option<&'a mut Connection>,
    pub(crate) copied: u64,
}

/// COPY gets many rows at once.
const PIECE_BYTES: usize = 64 << 10;

impl RowSink for OwnClient<'_> {
    fn begin_rows(&mut self, _: &Arc<[Field]>, _: &[Format], _: &Settings, _: bool) {}

    fn row(&mut self, _: &[Datum]) -> SqlResult<()> {
        Ok(())
    }

    fn complete(&mut self, tag: &str) {
        tag.clone_into(&mut self.tag);
    }

    fn empty_query(&mut self) {}

    fn suspended(&mut self) {}

    fn notice(&mut self, _: &SqlError) {}

    fn parameter_status(&mut self, _: &str, _: &str) {}

    fn mark(&self) -> usize {
        0
    }

    /// A COPY that ran again would lack the rows that it has read already.
    fn rewind(&mut self, _: usize) -> bool {
        self.copied == 0
    }

    fn can_rewind(&self, _: usize) -> bool {
        self.copied == 0
    }

    fn begin_copy_in<'a>(&'a mut self, _: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.source.as_ref().map(drop).ok_or_else(|| {
                SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "COPY is not possible here")
            })
        })
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(async move {
            let mut piece = Vec::new();
            while let Some(source) = self.source.as_mut().filter(|_| piece.len() < PIECE_BYTES) {
                if !source.append_copy_data(&mut piece).await? {
                    source.finish().await?;
                    self.source = None;
                }
            }
            self.copied += piece.len() as u64;
            Ok(if piece.is_empty() { CopyInput::Done } else { CopyInput::Data(piece.into()) })
        })
    }

    fn begin_copy_out(&mut self, _: &CopyFormat) {}

    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Ok(())
    }

    fn end_copy_out(&mut self) {}
}
