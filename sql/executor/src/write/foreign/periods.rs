//! Temporal foreign keys: **in every committed state, the referenced rows together cover the period of each referencing
//! row**. `docs/design/queries.md#temporal-keys` has the locks that keep this true.

use super::QueueRun;
use super::children::missing_parent;
use super::keys::values_of;
use super::parents::RemovedKey;
use super::wanted::refers;
use crate::errors::ExecResult;
use crate::host::ConstraintStatement;
use crate::large_values::resolve_constrained;
use crate::{Context, start};
use base::Key;
use base::api::lock::{LockStrength, LockWait};
use base::layout::{index_prefix, split_key};
use base::zoo::Bug;
use plan::batch::BATCH_ROWS;
use plan::physical::WriteTarget;
use schema::descriptor::{ForeignKey, Index, Table};
use schema::layout::{RowReader, row_key};
use std::collections::BTreeSet;
use std::sync::Arc;
use txn::{ForeignPredicate, PredicateRequest, Predicates, RowLockRequest, TxnLocked, ViewScope};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// No index: its keys are only locked.
const PERIOD_LOCKS: u16 = u16::MAX;

/// The value of a predicate lock on the period of a row. Different ones conflict.
#[derive(Clone, Copy)]
enum PeriodUse {
    Reference = 1,
    Removal = 2,
}

/// A query for a foreign key of a table. Its parameters are the values of the key, with the period last.
#[derive(Clone, Copy)]
pub enum PeriodQuery<'a> {
    /// For a referencing row: the key of each referenced row that overlaps it, and whether all of these cover it.
    Covering(&'a Table, &'a ForeignKey),
    /// For a referenced row that is gone: a referencing row that misses a part of its period.
    Uncovered(&'a Table, &'a ForeignKey),
}

/// The error for a row whose period under a temporal key is empty.
pub fn empty_period(table: &Table, index: &Index) -> SqlError {
    let column =
        index.columns.last().and_then(|last| table.column(last.column)).map_or("", |own| &own.name);
    let message = format!(
        "empty WITHOUT OVERLAPS value found in column \"{column}\" in relation \"{}\"",
        table.name
    );
    SqlError::new(sqlstate::CHECK_VIOLATION, message)
}

