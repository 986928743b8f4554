//! The writers' side of read leases.
//!
//! **A node agrees to a lease only while it has no writer of the table, and its later writers end all listed leases
//! before they send anything.** The agreement holds the locks of all writers. A transaction is a writer from its first write or lock
//! beyond FOR KEY SHARE until it is dropped.

use super::registry::{self, LEASES, RECALLS, ReadLease};
use super::{CacheUse, LeaseRequest, user_table};
use crate::client::TxnClient;
use crate::costs::RoundTrip;
use crate::txn::{Isolation, Txn};
use base::Striped;
use base::api::Write;
use base::meta_api::LeaseEpoch;
use base::zoo::Bug;
use base::{BoxFuture, Key, KvResult, MonoTime};
use futures::future::try_join_all;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Pause before a holder that has not answered is asked again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// The writers of this process.
#[derive(Default)]
pub(crate) struct Writers {
    /// A transaction counts in one stripe. Notices are in all of them.
    stripes: Striped<Mutex<Tables>>,
    notices: AtomicU64,
    /// The epoch in which the list was read.
    learned_in: Mutex<Option<LeaseEpoch>>,
    /// Grows when the list is read: it may have leases to which this node has not agreed.
    generation: AtomicU64,
}

type Tables = BTreeMap<u32, TableWriters>;

/// All stripes, locked.
struct State<'a> {
    stripes: Vec<MutexGuard<'a, Tables>>,
    notices: &'a AtomicU64,
}

#[derive(Default)]
struct TableWriters {
    open: usize,
    last_end: Option<MonoTime>,
    /// The number of the latest notice of a lease, while there may be one.
    notice: Option<u64>,
}

/// Tables that may have leases, with the numbers of their notices.
pub(crate) type LeasedTables = Vec<(u32, u64)>;

impl TableWriters {
    fn is_quiet(&self, now: MonoTime, quiet: Duration) -> bool {
        (self.open == 0 || Bug::ReadLeaseBesideWriter.is_planted())
            && self.last_end.is_none_or(|end| now.since(end) >= quiet)
    }
}

impl State<'_> {
    fn is_quiet(&self, table: u32, now: MonoTime, quiet: Duration) -> bool {
        self.stripes
            .iter()
            .filter_map(|tables| tables.get(&table))
            .all(|writers| writers.is_quiet(now, quiet))
    }

    fn note_lease(&mut self, table: u32) {
        let notice = Some(self.notices.fetch_add(1, Ordering::Relaxed));
        self.stripes.iter_mut().for_each(|tables| tables.entry(table).or_default().notice = notice);
    }
}

impl Writers {
    fn lock(&self) -> State<'_> {
        State { stripes: self.stripes.iter().map(Mutex::lock).collect(), notices: &self.notices }
    }

    pub(super) fn is_quiet(&self, table: u32, now: MonoTime, quiet: Duration) -> bool {
        self.lock().is_quiet(table, now, quiet)
    }

    /// Forgets the tables of which there is nothing to tell.
    pub(super) fn prune(&self, now: MonoTime, quiet: Duration) {
        for tables in self.stripes.iter() {
            tables.lock().retain(|_, table| {
                table.open > 0 || table.notice.is_some() || !table.is_quiet(now, quiet)
            });
        }
    }

    /// Counts a transaction as a writer of the tables of these keys.
    fn enter<'k>(
        &self,
        CacheUse { written, stripe, .. }: &mut CacheUse,
        keys: impl Iterator<Item = &'k Key>,
    ) -> LeasedTables {
        let generation = Some(self.generation.load(Ordering::Acquire));
        let (mut leased, mut last) = (Vec::new(), None);
        for table in keys.filter_map(user_table) {
            if last.replace(table) == Some(table) || written.get(&table) == Some(&generation) {
                continue;
            }

            let mut tables =
                self.stripes.get(*stripe.get_or_insert_with(base::thread_number)).lock();
            let writers = tables.entry(table).or_default();
            let before = written.insert(table, generation.filter(|_| writers.notice.is_none()));
            writers.open += usize::from(before.is_none());
            leased.extend(writers.notice.map(|notice| (table, notice)));
        }
        leased.sort_unstable();
        leased.dedup();
        leased
    }
}

