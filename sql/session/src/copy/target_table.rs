//! Where COPY FROM puts its rows: through the writer of INSERT into a [`Sink`].

use super::fields::Fields;
use super::insert::insert_plan;
use super::named_columns::{find_table, positions};
use super::place::{bad_format, copy_error, write_error};
use crate::access::RequiredPrivileges;
use crate::execute::pins;
use crate::load::{self, LoadMode, Sink, Sorting};
use crate::resolve::statement_context::{StatementContext, statement_view};
use crate::state::errors::{catalog_changed, is_catalog_changed};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use base::KvError;
use catalog::{Table, TableLock};
use executor::{CopyWriter, ExecError, ExecResult, InsertObserver};
use grammar::ast::{Ident, ObjectName};
use plan::CatalogView;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// The table and columns that COPY FROM fills.
pub(super) struct Target {
    pub(super) table: Arc<Table>,
    /// Positions of the named columns in the table.
    pub(super) positions: Vec<usize>,
    pub(super) view: Arc<StatementContext>,
    /// What its plan is made of: the positions that get no default, and the text of WHERE.
    named: Vec<usize>,
    condition: Option<String>,
    writer: Box<CopyWriter>,
    sink: Sink,
    /// The table has got new storage, and others still read the old one.
    is_renewed: bool,
}

impl Target {
    pub(super) async fn new(
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &Arc<StatementContext>,
        name: &ObjectName,
        (columns, has_default_marker): (&[Ident], bool),
        condition: Option<&str>,
    ) -> SqlResult<Target> {
        // COPY is no INSERT: rules do not act on it.
        let mut view = Arc::new(view.without_rules());
        let mut table = find_table(shared, &view, name)?;
        let positions = positions(&table, columns)?;
        check_allowed(shared, tx, &view, (&table, &positions))?;

        // The plan computes the defaults of the columns that it does not name.
        let mut named = positions.clone();
        named.retain(|at| !has_default_marker || !has_default(&table.columns[*at]));

        // From here on, no other session can change the table.
        let columns = (&positions[..], &named[..]);
        let mut writer = pinned_writer(tx, &view, &table, columns, condition).await?;
        let mut mode =
            if writer.shares_table() { LoadMode::Inside } else { load::copy_mode(tx, &table) };

        let wants_new_storage =
            shared.copy_checkpoint.lock().as_ref().is_some_and(|own| own.wants_new_storage);
        let is_renewed = mode == LoadMode::Spilled
            && wants_new_storage
            && shared.engine.ddl.renew_if_empty(shared, tx, table.oid).await?;
        if is_renewed {
            view = Arc::new(statement_view(shared, Some(tx)).without_rules());
            table = view.catalog.table(table.oid).cloned().ok_or_else(catalog_changed)?;
            writer = pinned_writer(tx, &view, &table, columns, condition).await?;
            mode = if writer.shares_table() { LoadMode::Inside } else { LoadMode::Apart };
        }

        let sorting = match shared.limits().file_limit {
            // In PostgreSQL no COPY fails for `temp_file_limit`.
            Some(_) => Sorting::Nothing,
            // The source has checked the keys, so no client waits for the line of a duplicate.
            None if is_renewed => Sorting::All,
            None => Sorting::PlainEntries,
        };
        let condition = condition.map(str::to_owned);
        Ok(Target {
            table,
            positions,
            view,
            named,
            condition,
            writer,
            sink: Sink::new(shared, mode, sorting),
            is_renewed,
        })
    }

    /// Type and name of the n-th column of the data.
    pub(super) fn column(&self, at: usize) -> (&str, SqlType) {
        let column = &self.table.columns[self.positions[at]];
        (&column.name, column.ty)
    }

    /// The next row gets defaults for those of its fields that ask for them.
    pub(super) fn use_defaults(&mut self, fields: &Fields) -> SqlResult<()> {
        self.writer.defaulted.clear();
        for (_, at) in
            (0..fields.len()).zip(&self.positions).filter(|(field, _)| fields.is_default(*field))
        {
            let column = &self.table.columns[*at];
            if !has_default(column) {
                let detail = format!("Column \"{}\" has no default value.", column.name);
                return Err(
                    bad_format("unexpected default marker in COPY data").with_detail(detail)
                );
            }
            self.writer.defaulted.push(*at);
        }
        Ok(())
    }

    /// So many rows have arrived.
    pub(super) fn expect_rows(&mut self, count: impl FnOnce() -> usize, tx: &mut Transaction) {
        self.writer.expect_rows(count, tx);
    }

    /// Runs the triggers BEFORE the statement.
    pub(super) async fn begin(&mut self, tx: &mut Transaction) -> SqlResult<()> {
        self.writer.begin(tx).await.map_err(|error| copy_error(error, tx, &self.view))
    }

    /// Puts the row of a line into the table, and takes its values.
    pub(super) async fn put(
        &mut self,
        tx: &mut Transaction,
        (values, line): (&mut Vec<Datum>, u64),
    ) -> ExecResult<()> {
        let mut written = self.writer.write((values, line), tx).await;
        while self.writer.is_unrouted()
            && matches!(&written, Err(ExecError::Sql(error)) if is_catalog_changed(error))
        {
            Box::pin(self.replan(tx)).await?;
            written = Box::pin(self.writer.write_again(tx)).await;
        }
        written?;

        let entries = self.writer.take_entries().inspect(|entry| {
            if let Some(keys) = tx.copied_keys.as_mut().filter(|_| entry.is_unique) {
                keys.note(&entry.key);
            }
        });
        self.sink.put_all(entries, &mut tx.txn);
        Ok(())
    }

