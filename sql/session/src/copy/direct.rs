//! COPY FROM without an INSERT, for tables where nothing has to be computed for a row but defaults that are
//! the same for all. Few rows go into the transaction's write buffer, many past it if possible
//! ([`crate::load`]).

use super::parents::Parents;
use super::place::write_error;
use crate::execute::pins;
use crate::load::sorters::Sorters;
use crate::load::{self, Load, LoadMode, write_entry};
use crate::resolve::statement_context::StatementContext;
use crate::routine::functions;
use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::layout::PRIMARY_INDEX;
use catalog::layout::IndexEntry;
use catalog::{Oid, RowEncoder, Table};
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// Row ids that are drawn at first, and at a time. Each time costs a write.
const IDS: u64 = 1000;
const IDS_MAX: u64 = 100_000;
/// Bytes of rows between two looks at the size of the transaction.
const LOOK_BYTES: usize = 1 << 20;

/// A load under way.
pub(super) struct DirectLoad {
    table: Arc<Table>,
    /// The database, if the table is published.
    published_in: Option<Oid>,
    /// The row at hand: a datum for each of [`Table::columns`]. Defaults stand there from the beginning,
    /// and everything else is overwritten.
    row: Vec<Datum>,
    /// Columns that are filled from a sequence, and which one.
    sequences: Vec<(usize, Oid)>,
    /// Place of the hidden row id, if the table has one.
    hidden: Option<usize>,
    /// Row ids that were drawn and are left.
    ids: Range<i64>,
    /// How many were drawn.
    drawn: u64,
    writer: RowEncoder,
    /// Bytes of rows since the last look at the size of the transaction.
    bytes: usize,
    /// The rows, if they may be written before the commit.
    load: Option<Load>,
    /// For the entries of its indexes, but for unique ones: a duplicate should not be found only at the end.
    sorters: Option<Sorters>,
    /// If the table has foreign keys.
    parents: Option<Parents>,
}

impl DirectLoad {
    pub(super) fn new(
        shared: &SessionState,
        tx: &Transaction,
        table: &Arc<Table>,
        template: Vec<Datum>,
        sequences: Vec<(usize, Oid)>,
        parents: Option<Parents>,
    ) -> DirectLoad {
        let mode = load::copy_mode(tx, table);

        let catalog = tx.changes.over(&shared.engine.catalog().current());
        DirectLoad {
            published_in: replication::publication::published_in(&catalog, table),
            row: template,
            sequences,
            hidden: table.row_id().and_then(|column| table.position(column.id)),
            ids: 0..0,
            drawn: 0,
            writer: RowEncoder::default(),
            bytes: 0,
            load: (mode != LoadMode::Inside).then(|| Load::new(shared, mode)),
            // In PostgreSQL no COPY fails for `temp_file_limit`.
            sorters: shared.limits().file_limit.is_none().then(Sorters::default),
            table: table.clone(),
            parents,
        }
    }

    /// Writes a row, given the values of the columns at these positions.
    pub(super) async fn put(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &Arc<StatementContext>,
        positions: &[usize],
        values: Vec<Datum>,
    ) -> SqlResult<()> {
        for (value, position) in values.into_iter().zip(positions) {
            self.row[*position] = value;
        }

        // Values of other columns stand in `row` already.
        for (position, sequence) in &self.sequences {
            let value = Box::pin(functions::sequence::nextval(view, *sequence)).await?;

            // `nextval` gives a bigint, and the column may be a smaller integer.
            let to = self.table.columns[*position].ty;
            let settings = Settings::default();
            self.row[*position] = types::cast::cast(value, SqlType::INT8, to, false, &settings)?;
        }

        // The row of a table without a primary key gets a number as its key.
        if let Some(position) = self.hidden {
            let id = match self.ids.next() {
                Some(id) => id,
                // In a box, as each row would move the large future.
                None => Box::pin(self.draw_ids(shared, view)).await?,
            };
            self.row[position] = Datum::Int8(id);
        }

        self.check_not_null(view)?;
        self.write(tx)?;
        if let Some(parents) = &mut self.parents {
            parents.note(&self.row);
        }

        // Not every row has to look at the size of the transaction.
        if self.bytes < LOOK_BYTES {
            return Ok(());
        }
        self.bytes = 0;
        Box::pin(tx.txn.spill_log()).await.map_err(|error| write_error(error, tx, view))?;
        pins::check_size(shared, tx)
    }

    /// Draws ids for many rows; the first one of them.
    async fn draw_ids(
        &mut self,
        shared: &Arc<SessionState>,
        view: &StatementContext,
    ) -> SqlResult<i64> {
        let engine = &shared.engine;
        let count = self.drawn.clamp(IDS, IDS_MAX);
        self.drawn += count;
        let ids = engine.counters().row_ids(engine.client(), self.table.storage_id, count);
        let first = ids.await.map_err(|error| errors::from_kv(error, &view.catalog))?;

        // The caller takes the first id. The others are for the next rows.
        self.ids = first + 1..first + count as i64;
        Ok(first)
    }

