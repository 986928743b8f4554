//! CREATE INDEX, DROP INDEX and REINDEX with CONCURRENTLY: they keep no writer waiting.
//!
//! ```text
//! absent or Failed ⇄ DeleteOnly ⇄ Incomplete ⇄ Public
//! ```
//!
//! Each step is a transaction of its own. **A step begins only when no transaction that knows an earlier state can
//! write any more**, so two writers are at most one step apart. Therefore no entry outlives its row: whoever runs beside a
//! writer that adds entries removes them. And once all writers add entries, [`super::backfill`] adds those of the older rows.
//!
//! The statement holds a SHARE UPDATE EXCLUSIVE fence, which keeps other DDL out, and all its commits rest on the epoch of
//! that fence. If it fails or is cancelled, an invalid index stays, as in PostgreSQL. No interrupt is heard during the commit
//! of a step, nor after that of the last one. A build is a [job](super::job).

use crate::Ddl;
use crate::names::{free_relation_name, object_name};
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use base::{KvError, Timestamp};
use catalog::{
    Catalog, CatalogChanges, Index, IndexState, Oid, Table, TableKind, TableLock, changes,
};
use futures::future::select;
use grammar::ast::CreateIndex;
use sql::Irreversible;
use sql::deparse::partition_text::ancestors;
use sql::depend::{Address, RELATION};
use sql::state::errors::{self, catalog_changed};
use sql::transaction::validation::validate;
use sql::transaction::{Transaction, begin};
use sql::utility::check::is_about_data;
use std::collections::BTreeSet;
use std::mem::swap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, Txn};
use types::SqlResult;

/// Pause before a step that has met a conflict runs again.
const STEP_AGAIN: Duration = Duration::from_millis(10);

/// How long a step waits for its announcement, if that has failed at first.
const ANNOUNCE_PATIENCE: Duration = Duration::from_secs(10);

/// The end of the name of an index that is built to replace another one, as in PostgreSQL.
const TWIN: &str = "ccnew";

/// A change of an index.
#[derive(Clone, Copy)]
pub(super) enum Step<'a> {
    Create(&'a CreateIndex),
    /// An invalid index begins anew, without entries.
    Renew(Oid),
    /// A valid index gets a twin without entries, which the step answers.
    Copy(Oid),
    /// An index and its twin exchange their entries.
    Swap(Oid, Oid),
    /// The primary key counts as built anew. Its entries are the rows, which stay.
    Keep(Oid),
    Enter(Oid, IndexState),
    Remove(Oid),
}

