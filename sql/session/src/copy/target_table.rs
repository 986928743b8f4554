//! Where COPY FROM puts its rows: straight into the transaction's write buffer, or, for tables
//! with checks, deferred constraints or computed columns, through an INSERT plan.

use super::direct::DirectLoad;
use super::insert::insert_plan;
use super::named_columns::{find_table, positions};
use super::parents::Parents;
use super::place::write_error;
use crate::access::RequiredPrivileges;
use crate::common::firing::fires;
use crate::execute::paused;
use crate::execute::pins::{self, too_large};
use crate::execute::{internal, query};
use crate::prepare::planning::{CachedPlan, plan_single};
use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::{is_volatile, next_value_of};
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::transaction::key_lines::KeyLines;
use crate::transaction::misplaced::read_only;
use catalog::{Column, Index, Oid, Table};
use functions::vector::datum_memory;
use plan::CatalogView;
use sqlparser::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType};

/// The table and columns that COPY FROM fills.
pub(super) struct Target {
    pub(super) table: Arc<Table>,
    /// Positions of the named columns in the table.
    pub(super) positions: Vec<usize>,
    /// Text of a condition: rows for which it is not true are left out.
    pub(super) condition: Option<String>,
    pub(super) view: Arc<StatementContext>,
    method: InsertMethod,
}

enum InsertMethod {
    /// Straight into the write buffer.
    Direct(Box<DirectLoad>),
    /// An INSERT with one parameter a column.
    Plan(Arc<CachedPlan>),
    /// All rows, for one INSERT at the end: where the table needs that, or there is a condition.
    Gathered(RowBuffer),
}

/// The name of the rows of COPY in that INSERT.
pub(super) const ROWS: &str = "copied rows";

impl Target {
    pub(super) async fn new(
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        view: &Arc<StatementContext>,
        name: &ObjectName,
        columns: &[Ident],
        condition: Option<&str>,
    ) -> SqlResult<Target> {
        // COPY is no INSERT: rules do not act on it.
        let view = &Arc::new(view.without_rules());
        let table = find_table(shared, view, name)?;
        let positions = positions(&table, columns)?;
        check_allowed(shared, tx, view, (&table, &positions))?;

        // From here on, no other session can change the table.
        pins::pin_table(shared, tx, &view.catalog, table.oid).await?;
        let condition = condition.map(str::to_owned);
        let method = if needs_one_statement(&table, view.is_replica()) || condition.is_some() {
            InsertMethod::Gathered(RowBuffer::default())
        } else if let Some(direct) = direct(shared, tx, view, &table, &positions).await? {
            InsertMethod::Direct(Box::new(direct))
        } else {
            InsertMethod::Plan(insert_plan(shared, view, &table, &positions)?)
        };
        let target = Target { table, positions, condition, view: view.clone(), method };
        if target.condition.is_some() {
            target.check_condition(shared)?;
        }
        Ok(target)
    }

    /// The errors of the condition come before the data.
    fn check_condition(&self, shared: &SessionState) -> SqlResult<()> {
        let (view, sql) = self.gathered_insert(Vec::new());
        let statement = grammar::parse_statement(&sql)?;
        let planned = plan_single(&view, &statement, &sql, &[], &shared.settings());
        planned.map_err(|mut error| {
            error.position = None;
            error
        })?;
        Ok(())
    }

    /// `None` if one statement writes all rows: nothing tells then which of them a key belongs to.
    pub(super) fn key_lines(&self) -> Option<Box<KeyLines>> {
        let is_gathered = matches!(self.method, InsertMethod::Gathered(_));
        (!is_gathered).then(|| Box::new(KeyLines::new(&self.table.name)))
    }

    /// Type and name of the n-th column of the data.
    pub(super) fn column(&self, at: usize) -> (&str, SqlType) {
        let column = &self.table.columns[self.positions[at]];
        (&column.name, column.ty)
    }
}

// Rows of COPY that one INSERT writes at the end: its triggers and its WHERE see them as one statement's.

/// The rows so far.
#[derive(Default)]
struct RowBuffer {
    rows: Vec<Vec<Datum>>,
    bytes: usize,
}

impl RowBuffer {
    /// Adds a row. They stay in memory until the end, so they may take no more than what a transaction writes.
    fn push(&mut self, shared: &SessionState, row: Vec<Datum>) -> SqlResult<()> {
        self.bytes += size_of::<Vec<Datum>>() + row.iter().map(datum_memory).sum::<usize>();
        if self.bytes > shared.guc.lock().derived().transaction_bytes_max {
            return Err(too_large(self.bytes));
        }
        self.rows.push(row);
        Ok(())
    }
}

// Putting the rows of COPY FROM into the table, and the end of the load.

impl Target {
    /// Puts a row into the table.
    pub(super) async fn put(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
        values: Vec<Datum>,
    ) -> SqlResult<()> {
        match &mut self.method {
            InsertMethod::Gathered(gathered) => gathered.push(shared, values),
            InsertMethod::Direct(direct) => {
                direct.put(shared, tx, &self.view, &self.positions, values).await
            }
            // In a box, as each row would move this large future.
            InsertMethod::Plan(planned) => Box::pin(insert(planned, shared, tx, values)).await,
        }
    }

