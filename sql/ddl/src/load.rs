//! Fills storage that the statement has made: through the writer of INSERT into a [`Sink`].

use super::Ddl;
use catalog::{Index, Table};
use executor::{ExecError, FillWriter, RowOrigin};
use sql::access::ServerQuery;
use sql::execute::pins::check_size;
use sql::load::{LoadMode, Sink, Sorting};
use sql::prepare::planning::plan_server_query;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use txn::Isolation;
use types::{Datum, SqlError, SqlResult};

/// The writer for a table and those of its indexes that `is_filled` chooses. If one has expressions, the catalog must show the
/// table as it is given.
pub(super) fn fill_writer(
    view: &StatementContext,
    table: &Table,
    origin: RowOrigin,
    is_filled: impl Fn(&Index) -> bool,
) -> SqlResult<FillWriter> {
    // The plan of a write has the expressions of the indexes. DELETE needs no values for it.
    let has_expressions = |own: &Index| own.predicate.is_some() || table.has_unstored_key(own);
    let sql = match table.secondary_indexes().any(|own| has_expressions(own) && is_filled(own)) {
        true => format!("DELETE FROM ONLY {} WHERE true", view.display_name(table.oid)),
        false => "SELECT".to_owned(),
    };
    let view = Arc::new(view.for_indexes_of(table).without_rules());
    let planned = plan_server_query(&view, ServerQuery::new(&sql, &[table.oid]))?;

    // Unlike DELETE, this computes the predicates and keys, so the owner needs their functions. No query can name a
    // materialized view without data.
    let is_populated = table.materialized.as_ref().is_none_or(|own| own.is_populated);
    let is_computed = |own: &&Index| is_populated && has_expressions(own) && is_filled(own);
    for index in table.secondary_indexes().filter(is_computed) {
        let keys = index.columns.iter().filter_map(|key| table.column(key.column));
        let keys = keys.filter(|column| column.is_hidden).filter_map(|own| own.generated.as_ref());
        for stored in keys.chain(&index.predicate) {
            view.row_expression(table, &grammar::expression_reference(stored))?;
        }
    }
    let context = view.execution_context(view.server_settings());
    FillWriter::new((table, &is_filled), origin, &planned.plan, context)
}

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

    /// For keys that come in any order.
    pub(super) fn sorted_load(&self) -> Sink {
        Sink::new(self.shared, self.fill_mode(), Sorting::All)
    }

    /// Writes a row and its entries, and uses it up.
    pub(super) async fn put_row(
        &mut self,
        writer: &mut FillWriter,
        row: &mut Vec<Datum>,
        sink: &mut Sink,
    ) -> SqlResult<()> {
        writer.write(row, &mut *self.tx).await.map_err(|error| self.failed(error))?;
        sink.put_all(writer.take_entries(), &mut self.tx.txn);
        Ok(())
    }

    /// Writes the entries of a row.
    pub(super) async fn put_entries(
        &mut self,
        writer: &mut FillWriter,
        row: &[Datum],
        sink: &mut Sink,
    ) -> SqlResult<()> {
        let written = writer
            .index(row, self.tx, |entry, is_unique, tx| sink.put(entry, is_unique, &mut tx.txn));
        written.await.map_err(|error| self.failed(error))
    }

    /// Moves keys out of memory if they are many. `index`: the one that is new, unless the whole storage is.
    pub(super) async fn send_sorted(
        &mut self,
        sink: &mut Sink,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        if sink.take_announcement() {
            self.answer_for(table, index).await?;
        }
        let sent = sink.send(self.shared, &mut self.tx.txn).await;
        sent.map_err(|error| self.load_error(table, error))?;

        if self.fill_mode() == LoadMode::Inside {
            sql::load::spill_if_full(self.tx)
                .await
                .map_err(|error| self.duplicate(table, error))?;
        }
        check_size(self.shared, self.tx)
    }

    /// Writes the rest, and waits until all keys are written.
    pub(super) async fn finish_sorted(
        &mut self,
        mut sink: Sink,
        table: &Table,
        index: Option<u16>,
    ) -> SqlResult<()> {
        if sink.take_announcement() {
            self.answer_for(table, index).await?;
        }
        let finished = sink.finish(self.shared, &mut self.tx.txn).await;
        finished.map_err(|error| self.load_error(table, error))
    }

    fn load_error(&self, table: &Table, error: ExecError) -> SqlError {
        match error {
            ExecError::Kv(error) => self.duplicate(table, error),
            other => self.failed(other),
        }
    }
}