impl Ddl<'_> {
    /// False if the statement has to do its work in one transaction. No other session uses a temporary table. And it
    /// would wait for itself, if an event trigger has used the table or changed the catalog.
    pub(crate) fn can_work_concurrently(&mut self, table: &Arc<Table>) -> bool {
        let tables = ancestors(&self.view().catalog, table);
        table.kind == TableKind::Ordinary
            && self.tx.can_end
            && self.tx.changes.is_empty()
            && tables.iter().all(|table| self.tx.locks_on(table.oid).is_empty())
    }

    pub(super) async fn create_concurrently(
        &mut self,
        create: &CreateIndex,
        table: Oid,
    ) -> SqlResult<()> {
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        self.begin_job(table, None).await?;
        let built = match self.step(table, Step::Create(create)).await {
            Ok(Some(index)) => {
                self.complete(table, index, Step::Enter(index, IndexState::Public)).await
            }
            other => other.map(drop),
        };
        self.end_job(built).await
    }

    /// Rebuilds a secondary index.
    pub(crate) async fn reindex_concurrently(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        self.committed(table, index)?;
        self.begin_job(table, Some(index)).await?;
        let built = self.rebuild_beside_writers(table, index).await;
        self.end_job(built).await
    }

    /// All that REINDEX CONCURRENTLY changes in a sound primary key is its age.
    pub(crate) async fn renew_primary_key(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        self.step(table, Step::Keep(index)).await?;

        // With the fence held, the next index could not be rebuilt concurrently.
        self.unfence().await
    }

    pub(super) async fn rebuild_beside_writers(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        if self.committed(table, index)?.1.is_valid() {
            return self.replace_by_twin(table, index).await;
        }
        self.retire(table, index, TableLock::AccessExclusive).await?;
        self.step(table, Step::Renew(index)).await?;
        self.complete(table, index, Step::Enter(index, IndexState::Public)).await
    }

    /// Queries use the old entries until the new ones are complete.
    async fn replace_by_twin(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        // An earlier attempt may have left its twin.
        let (found, own) = self.committed(table, index)?;
        let name = object_name(&own.name, "", TWIN);
        if let Some(left) =
            found.indexes.iter().find(|other| other.name == name && !other.is_valid())
        {
            self.discard(table, left.oid).await?;
            self.tx.last_step = None;
        }

        // Open transactions may have computed values with a function that has changed since.
        self.wait_for_users(table, TableLock::Share).await?;
        self.validate_apart(table, index).await?;
        let twin = self.step(table, Step::Copy(index)).await?.ok_or_else(catalog_changed)?;
        self.complete_twin(table, index, twin).await
    }

    pub(super) async fn complete_twin(
        &mut self,
        table: Oid,
        index: Oid,
        twin: Oid,
    ) -> SqlResult<()> {
        self.complete(table, twin, Step::Swap(index, twin)).await?;
        self.discard(table, twin).await
    }

    /// In a transaction of its own: later steps would wait for one that has read the table.
    async fn validate_apart(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        let (shared, isolation) = (self.shared, Isolation::ReadCommitted);
        let txn = begin(shared, &shared.guc.lock(), isolation);
        let mut own = Box::new(Transaction::new(shared, txn, isolation, true, self.tx.started));
        Ddl::new(shared, &mut own, self.sql).validate_index(table, index).await
    }

    /// Removes an invalid index. As in PostgreSQL, readers are waited for as well: their plans may use it.
    pub(super) async fn discard(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.retire(table, index, TableLock::AccessExclusive).await?;
        self.step(table, Step::Remove(index)).await.map(drop)
    }

    pub(crate) async fn drop_concurrently(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.fence_as(table, TableLock::ShareUpdateExclusive).await?;
        let (_, found) = self.committed(table, index)?;

        // A foreign key may have come to need it during the wait for the fence, so this takes a new view.
        let address = Address::new(RELATION, index);
        Ddl::new(self.shared, self.tx, self.sql).check_unneeded(address)?;
        self.tx.named_drops.iter_mut().for_each(|named| named.push(address));
        if found.is_valid() {
            self.step(table, Step::Enter(index, IndexState::Incomplete)).await?;
        }

        self.discard(table, index).await?;
        self.unfence().await
    }

    /// Fills an index that is `DeleteOnly` or `Incomplete`. The last step lets queries use its entries.
    pub(super) async fn complete(
        &mut self,
        table: Oid,
        index: Oid,
        last: Step<'_>,
    ) -> SqlResult<()> {
        let filled = Box::pin(self.fill_beside_writers(table, index)).await;
        let Err(error) = filled else {
            return self.step(table, last).await.map(drop);
        };

        // If rows do not fit the index, it must not fail their writers as well.
        if is_about_data(&error) {
            if let Some(run) = &mut self.job {
                run.build.error = Some((error.code.0.to_owned(), error.message.clone()));
            }
            self.give_up(table, index).await?;
        }
        Err(error)
    }

    pub(super) async fn give_up(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        self.retire(table, index, TableLock::Share).await?;
        self.step(table, Step::Enter(index, IndexState::Failed)).await.map(drop)
    }

    async fn fill_beside_writers(&mut self, table: Oid, index: Oid) -> SqlResult<()> {
        let is_resumed = self.committed(table, index)?.1.takes_entries();
        if !is_resumed {
            // From here on writers compute the expressions. An entry is found by the values in its row, so these come first.
            self.wait_for_users(table, TableLock::Share).await?;
            let (found, of_table) = self.committed(table, index)?;
            self.backfill_columns(&found, &of_table).await?;
            self.step(table, Step::Enter(index, IndexState::Incomplete)).await?;
        }

        if !(is_resumed && Bug::ResumedBuildSkipsDrain.is_planted()) {
            self.wait_for_users(table, TableLock::Share).await?;
        }
        let (found, of_table) = self.committed(table, index)?;
        self.backfill_entries(&found, &of_table).await
    }

    /// Returns when no writer adds entries to an invalid index any more. `lock` says which transactions may not know yet
    /// that it is invalid.
    async fn retire(&mut self, table: Oid, index: Oid, lock: TableLock) -> SqlResult<()> {
        // Also if this statement has not made the last step: the one that has may have ended before its wait.
        self.wait_for_users(table, lock).await?;
        if self.committed(table, index)?.1.takes_entries() {
            self.step(table, Step::Enter(index, IndexState::DeleteOnly)).await?;
            self.wait_for_users(table, TableLock::Share).await?;
        }
        Ok(())
    }

    /// Waits for the open transactions that would be in the way of a lock, and keeps no others out.
    async fn wait_for_users(&mut self, table: Oid, lock: TableLock) -> SqlResult<()> {
        self.shared.engine.catalog().current().table(table).ok_or_else(catalog_changed)?;
        select(Box::pin(self.drain(table, lock)), pin!(self.watch_job())).await.factor_first().0
    }

    /// The table and its index as the last step has left them.
    fn committed(&self, table: Oid, index: Oid) -> SqlResult<(Arc<Table>, Index)> {
        let catalog = self.shared.engine.catalog().current();
        let table = catalog.table(table).ok_or_else(catalog_changed)?;
        Ok((table.clone(), table.index_by_oid(index).ok_or_else(catalog_changed)?.clone()))
    }

    /// All work is committed, so the end of the statement need not rest on the fence.
    pub(super) async fn unfence(&mut self) -> SqlResult<()> {
        if let Err(error) = self.tx.fences.release().await {
            tracing::warn!(%error, "fences could not be released");
        }
        Ok(())
    }
}