    /// Sends rows on their way once they are many. An error may be about any of the earlier ones.
    pub(super) async fn send(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
    ) -> SqlResult<()> {
        let pending = if let InsertMethod::Gathered(rows) = &self.method { rows.bytes } else { 0 };
        if paused::must_finish(shared, tx, pending) {
            paused::finish(shared, tx).await?;
        }

        match &mut self.method {
            InsertMethod::Direct(direct) if direct.is_full() => {
                Box::pin(direct.send(shared, tx, &self.view)).await
            }

            _ if tx.is_buffer_full() => {
                let spilled = Box::pin(tx.spill()).await;
                spilled.map_err(|error| write_error(error, tx, &self.view))
            }
            _ => Ok(()),
        }
    }

    /// The end: unique keys are checked now unless COMMIT follows at once. The number of rows if it is
    /// not that of the data.
    pub(super) async fn finish(
        &mut self,
        shared: &Arc<SessionState>,
        tx: &mut Transaction,
    ) -> SqlResult<Option<u64>> {
        let mut written = None;

        let settled = tx.txn.settle_spilled().await;
        settled.map_err(|error| write_error(error, tx, &self.view))?;

        // For a table with triggers, or with a WHERE, all rows are inserted by one statement.
        if let InsertMethod::Gathered(gathered) = &mut self.method {
            let rows = std::mem::take(gathered).rows;
            written = Some(self.insert_gathered(shared, tx, rows).await?);
        }
        if let InsertMethod::Direct(direct) = &mut self.method {
            direct.finish(shared, tx, &self.view).await?;
        }

        // A COPY outside of a block is committed at once, and the commit checks the keys.
        if tx.has_run {
            let checked = tx.txn.check_inserts().await;
            checked.map_err(|error| write_error(error, tx, &self.view))?;
        }
        Ok(written)
    }
}

/// Inserts one row by the plan.
async fn insert(
    planned: &Arc<CachedPlan>,
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    values: Vec<Datum>,
) -> SqlResult<()> {
    let mut run = planned.start_unchecked(values.into(), shared.settings());

    // The keys of all rows are checked together at the end.
    while query::next_rows_unchecked(shared, tx, &mut run).await?.is_some() {}
    Ok(())
}

// Before the first row of COPY FROM: whether it may write into the table, and whether it can do so
// directly.

fn check_allowed(
    shared: &SessionState,
    tx: &Transaction,
    view: &Arc<StatementContext>,
    (table, positions): (&Arc<Table>, &[usize]),
) -> SqlResult<()> {
    view.check_needs(&RequiredPrivileges::inserting(table.oid, positions))?;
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
    Ok(())
}

/// Triggers see all rows as one statement's, and a row may refer to one that comes later in the data. A replica
/// checks no foreign keys.
fn needs_one_statement(table: &Table, is_replica: bool) -> bool {
    let may_fire = |trigger: &catalog::Trigger| {
        fires(trigger.firing, is_replica) || !trigger.partition_firings.is_empty()
    };
    table.triggers.iter().any(|trigger| trigger.on_insert && may_fire(trigger))
        || table.foreign_keys.iter().any(|key| !is_replica && key.references == table.oid)
}

/// An INSERT plan checks or computes something for each row.
fn needs_plan(table: &Table) -> bool {
    let has_conditions =
        |index: &Index| index.predicate.is_some() || index.is_deferrable || index.is_exclusion();
    !table.checks.is_empty()
        || table.is_partitioned()
        || table.is_partition()
        || table.indexes.iter().any(has_conditions)
        || table.columns.iter().any(|column| column.generated.is_some())
}

/// The direct way, if nothing has to be computed for a row but defaults that are the same for all.
async fn direct(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    view: &Arc<StatementContext>,
    table: &Arc<Table>,
    positions: &[usize],
) -> SqlResult<Option<DirectLoad>> {
    // `None` makes the caller plan an INSERT.
    if needs_plan(table) {
        return Ok(None);
    }

    let mut template = vec![Datum::Null; table.columns.len()];
    let mut sequences = Vec::new();
    for (position, column) in table.columns.iter().enumerate() {
        if positions.contains(&position) || !column.is_visible() {
            continue;
        }

        // The next value of the column's own sequence is taken without evaluating the default.
        match (&column.default, own_sequence(column)) {
            (_, Some(sequence)) => sequences.push((position, sequence)),
            // The domain says what is there without a value.
            (None, None) if types::domain_of(column.ty.oid).is_some() => return Ok(None),
            (None, None) => {}
            (Some(default), None) if is_volatile(default, &view.catalog) => {
                return Ok(None);
            }
            // A default without volatile functions is the same for all rows, so it is computed
            // once.
            (Some(default), None) => {
                template[position] =
                    internal::value_in_column(shared, tx, view, default, column.ty).await?;
            }
        }
    }

    let mut parents = None;
    if !table.foreign_keys.is_empty() {
        let Some(found) = Parents::of(shared, tx, view, table, positions).await? else {
            return Ok(None);
        };
        parents = Some(found);
    }
    Ok(Some(DirectLoad::new(shared, tx, table, template, sequences, parents)))
}

/// The sequence of a column, if its next value is the default.
fn own_sequence(column: &Column) -> Option<Oid> {
    column.sequence.filter(|sequence| {
        column.identity.is_some() || column.default.as_deref() == Some(&next_value_of(*sequence))
    })
}
