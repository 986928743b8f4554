//! Fills storage that the statement has made, by a [`Load`].

use super::Ddl;
use catalog::Table;
use sql::execute::pins::check_size;
use sql::load::{Load, LoadMode};
use txn::Isolation;
use types::SqlResult;

impl Ddl<'_> {
    /// How a table or an index is filled that the statement has made. Later statements of the transaction
    /// see what was written apart only if their snapshots are newer.
    pub(super) fn fill_mode(&self) -> LoadMode {
        // A statement outside of a block is the last one, unless code runs it.
        let runs_code = !self.tx.calls.is_empty() || self.tx.txn.running_functions() > 0;
        match self.tx.isolation {
            Isolation::ReadCommitted => LoadMode::Apart,
            _ if !self.tx.has_run && !runs_code => LoadMode::Apart,
            _ => LoadMode::Inside,
        }
    }

    /// Sends keys of a new table, or of a new index, on their way if they are many.
    pub(super) async fn send(
        &mut self,
        load: &mut Load,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        if !load.is_full() {
            return Ok(());
        }
        self.announce(load, table, index).await?;
        let sent = load.send(&mut self.tx.txn).await;
        sent.map_err(|error| self.duplicate(table, error))?;

        // What cannot be written apart stays in memory.
        check_size(self.shared, self.tx)
    }

    /// Writes the rest, and waits until all keys are written.
    pub(super) async fn finish(
        &mut self,
        mut load: Load,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        self.announce(&mut load, table, index).await?;
        let finished = load.finish(&mut self.tx.txn).await;
        finished.map_err(|error| self.duplicate(table, error))
    }

    async fn announce(
        &mut self,
        load: &mut Load,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        if load.must_announce() {
            self.answer_for(table, index).await?;
        }
        Ok(())
    }
}