// Steps: transactions beside that of the statement.

impl Ddl<'_> {
    /// Commits a step and makes it known. Answers its index; `None` if IF NOT EXISTS has left nothing to do.
    async fn step(&mut self, table: Oid, step: Step<'_>) -> SqlResult<Option<Oid>> {
        loop {
            let epoch = self.fence_epoch()?;
            match Box::pin(self.try_step(table, step, epoch)).await {
                // GRANT and the like change the table without a fence.
                Err(error)
                    if errors::is_retryable(&error) && !errors::is_catalog_changed(&error) =>
                {
                    self.shared.engine.clock().sleep(STEP_AGAIN).await;
                }
                done => return done,
            }
        }
    }

    async fn try_step(
        &mut self,
        table: Oid,
        step: Step<'_>,
        epoch: LeaseEpoch,
    ) -> SqlResult<Option<Oid>> {
        let (shared, isolation) = (self.shared, Isolation::ReadCommitted);
        let txn = begin(shared, &shared.guc.lock(), isolation);
        let mut own = Box::new(Transaction::new(shared, txn, isolation, false, self.tx.started));
        let Some((changed, index)) =
            Ddl::new(shared, &mut own, self.sql).apply(table, step).await?
        else {
            return Ok(None);
        };
        validate(shared, &own.changes).await?;
        let build = match &mut self.job {
            Some(run) => Some(run.save_step(&mut own.txn, step, &changed, index).await?),
            None => None,
        };

        // The statement cannot run again any more.
        self.tx.endings += 1;
        self.tx.changed_apart.insert(table);
        self.tx.has_garbage |= own.has_garbage;
        let Transaction { mut txn, changes, .. } = *own;
        txn.require_lease(epoch);

        let guard = Irreversible::begin(shared)?;
        commit(shared.engine.catalog(), txn, changes).await.map_err(|error| self.kv(error))?;
        if matches!(step, Step::Enter(_, IndexState::Public) | Step::Remove(_) | Step::Keep(_)) {
            self.tx.last_step = Some(guard);
        }
        if let Some((run, build)) = self.job.as_mut().zip(build) {
            run.step_committed(build);
        }
        Ok(Some(index))
    }

    /// Changes the table's descriptor. Answers the new one, and the index.
    async fn apply(&mut self, table: Oid, step: Step<'_>) -> SqlResult<Option<(Arc<Table>, Oid)>> {
        let old = self.lock_table(table).await?;
        let mut new = (*old).clone();
        let (index, state) = match step {
            Step::Create(create) if self.index_exists_already(create, old.schema)? => {
                return Ok(None);
            }
            Step::Create(create) => {
                let id = self.declare_index(&mut new, create).await?;
                (new.index(id).map_or(0, |index| index.oid), Some(IndexState::DeleteOnly))
            }
            Step::Renew(index) => {
                self.renew_index(&mut new, index, IndexState::DeleteOnly).await?;
                self.make_youngest(&mut new, &[index]).await?;
                (index, Some(IndexState::DeleteOnly))
            }
            Step::Keep(index) => {
                self.make_youngest(&mut new, &[index]).await?;
                (index, Some(IndexState::Public))
            }
            Step::Copy(index) => {
                (self.add_twin(&mut new, index).await?, Some(IndexState::DeleteOnly))
            }
            Step::Swap(index, twin) => {
                swap_entries(&mut new, index, twin)?;
                self.make_youngest(&mut new, &[index]).await?;
                (twin, Some(IndexState::Incomplete))
            }
            Step::Enter(index, state) => (index, Some(state)),
            Step::Remove(index) => (index, None),
        };

        self.mark_unstored(&old, &mut new).await?;
        let at = new.indexes.iter().position(|known| known.oid == index);
        let at = at.ok_or_else(catalog_changed)?;
        if state.is_none_or(|state| state == IndexState::Failed) {
            self.abandon(&old, Some(new.indexes[at].id));
        }
        match state {
            Some(state) => new.indexes[at].state = state,
            None => drop(new.indexes.remove(at)),
        }

        // Once this step has committed, writers leave tombstones in it.
        if matches!(step, Step::Create(_) | Step::Renew(_) | Step::Copy(_)) {
            self.place_index(&new, &new.indexes[at]).await;
        }
        Ok(Some((self.replace_table(&old, new).await?, index)))
    }

    /// Adds an index that is defined like another one; its OID.
    async fn add_twin(&mut self, table: &mut Table, index: Oid) -> SqlResult<Oid> {
        let own = table.index_by_oid(index).cloned().ok_or_else(catalog_changed)?;
        let parts = (own.name.as_str(), "", TWIN);
        let name = free_relation_name(&self.view().catalog, table.schema, &BTreeSet::new(), parts);
        let oid = self.new_index_oid(table).await?;

        // It is no constraint, but writers check it at the same time as the index.
        let twin = Index {
            oid,
            name,
            parent: 0,
            renewed_oid: 0,
            comment: None,
            is_clustered: false,
            is_primary: false,
            is_constraint: false,
            is_replica_identity: false,
            constraint_oid: if own.is_deferrable { own.constraint_oid } else { 0 },
            ..own
        };
        let twin = self.without_entries(table, twin, IndexState::DeleteOnly).await?;
        table.indexes.push(twin);
        Ok(oid)
    }
}