impl Txn {
    /// Makes the transaction a writer of the tables of these keys. [`Txn::revoke_leases`] has to follow.
    #[must_use]
    pub(crate) fn enter_tables<'k>(&mut self, keys: impl Iterator<Item = &'k Key>) -> LeasedTables {
        self.core.cache.writers.enter(&mut self.cache, keys)
    }

    /// The same for writes, among which key checks do not count.
    #[must_use]
    pub(crate) fn enter_written_tables(&mut self, writes: &[Write]) -> LeasedTables {
        self.enter_tables(
            writes.iter().filter(|write| !write.is_key_check()).map(|write| &write.key),
        )
    }

    /// The same for all that is buffered.
    #[must_use]
    pub(crate) fn enter_buffered_tables(&mut self) -> LeasedTables {
        self.core.cache.writers.enter(&mut self.cache, self.buffer.keys())
    }

    /// Returns when no node reads these tables from a copy.
    pub(crate) async fn revoke_leases(&mut self, tables: LeasedTables) -> KvResult<()> {
        for (table, notice) in tables {
            revoke_all(TxnClient { core: self.core.clone() }, table, notice).await?;
        }
        Ok(())
    }

    /// The transaction has ended, or its outcome is noted as unknown.
    pub(crate) fn leave_tables(&mut self) {
        let Some(stripe) = self.cache.stripe.take() else { return };

        let now = self.core.env.clock.now();
        let mut tables = self.core.cache.writers.stripes.get(stripe).lock();
        for table in std::mem::take(&mut self.cache.written).into_keys() {
            let writers = tables.get_mut(&table).expect("a table with writers is kept");
            (writers.open, writers.last_end) = (writers.open - 1, Some(now));
        }
    }
}

#[inline(never)]
fn revoke_all(client: TxnClient, table: u32, notice: u64) -> BoxFuture<'static, KvResult<()>> {
    Box::pin(async move {
        let leases = registry::read(&client, LEASES, Some(table)).await?;
        try_join_all(leases.into_iter().map(|lease| revoke(&client, lease))).await?;

        let writers = &client.core.cache.writers;
        for table in writers.lock().stripes.iter_mut().filter_map(|tables| tables.get_mut(&table)) {
            table.notice.take_if(|latest| *latest == notice);
        }
        Ok(())
    })
}

/// Returns when the holder has ended its lease, or has lost that of its node.
async fn revoke(client: &TxnClient, lease: ReadLease) -> KvResult<()> {
    let ReadLease { table, node, id } = lease;
    let mut is_recalled = false;
    loop {
        let trip = RoundTrip::begin();
        let has_ended = client.ask_node(node, LeaseRequest::Revoke { table, id }).await;
        trip.end(node != client.node());
        if has_ended || client.revoke_lease(node).await? {
            break;
        }

        // The holder reaches meta, or has done so until a moment ago.
        if !std::mem::replace(&mut is_recalled, true) {
            registry::add(client, RECALLS, lease).await?;
        }
        client.clock().sleep(ASK_AGAIN).await;
        if !registry::read(client, LEASES, Some(table)).await?.contains(&lease) {
            break;
        }
    }

    if is_recalled {
        registry::remove(client, RECALLS, lease).await?;
    }
    registry::remove(client, LEASES, lease).await
}

impl TxnClient {
    /// For writes outside of a transaction: the tables of these keys have no read leases until the answer is dropped.
    pub fn exclude_read_leases<'k>(
        &self,
        keys: impl Iterator<Item = &'k Key>,
    ) -> BoxFuture<'static, KvResult<Box<Txn>>> {
        let mut guard = Box::new(self.begin(Isolation::ReadCommitted, false));
        let leased = guard.enter_tables(keys);
        Box::pin(async move {
            guard.revoke_leases(leased).await?;
            Ok(guard)
        })
    }

    /// Must precede the first statement in an epoch of the node's lease. The process has not been asked about the read
    /// leases that were taken before it started, or while it was silent.
    pub async fn learn_read_leases(&self, epoch: LeaseEpoch) -> KvResult<()> {
        let writers = &self.core.cache.writers;
        let is_known = *writers.learned_in.lock() == Some(epoch);
        if is_known || Bug::ReadLeasesForgotten.is_planted() {
            return Ok(());
        }

        let leases = registry::read(self, LEASES, None).await?;
        let mut state = writers.lock();
        leases.iter().for_each(|lease| state.note_lease(lease.table));
        let is_listed = leases.iter().any(|lease| lease.node == self.node());
        self.core.cache.may_be_listed.fetch_or(is_listed, Ordering::AcqRel);
        writers.generation.fetch_add(1, Ordering::AcqRel);
        *writers.learned_in.lock() = Some(epoch);
        Ok(())
    }

    /// Answers [`LeaseRequest::Agree`].
    pub(super) async fn agree_to_lease(
        &self,
        table: u32,
        quiet: Duration,
        is_binding: bool,
    ) -> KvResult<bool> {
        {
            let mut state = self.core.cache.writers.lock();
            let is_quiet = state.is_quiet(table, self.clock().now(), quiet);
            if !is_quiet || !is_binding {
                return Ok(is_quiet);
            }
            state.note_lease(table);
        }

        // A writer also ends when the outcome of its commit is unknown, and with its process.
        self.settle_commits().await.map(|()| true)
    }
}
