//! EXCLUDE constraints: there are no two rows for which all operators of the constraint hold. Once
//! everything is written, a query looks for the conflicts of each row that a [sweep](super::exclusion_sweep) cannot clear.

use super::exclusion_locks::ValueLocks;
use super::keys::{has_values, key_columns, key_to_check, shown_values, values_of};
use super::{Event, QueueRun};
use crate::errors::ExecResult;
use crate::large_values::resolve_constrained;
use crate::op::mismatch;
use crate::state::Cx;
use crate::write::row::{belongs, know_entries};
use crate::write::table_error;
use crate::{Context, RowExpr, start};
use base::Key;
use base::api::lock::LockWait;
use plan::Plan;
use plan::batch::BATCH_ROWS;
use plan::eval::Env;
use plan::eval::values::has_null;
use plan::expr::{Expr, ExprKind};
use plan::physical::WriteTarget;
use rustc_hash::FxHashMap;
use schema::RowEncoder;
use schema::descriptor::{Index, Table};
use schema::layout::RowReader;
use std::sync::Arc;
use txn::{Isolation, RowLockRequest, ViewScope};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// The key of a row, and the values that a constraint compares.
pub(super) type CheckedRow = (Key, Vec<Datum>);

/// Notes rows that were written, unless they have the same key as the one that they replace. `are_checked`:
/// [`check_exclusions`] has seen them.
pub(super) fn note_rows<'r>(
    target: &Arc<WriteTarget>,
    written: impl Iterator<Item = (Option<&'r [Datum]>, &'r [Datum])> + Clone,
    are_checked: bool,
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let table = &target.table;
    let is_open = |index: &&Index| index.is_exclusion() && (index.is_deferrable || !are_checked);
    for index in table.indexes.iter().filter(is_open) {
        let columns = key_columns(index);
        let (mut rows, mut encoder) = (Vec::new(), RowEncoder::default());
        for (old, row) in written.clone() {
            let values = values_of(table, &columns, row);
            // Whether the row belongs to a partial index may have changed with other columns.
            let old = old.filter(|_| index.predicate.is_none());
            let unchanged = old.filter(|old| has_values(table, &columns, old, &values));
            rows.extend(key_to_check(&mut encoder, table, unchanged, row)?);
        }

        if rows.is_empty() {
            continue;
        }

        let event = Event::Apart { target: target.clone(), index: index.id, rows };
        let is_deferred = cx.state.host.is_deferred(index.timing());
        cx.state.references.note(event, is_deferred);
    }
    Ok(())
}

/// True for an EXCLUDE constraint that cannot be deferred.
pub(in crate::write) fn excludes_at_once(index: &Index) -> bool {
    index.is_exclusion() && !index.is_deferrable
}

/// Checks such constraints for rows that were just written. Answers a violation, behind the place of its row.
pub(in crate::write) async fn check_exclusions(
    target: &Arc<WriteTarget>,
    rows: &[&[Datum]],
    cx: &mut Cx<'_>,
) -> ExecResult<Option<(usize, SqlError)>> {
    let mut encoder = RowEncoder::default();
    let keys = rows.iter().map(|row| encoder.row_key(&target.table, row));
    let keys = keys.collect::<SqlResult<Vec<Key>>>()?;

    for index in target.table.indexes.iter().filter(|index| excludes_at_once(index)) {
        let mut run = QueueRun::new(cx.txn, cx.state.context());
        if let Some((key, error)) = run.first_violation(target, index.id, &keys).await? {
            return Ok(Some((keys.iter().rposition(|own| *own == key).unwrap_or(0), error)));
        }
    }
    Ok(None)
}

/// An EXCLUDE constraint that ON CONFLICT DO NOTHING asks before each row is written.
pub(in crate::write) struct ExclusionCheck {
    index: Index,
    /// The query for rows that conflict.
    plan: Arc<Plan>,
    /// The ascending places of the proposed rows that are known to conflict with none.
    cleared: Vec<usize>,
}