    /// DDL has changed a partition before its first row. COPY cannot run again, so it goes on with a new plan.
    async fn replan(&mut self, tx: &mut Transaction) -> ExecResult<()> {
        let shared = self.view.shared.clone();
        self.writer.flush(tx).await?;
        self.view = Arc::new(statement_view(&shared, Some(tx)).without_rules());
        let planned = insert_plan(&self.view, &self.table, &self.named, self.condition.as_deref())?;
        self.writer.replan(&planned.plan, self.view.execution_context(shared.settings()))?;

        // A new trigger or constraint has to see the earlier rows too.
        if self.writer.shares_table() {
            let inside = Sink::new(&shared, LoadMode::Inside, Sorting::Nothing);
            std::mem::replace(&mut self.sink, inside).finish(&shared, &mut tx.txn).await?;
        }
        Ok(())
    }

    /// The line of the row that the last error of a row or of an EXCLUDE constraint is about.
    pub(super) fn line(&self) -> u64 {
        self.writer.line()
    }

    /// Checks the rows that are still unchecked against EXCLUDE constraints. That comes before younger unique keys.
    pub(super) async fn check_rest(&mut self, tx: &mut Transaction) -> ExecResult<()> {
        if self.writer.has_unchecked_rows() { self.writer.flush(tx).await } else { Ok(()) }
    }

    /// True when [`Target::send`] should be called.
    pub(super) fn is_full(&self, tx: &Transaction) -> bool {
        self.writer.is_full() || tx.is_buffer_full()
    }

    /// Sends rows on their way. An error may be about any of the earlier ones.
    pub(super) async fn send(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
    ) -> ExecResult<()> {
        self.writer.flush(tx).await?;
        self.announce(shared, tx).await?;
        self.sink.send(shared, &mut tx.txn).await?;
        if tx.is_buffer_full() {
            tx.txn.spill_user_rows().await?;
        }
        Ok(tx.txn.spill_log().await?)
    }

    async fn announce(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
    ) -> SqlResult<()> {
        if self.sink.take_announcement() {
            shared.engine.ddl.announce_load(shared, tx, &self.table).await?;
        }
        Ok(())
    }

    /// The end: unique keys, foreign keys, AFTER triggers. Answers how many rows were written.
    pub(super) async fn finish(
        mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
    ) -> SqlResult<u64> {
        self.announce(shared, tx).await?;
        let Target { table, view, mut writer, sink, is_renewed, .. } = self;
        let finished = async {
            tx.txn.settle_spilled().await?;

            // The keys of buffered rows are left to a commit that follows at once, unless triggers come first.
            if !sink.is_empty() || tx.has_run || writer.shares_table() {
                sink.finish(shared, &mut tx.txn).await?;
            }

            let (count, deferred) = writer.finish(&mut *tx).await?;
            tx.deferred.append(deferred);
            Ok::<u64, ExecError>(count)
        };
        let finished = finished.await;
        let finished = finished.map_err(|error| copy_error(error, tx, &view));

        // A duplicate key comes before a missing parent.
        if finished.as_ref().is_err_and(|error| error.code == sqlstate::FOREIGN_KEY_VIOLATION)
            && let Err(exists @ KvError::KeyExists { .. }) = tx.txn.check_inserts().await
        {
            return Err(write_error(exists, tx, &view));
        }

        let count = finished?;
        if is_renewed {
            shared.engine.ddl.fence_readers(shared, tx, table.oid).await?;
        }
        Ok(count)
    }
}

/// Plans the INSERT, and pins its tables. `positions` are the columns of the data, and `named` those of the plan.
async fn pinned_writer(
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Table,
    (positions, named): (&[usize], &[usize]),
    condition: Option<&str>,
) -> SqlResult<Box<CopyWriter>> {
    let shared = &view.shared;
    let mut planned = insert_plan(view, table, named, condition)?;

    // A first copy checks no foreign key, and must not wait for the copies of the referenced tables.
    let is_first_copy = shared.copy_checkpoint.lock().is_some();
    if is_first_copy && let Some(statement) = Arc::get_mut(&mut planned.statement) {
        statement.read.retain(|(_, lock)| *lock != TableLock::RowShare);
    }

    pins::prepare_write(shared, tx, &planned).await?;
    let context = view.execution_context(shared.settings());
    Ok(Box::new(CopyWriter::new(&planned.plan, positions, context)?))
}

fn has_default(column: &catalog::Column) -> bool {
    column.default.is_some()
        || column.identity.is_some()
        || types::domain_of(column.ty.oid).is_some_and(|domain| domain.default.is_some())
        || types::own_base_type(column.ty.oid).is_some_and(|base| base.default.is_some())
}

fn check_allowed(
    shared: &SessionState,
    tx: &Transaction,
    view: &Arc<StatementContext>,
    (table, positions): (&Arc<Table>, &[usize]),
) -> SqlResult<()> {
    let needs = RequiredPrivileges::inserting(table.oid, positions);
    view.check_needs(&needs)?;
    crate::audit::log_copy_from(view, &needs)?;

    if view.policies(table, None)?.is_some() {
        let message = "COPY FROM not supported with row-level security";
        let error = SqlError::not_supported(message);
        return Err(error.with_hint("Use INSERT statements instead."));
    }
    // As in PostgreSQL, a read-only transaction may write to temporary tables.
    if shared.is_in_past()
        || tx.refuses_writes(shared) && !pins::is_own_temporary(shared, &view.catalog, table)
    {
        return Err(read_only("COPY FROM"));
    }
    pins::refuse_imported(shared, &view.catalog, table.oid)
}