/// Writers add entries to both, before and afterwards.
fn swap_entries(table: &mut Table, index: Oid, twin: Oid) -> SqlResult<()> {
    let mut both = table.indexes.iter_mut().filter(|own| own.oid == index || own.oid == twin);
    let (a, b) = both.next().zip(both.next()).ok_or_else(catalog_changed)?;
    swap(&mut a.id, &mut b.id);
    swap(&mut a.columns, &mut b.columns);
    swap(&mut a.membership, &mut b.membership);
    swap(&mut a.has_unicode_trigrams, &mut b.has_unicode_trigrams);
    swap(&mut a.has_sized_keys, &mut b.has_sized_keys);
    swap(&mut a.has_search_keys, &mut b.has_search_keys);
    swap(&mut a.is_ordered_brin, &mut b.is_ordered_brin);
    swap(&mut a.quantizer, &mut b.quantizer);
    Ok(())
}

/// Commits a change of the catalog, and returns when every process knows it or has no lease.
async fn commit(
    catalog: &Arc<Catalog>,
    mut txn: Txn,
    changed: CatalogChanges,
) -> Result<(), KvError> {
    let draw = catalog.client().now().await?;
    changes::note(&mut txn, &changed, &[], draw);
    let mut unannounced = Unannounced { catalog, draw: Some(draw) };
    let committed = txn.commit().await;
    let at =
        committed.inspect_err(|error| _ = unannounced.draw.take_if(|_| !error.is_ambiguous()))?;
    let published = catalog.publish(draw, at.unwrap_or(draw)).await;
    unannounced.draw = None;

    // A failed announcement goes on in the background, and the lease is back when it has succeeded.
    match published.is_ok() || catalog.wait_for_lease(ANNOUNCE_PATIENCE).await {
        true => Ok(()),
        false => Err(KvError::Ambiguous("a change of an index could not be announced".into())),
    }
}

/// Announces a change in the background that may have been committed: its outcome is unknown, or the runner has dropped
/// the job in the middle of the commit.
struct Unannounced<'a> {
    catalog: &'a Arc<Catalog>,
    draw: Option<Timestamp>,
}

impl Drop for Unannounced<'_> {
    fn drop(&mut self) {
        self.draw.into_iter().for_each(|draw| self.catalog.publish_later(draw));
    }
}