    fn write(&mut self, tx: &mut Transaction) -> SqlResult<()> {
        let (key, value) = (
            self.writer.row_key(&self.table, &self.row)?,
            self.writer.row_value(&self.table, &self.row, None)?,
        );
        self.bytes += value.len();
        tx.log_insertion(self.table.oid, self.published_in, &value);

        // A row id is never handed out twice, so no other row can have the key.
        let row = IndexEntry { key, value, is_unique: self.hidden.is_none() };
        let mut take = |index, entry: IndexEntry| {
            if let Some(keys) = tx.copied_keys.as_mut().filter(|_| entry.is_unique) {
                keys.note(&entry.key);
            }
            match (&mut self.load, &mut self.sorters) {
                (Some(load), Some(sorters)) if index != PRIMARY_INDEX && !entry.is_unique => {
                    sorters.put(index, entry, load)
                }
                (Some(load), _) => load.put(index, entry),
                (None, _) => write_entry(&mut tx.txn, entry),
            }
        };
        take(PRIMARY_INDEX, row);
        for index in self.table.secondary_indexes().filter(|index| index.takes_entries()) {
            self.writer.entries(&self.table, index, &self.row, |entry| {
                // A short text can have many entries in a GIN index, so these count too.
                self.bytes += entry.key.len() * usize::from(index.has_search_keys);
                take(index.id, entry);
            })?;
        }
        Ok(())
    }

    /// Whether many rows wait that may be written before the commit.
    pub(super) fn is_full(&self) -> bool {
        self.load.as_ref().is_some_and(Load::is_full)
            || self.sorters.as_ref().is_some_and(Sorters::is_full)
    }

    /// Sends rows on their way.
    pub(super) async fn send(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &StatementContext,
    ) -> SqlResult<()> {
        self.send_sorted(shared, tx, view, false).await?;
        self.send_gathered(shared, tx, view).await
    }

    async fn send_sorted(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &StatementContext,
        is_end: bool,
    ) -> SqlResult<()> {
        while let Some(sorters) = &mut self.sorters
            && let Some((index, mut entries)) = sorters.next_due(shared, is_end).await?
        {
            while let Some(load) = &mut self.load
                && entries.fill(load, index).await?
            {
                // The merge must not get far ahead of the writes.
                self.send_gathered(shared, tx, view).await?;
            }
        }
        Ok(())
    }

    async fn send_gathered(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &StatementContext,
    ) -> SqlResult<()> {
        let Some(load) = &mut self.load else { return Ok(()) };
        if load.must_announce() {
            shared.engine.ddl.announce_load(shared, tx, &self.table).await?;
        }
        let sent = load.send(&mut tx.txn).await;
        sent.map_err(|error| write_error(error, tx, view))
    }

    /// Writes what was kept until now.
    pub(super) async fn finish(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &StatementContext,
    ) -> SqlResult<()> {
        Box::pin(self.send_sorted(shared, tx, view, true)).await?;
        if let Some(load) = self.load.take() {
            if load.must_announce() {
                shared.engine.ddl.announce_load(shared, tx, &self.table).await?;
            }
            let finished = load.finish(&mut tx.txn).await;
            finished.map_err(|error| write_error(error, tx, view))?;
        }
        match self.parents.take() {
            Some(parents) => parents.check(tx).await,
            None => Ok(()),
        }
    }

    fn check_not_null(&self, view: &StatementContext) -> SqlResult<()> {
        let mut columns = self.table.columns.iter().zip(&self.row);
        let missing = columns.find(|(column, value)| {
            matches!(value, Datum::Null) && column.is_not_null && !column.is_dropped
        });
        let Some((column, _)) = missing else { return Ok(()) };

        let schema = view.catalog.schema(self.table.schema);
        let message = format!(
            "null value in column \"{}\" of relation \"{}\" violates not-null constraint",
            column.name, self.table.name
        );
        Err(SqlError::new(sqlstate::NOT_NULL_VIOLATION, message)
            .with_detail(format!("Failing row contains ({}).", self.shown_row()))
            .with_table(schema.map_or("", |s| &s.name), &self.table.name)
            .with_column(&column.name))
    }

    fn shown_row(&self) -> String {
        let columns = self.table.columns.iter().zip(&self.row);
        let visible = columns.filter(|(column, _)| column.is_visible());
        visible.map(|(column, value)| shown(value, column.ty)).collect::<Vec<_>>().join(", ")
    }
}

/// A value as the detail of an error shows it.
fn shown(value: &Datum, ty: SqlType) -> String {
    match value {
        Datum::Null => "null".to_owned(),
        value => types::text::to_string(value, ty, &Settings::default()),
    }
}
