//! An SQL session of the process itself, for what is easiest to carry out in SQL: some requests of the
//! command line, and ANALYZE.

use sql::{ConnectParams, CopyFormat, CopyInput, Engine, Field, Format, RowSink};
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Runs statements as the user postgres. Their rows are discarded.
pub(crate) async fn run(engine: &Arc<Engine>, sql: &str) -> Result<(), String> {
    run_in(engine, "postgres", sql).await
}

/// The same in another database.
pub(crate) async fn run_in(engine: &Arc<Engine>, database: &str, sql: &str) -> Result<(), String> {
    let params = ConnectParams {
        user: "postgres".into(),
        database: database.into(),
        ..ConnectParams::default()
    };
    let mut session = engine.connect(params).await.map_err(|e| e.message.clone())?;
    let outcome =
        crate::memory::statement(session.simple_query(&sql.into(), &mut DiscardRows)).await;
    session.close().await;
    outcome.map_err(|e| e.message.clone())
}

/// A sink for statements whose results are not needed.
struct DiscardRows;

impl RowSink for DiscardRows {
    fn begin_rows(&mut self, _: &Arc<[Field]>, _: &[Format], _: &Settings, _: bool) {}

    fn row(&mut self, _: &[Datum]) -> SqlResult<()> {
        Ok(())
    }

    fn complete(&mut self, _: &str) {}

    fn empty_query(&mut self) {}

    fn suspended(&mut self) {}

    fn notice(&mut self, _: &SqlError) {}

    fn parameter_status(&mut self, _: &str, _: &str) {}

    async fn ready(&mut self) -> SqlResult<()> {
        Ok(())
    }

    fn mark(&self) -> usize {
        0
    }

    fn rewind(&mut self, _: usize) -> bool {
        true
    }

    async fn begin_copy_in(&mut self, _: &CopyFormat) -> SqlResult<()> {
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "COPY is not possible here"))
    }

    async fn copy_data(&mut self) -> SqlResult<CopyInput> {
        Ok(CopyInput::Fail("COPY is not possible here".into()))
    }

    fn begin_copy_out(&mut self, _: &CopyFormat) {}

    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Ok(())
    }

    fn end_copy_out(&mut self) {}
}