impl QueueRun<'_> {
    /// Fails unless those of the written rows that are still there are covered.
    pub(super) async fn check_covered(
        &mut self,
        target: &WriteTarget,
        number: usize,
        written: &[Key],
    ) -> ExecResult<()> {
        let parent = &target.parents[number];
        let plan = self.host.plan_periods(PeriodQuery::Covering(&target.table, &parent.key))?;
        let reader = RowReader::new(&target.table)?;

        for keys in written.chunks(BATCH_ROWS) {
            let mut latest = ViewScope::latest(&mut *self).await?;
            let mut references = Vec::with_capacity(keys.len());
            let mut rows = latest.txn.get(keys).await?;
            resolve_constrained(target, &mut rows, latest.txn).await?;
            for value in rows.into_iter().flatten() {
                let row = reader.read(&value)?;
                if refers(target, number, &row)? {
                    references.push(values_of(&target.table, &parent.key.columns, &row));
                }
            }

            let uncovered = latest.lock_covering(&plan, &references).await?;
            if let Some(at) = uncovered {
                return Err(
                    missing_parent(target, parent, &references[at], &latest.settings).into()
                );
            }
        }
        Ok(())
    }

    /// Locks the rows that cover some references, or answers the first that is not covered.
    async fn lock_covering(
        &mut self,
        plan: &Arc<dyn ConstraintStatement>,
        references: &[Vec<Datum>],
    ) -> ExecResult<Option<usize>> {
        let mut locked = BTreeSet::new();
        loop {
            let mut wanted = BTreeSet::new();
            for (at, values) in references.iter().enumerate() {
                let rows = self.query(plan, values).await?;
                for row in &rows {
                    let [Datum::Bytea(ctid), Datum::Bool(true)] = &row[..] else {
                        return Ok(Some(at));
                    };
                    wanted.insert(Key(types::tid::key_of(ctid)));
                }
                if rows.is_empty() {
                    return Ok(Some(at));
                }
            }

            let keys: Vec<Key> = wanted.difference(&locked).cloned().collect();
            if keys.is_empty() {
                return Ok(None);
            }
            let found = self
                .txn
                .lock_rows(RowLockRequest::new(&keys, LockStrength::KeyShared, LockWait::Block))
                .await?;
            let is_gone = |own: &TxnLocked| matches!(own, TxnLocked::Held { value: None, .. });
            let held: Vec<Key> = keys
                .into_iter()
                .zip(&found)
                .filter(|(_, own)| !is_gone(own))
                .map(|(key, _)| key)
                .collect();
            if !Bug::PeriodOnlyKeyShared.is_planted() {
                self.lock_periods(&held, PeriodUse::Reference).await?;
            }

            // Only a read under these locks decides.
            locked.extend(held);
            self.txn.advance_latest().await?;
        }
    }

    /// Takes predicate locks on the periods of locked rows. FOR KEY SHARE alone would let a lone statement commit
    /// after it has lost its lock, and the period has shrunk in place.
    async fn lock_periods(&mut self, rows: &[Key], purpose: PeriodUse) -> ExecResult<()> {
        let value = purpose as u8;
        let conflicts = |lock: &&ForeignPredicate| {
            lock.value.as_ref().is_none_or(|own| own.first() != Some(&value))
        };

        for rows in rows.chunks(BATCH_ROWS) {
            let wanted: Predicates = rows
                .iter()
                .filter_map(period_group)
                .map(|group| (group, vec![vec![value]]))
                .collect();
            let mut request = PredicateRequest::take(self.txn, &wanted, None).await?;
            while let Some(key) =
                request.foreign.iter().find(conflicts).map(|lock| lock.key.clone())
            {
                request.withdraw(self.txn).await;
                request = PredicateRequest::take(self.txn, &wanted, Some(key)).await?;
            }
            request.grant(self.txn).await;
        }
        Ok(())
    }

    /// Fails if a row still needs a part of these periods that no other row has taken over.
    pub(super) async fn check_still_covered(
        &mut self,
        target: &WriteTarget,
        number: usize,
        left: &[RemovedKey],
    ) -> ExecResult<()> {
        let child = self.child_now(&target.children[number])?;
        let plan =
            self.host.plan_periods(PeriodQuery::Uncovered(&child.table, child.declared()))?;
        let width = child.key.columns.len();

        let keys: Vec<Key> = left
            .iter()
            .map(|own| key_of(&target.table, &own.values[width..]))
            .collect::<SqlResult<_>>()?;
        self.txn.hold(keys.clone()).await?;
        self.lock_periods(&keys, PeriodUse::Removal).await?;

        let mut latest = ViewScope::latest(&mut *self).await?;
        for removed in left {
            if !latest.query(&plan, &removed.values[..width]).await?.is_empty() {
                return Err(latest.still_referenced(target, &child, removed).into());
            }
        }
        Ok(())
    }

    async fn query(
        &mut self,
        plan: &Arc<dyn ConstraintStatement>,
        values: &[Datum],
    ) -> ExecResult<Vec<Vec<Datum>>> {
        let context = Context { host: self.host.clone(), settings: self.settings.clone() };
        let plan = plan.clone().open(values, self.txn).await?;
        start(&plan, values.to_vec().into(), context).rows_inside(self.txn).await
    }
}

/// The key of the row that has these values in the table's key columns.
fn key_of(table: &Table, values: &[Datum]) -> SqlResult<Key> {
    let mut row = vec![Datum::Null; table.columns.len()];
    for (at, value) in table.key.iter().filter_map(|part| table.position(part.column)).zip(values) {
        row[at] = value.clone();
    }
    row_key(table, &row)
}

/// The group of predicate locks on the period of a row.
fn period_group(row: &Key) -> Option<Key> {
    let (table, _, columns) = split_key(row)?;
    Some([&index_prefix(table, PERIOD_LOCKS)[..], columns].concat().into())
}