impl ExclusionCheck {
    /// Those among the indexes that arbitrate.
    pub(in crate::write) fn all(
        table: &Table,
        indexes: &[u16],
        cx: &Cx<'_>,
    ) -> SqlResult<Vec<ExclusionCheck>> {
        let found = indexes.iter().filter_map(|id| table.index(*id));
        let apart = |index: &Index| {
            let plan = cx.state.host.plan_exclusion(table, index)?;
            Ok(ExclusionCheck { index: index.clone(), plan, cleared: Vec::new() })
        };
        found.filter(|index| index.is_exclusion()).map(apart).collect()
    }

    /// Locks the values of the first proposed rows, as far as they conflict neither with a stored row nor with each other, so that they
    /// need no query. Each comes with whether its unique keys are free: a row that is left out should hold no lock.
    pub(in crate::write) async fn clear(
        &mut self,
        target: &WriteTarget,
        proposed: &[(&[Datum], bool)],
        cx: &mut Cx<'_>,
    ) -> ExecResult<()> {
        let (index, columns) = (&self.index, key_columns(&self.index));
        let (mut places, mut rows) = (Vec::new(), Vec::new());
        for (place, (row, _)) in proposed.iter().enumerate() {
            know_entries(target, row, cx).await?;
            let values = values_of(&target.table, &columns, row);
            if !has_null(&values) && belongs(target, index, row, &cx.state.env())? {
                places.push(place);
                rows.push((Key::MIN, values));
            }
        }

        let mut run = QueueRun::new(cx.txn, cx.state.context());
        let mut latest = ViewScope::latest(&mut run).await?;
        let suspects = latest.suspects(target, index, &rows).await?;

        // A suspect may have to wait. If it held the locks of later rows then, writers in the same order could deadlock.
        let free = (0..rows.len()).filter(|at| proposed[places[*at]].1);
        let clear: Vec<usize> = free.take_while(|at| suspects.binary_search(at).is_err()).collect();
        if clear.is_empty() {
            return Ok(());
        }

        // Only a sweep behind the locks counts. If another transaction has come between, each row finds out for itself.
        let values: Vec<&[Datum]> = clear.iter().map(|at| &rows[*at].1[..]).collect();
        let locks = latest.lock_values(&target.table, index, &values, ValueLocks::None).await?;
        let ValueLocks::Granted(request) = locks else { return Ok(()) };
        latest.txn.advance_latest().await?;
        if latest.suspects(target, index, &rows).await? == suspects {
            self.cleared = clear.into_iter().map(|at| places[at]).collect();
        } else {
            request.withdraw(latest.txn).await;
        }
        Ok(())
    }

    /// Whether the proposed row at a place conflicts with another one.
    pub(in crate::write) async fn refuses(
        &self,
        target: &WriteTarget,
        (place, row): (usize, &[Datum]),
        cx: &mut Cx<'_>,
    ) -> ExecResult<bool> {
        if self.cleared.binary_search(&place).is_ok() {
            return Ok(false);
        }
        let values = values_of(&target.table, &key_columns(&self.index), row);

        // NULL conflicts with nothing.
        if has_null(&values) || !belongs(target, &self.index, row, &cx.state.env())? {
            return Ok(false);
        }

        // Of two transactions that insert such rows the second one waits here, and then sees the
        // row of the first one.
        let (mut run, rows) = (QueueRun::new(cx.txn, cx.state.context()), [(Key::MIN, values)]);
        let found = run.lock_and_search(target, &self.index, &self.plan, &rows).await?;

        // As for a unique key, the row in the way is read, and a transaction with one snapshot has to see it.
        let Some(conflict) = found else { return Ok(false) };
        if cx.txn.isolation() != Isolation::ReadCommitted {
            cx.txn
                .lock_rows(RowLockRequest::insertion(&[conflict.key], None, LockWait::Block))
                .await?;
        }
        Ok(true)
    }
}

/// Whether an update that is not written yet would violate a constraint that cannot be deferred.
pub(in crate::write) async fn meets_other_row(
    target: &WriteTarget,
    (old, new): (&[Datum], &[Datum]),
    cx: &mut Cx<'_>,
) -> ExecResult<bool> {
    let table = &target.table;
    for index in &table.indexes {
        if !index.is_exclusion()
            || index.is_deferrable
            || !belongs(target, index, new, &cx.state.env())?
        {
            continue;
        }
        let (columns, plan) = (key_columns(index), cx.state.host.plan_exclusion(table, index)?);
        let (values, context) = (values_of(table, &columns, new), cx.state.context());
        let found = start(&plan, values.into(), context).rows_beside(cx.txn).await?;

        // The query also finds the old version of the row itself.
        let was_there = belongs(target, index, old, &cx.state.env())?;
        let is_own = |row: &Vec<Datum>| was_there && has_values(table, &columns, old, &row[1..]);
        if found.len() > 1 || !found.iter().all(is_own) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A stored row that conflicts with one of those that are checked.
struct Conflict {
    /// The place of the checked row.
    place: usize,
    key: Key,
    values: Vec<Datum>,
}

impl QueueRun<'_> {
    /// The key of a written row that conflicts with another one, and the error for it.
    ///
    /// A transaction locks the values of its rows first, and looks for the others in the
    /// newest state. So of two transactions one sees the other's row.
    pub(super) async fn first_violation(
        &mut self,
        target: &WriteTarget,
        index: u16,
        rows: &[Key],
    ) -> ExecResult<Option<(Key, SqlError)>> {
        let Some(index) = target.table.index(index) else { return Ok(None) };

        // PostgreSQL waits and fails in the order of the indexes.
        let comes_later =
            target.table.indexes.iter().any(|own| own.is_unique && own.oid < index.oid);
        if comes_later || index.is_deferrable {
            self.txn.check_inserts().await?;
        }

        let mut latest = ViewScope::latest(&mut *self).await?;
        let rows = latest.rows_that_count(target, index, rows).await?;
        if rows.is_empty() {
            return Ok(None);
        }
        let plan = latest.host.plan_exclusion(&target.table, index)?;
        let conflict = latest.lock_and_search(target, index, &plan, &rows).await?;
        Ok(conflict.map(|other| {
            let (key, values) = &rows[other.place];
            (key.clone(), latest.violation(target, index, values, &other.values))
        }))
    }

    /// Those of the rows that are still there and that the constraint is about.
    async fn rows_that_count(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        keys: &[Key],
    ) -> ExecResult<Vec<CheckedRow>> {
        // The calls in a predicate belong to the plan of the statement, which may have ended.
        let is_awaited = |expr: &Expr| matches!(expr.kind, ExprKind::Awaited { .. });
        let mut predicate = None;
        if target.predicates.iter().any(|(id, own)| *id == index.id && own.any(&is_awaited)) {
            let context = Context { host: self.host.clone(), settings: self.settings.clone() };
            predicate =
                Some(RowExpr::new(&self.host.plan_predicate(&target.table, index)?, context)?);
        }

        let (host, settings) = (self.host.clone(), self.settings.clone());
        let env = || Env { functions: host.functions(), ..Env::bare(&settings) };
        let (columns, mut out) = (key_columns(index), Vec::with_capacity(keys.len()));
        for keys in keys.chunks(BATCH_ROWS) {
            for (key, row) in self.stored_rows(target, index, keys).await? {
                let values = values_of(&target.table, &columns, &row);

                // NULL conflicts with nothing.
                let counts = match &mut predicate {
                    _ if has_null(&values) => false,
                    Some(own) => matches!(own.value(&row, self.txn).await?, Datum::Bool(true)),
                    None => belongs(target, index, &row, &env())?,
                };
                out.extend(counts.then_some((key, values)));
            }
        }
        Ok(out)
    }

    /// The same for rows that the index has led to, which fulfil its predicate.
    pub(super) async fn indexed_rows(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        keys: &[Key],
    ) -> ExecResult<Vec<CheckedRow>> {
        let (columns, mut rows) =
            (key_columns(index), self.stored_rows(target, index, keys).await?);
        rows.retain_mut(|(_, row)| {
            *row = values_of(&target.table, &columns, row);
            !has_null(row)
        });
        Ok(rows)
    }

    /// The rows that exist under some keys, with the expressions of the index.
    async fn stored_rows(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        keys: &[Key],
    ) -> ExecResult<Vec<(Key, Vec<Datum>)>> {
        let mut found = self.txn.get(keys).await?;
        resolve_constrained(target, &mut found, self.txn).await?;

        let (reader, mut out) = (RowReader::new(&target.table)?, Vec::with_capacity(keys.len()));
        let env = Env { functions: self.host.functions(), ..Env::bare(&self.settings) };
        for (key, row) in keys.iter().zip(found) {
            let Some(row) = row else { continue };
            let mut row = reader.read(&row)?;
            for (at, expr) in crate::write::unstored::columns(target) {
                if index.has_column(target.table.columns[*at].id) {
                    row[*at] = plan::eval::eval_row(expr, &row[..], &env)?;
                }
            }
            out.push((key.clone(), row));
        }
        Ok(out)
    }

    /// Locks the values of some rows, or finds a row that conflicts with one of them. **No new lock is held during a wait.**
    async fn lock_and_search(
        &mut self,
        target: &WriteTarget,
        index: &Index,
        plan: &Arc<Plan>,
        rows: &[CheckedRow],
    ) -> ExecResult<Option<Conflict>> {
        let values: Vec<&[Datum]> = rows.iter().map(|(_, values)| &values[..]).collect();
        let (mut locks, mut awaited) = (ValueLocks::None, Vec::new());
        loop {
            // Another transaction may have committed while this one waited. Its rows are seen only from here on.
            locks = self.lock_values(&target.table, index, &values, locks).await?;
            let mut latest = ViewScope::latest(&mut *self).await?;
            let suspects = latest.suspects(target, index, rows).await?;
            let conflict = match latest.search(plan, rows, &suspects).await? {
                Some(conflict) => conflict,
                None if matches!(locks, ValueLocks::Blocked(_)) => continue,
                None => return Ok(None),
            };

            if let ValueLocks::Granted(request) = &locks {
                request.withdraw(latest.txn).await;
            }
            locks = ValueLocks::None;
            if !latest.await_writer(conflict.key.clone(), &mut awaited).await? {
                return Ok(Some(conflict));
            }
        }
    }

    /// Runs the query for the rows at some places. As in PostgreSQL, of two written rows the later one is at fault.
    async fn search(
        &mut self,
        plan: &Arc<Plan>,
        rows: &[CheckedRow],
        places: &[usize],
    ) -> ExecResult<Option<Conflict>> {
        let (mut first, mut written) = (None, FxHashMap::<&[u8], usize>::default());
        for &place in places {
            let (own, values) = &rows[place];
            let context = Context { host: self.host.clone(), settings: self.settings.clone() };
            let found = start(plan, values.clone().into(), context).rows_beside(self.txn).await?;

            for row in &found {
                let [Datum::Bytea(ctid), values @ ..] = &row[..] else { return mismatch() };
                let key = Key(types::tid::key_of(ctid));

                // The query also finds the row itself.
                if key == *own {
                    continue;
                }
                if written.is_empty() {
                    written.extend(places.iter().map(|at| (&rows[*at].0[..], *at)));
                }
                let is_later = written.get(&key[..]).is_some_and(|other| *other > place);
                let conflict = Conflict { place, key, values: values.to_vec() };
                if !is_later {
                    return Ok(Some(conflict));
                }
                first.get_or_insert(conflict);
            }
        }
        Ok(first)
    }

    fn violation(
        &self,
        target: &WriteTarget,
        index: &Index,
        values: &[Datum],
        other: &[Datum],
    ) -> SqlError {
        let (table, columns) = (&target.table, key_columns(index));
        let new = shown_values(table, &columns, values, &self.settings);
        let old = shown_values(table, &columns, other, &self.settings);
        let message =
            format!("conflicting key value violates exclusion constraint \"{}\"", index.name);
        table_error(target, sqlstate::EXCLUSION_VIOLATION, message)
            .with_detail(format!("Key {new} conflicts with existing key {old}."))
            .with_constraint(index.name.clone())
    }
}

/// True if planning or running the query for conflicting rows may call a user-defined function.
pub(super) fn may_call_user_code(table: &Table) -> bool {
    let indexed = table.computed_columns().filter_map(|own| own.generated.as_deref());
    let predicates = table.indexes.iter().filter_map(|own| own.predicate.as_deref());
    let analysed =
        table.statistics.iter().flat_map(|own| &own.expressions).map(|own| own.text.as_str());

    indexed.chain(predicates).chain(analysed).map(grammar::References::of).any(|named| {
        // Types have casts and checks.
        !(named.functions.is_empty() && named.operators.is_empty() && named.types.is_empty())
    })
}
