//! Writing many keys: batch by batch, while the caller goes on, so that they take no memory until the end.
//!
//! What goes into storage that only its own transaction can reach (a new table's, or what TRUNCATE, a rewrite
//! or CREATE INDEX has made) is committed at once in transactions of its own. So it passes the log once, where
//! writes of a large transaction pass it as intents and again as versions. Other sessions see it with the
//! commit of the descriptor that names the storage. The transaction's own later statements see it because
//! their snapshots are newer, which only READ COMMITTED gives them.
//!
//! COPY into other tables writes intents.

use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::api::{Write, WriteCondition, WriteOp};
use base::{BoxFuture, KvResult, Timestamp, layout};
use catalog::Table;
use catalog::layout::IndexEntry;
use std::collections::VecDeque;
use txn::{Isolation, Spawned, Txn, TxnClient, ViewScope};

pub(crate) mod entry_sorter;
mod sink;
mod sorters;

pub use sink::{Sink, Sorting};

/// Bytes of rows that are gathered before they are sent.
const ROW_BYTES: usize = 2 << 20;

/// Up to so many bytes the transaction writes by itself: commits of their own would cost more.
const FEW_BYTES: usize = 128 << 10;

/// What a key costs in memory besides its bytes.
const WRITE_OVERHEAD: usize = 80;

/// Bytes that may be on their way.
const UNDER_WAY_BYTES: usize = 8 << 20;

/// How many keys get into the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoadMode {
    /// With the commit of the transaction, as everything else that it writes.
    Inside,
    /// In transactions of their own. Only for storage that others cannot reach before this transaction is
    /// committed.
    Apart,
    /// As intents, which are there before the commit: [`Txn::spill`] says when that is possible.
    Spilled,
}

/// Keys on their way into the store.
pub struct Load {
    client: TxnClient,
    /// What was gathered, by index: the keys of a chunk should lie side by side.
    parts: Vec<Part>,
    mode: LoadMode,
    /// True once the first keys have gone this way. Few go with the commit.
    has_begun: bool,
    under_way: VecDeque<Spawned<()>>,
}

struct Part {
    index: u16,
    writes: Vec<Write>,
    bytes: usize,
}

impl Load {
    /// For rows that come in the order of their keys, or nearly so.
    pub fn new(shared: &SessionState, mode: LoadMode) -> Load {
        Load {
            client: shared.engine.client().clone(),
            parts: Vec::new(),
            mode,
            has_begun: false,
            under_way: VecDeque::new(),
        }
    }

    /// Takes a row, as an entry of the primary index, or an entry of another one.
    pub fn put(&mut self, index: u16, entry: IndexEntry) {
        let at = self.parts.iter().position(|part| part.index == index).unwrap_or_else(|| {
            self.parts.push(Part { index, writes: Vec::new(), bytes: 0 });
            self.parts.len() - 1
        });

        // A unique entry must not meet another one with the same key.
        let condition = match entry.is_unique {
            true => WriteCondition::Absent,
            false => WriteCondition::NotNewerThan(Timestamp::MAX),
        };
        let part = &mut self.parts[at];
        part.bytes += entry.key.len() + entry.value.len() + WRITE_OVERHEAD;
        let op = WriteOp::Put(entry.value.into());
        part.writes.push(Write { key: entry.key, op, condition });
    }

    /// True when so much was gathered that [`Load::send`] should be called.
    pub fn is_full(&self) -> bool {
        self.parts.iter().any(|part| part.bytes >= ROW_BYTES)
    }

    /// Begins to write what is enough. An error may come from earlier keys.
    #[inline(never)]
    pub fn send<'a>(&'a mut self, txn: &'a mut Txn) -> BoxFuture<'a, KvResult<()>> {
        Box::pin(async move {
            self.send_from(ROW_BYTES, txn).await?;
            match self.mode {
                LoadMode::Inside => txn.check_inserts().await,
                LoadMode::Apart | LoadMode::Spilled => Ok(()),
            }
        })
    }

    /// Writes the rest and waits for the end.
    #[inline(never)]
    pub fn finish(mut self, txn: &mut Txn) -> BoxFuture<'_, KvResult<()>> {
        Box::pin(async move {
            // Commits of their own would cost more than they save.
            let is_worth_it = match self.mode {
                LoadMode::Inside => false,
                LoadMode::Apart => self.has_begun || self.bytes() > FEW_BYTES,
                LoadMode::Spilled => self.has_begun,
            };
            if !is_worth_it {
                // Nothing reads the rows of a COPY before the commit, which asks for the keys by itself.
                let is_last = self.mode == LoadMode::Spilled;
                self.mode = LoadMode::Inside;
                self.send_from(1, txn).await?;
                return if is_last { Ok(()) } else { txn.check_inserts().await };
            }
            self.send_from(1, txn).await?;
            for commit in self.under_way {
                commit.answer().await?;
            }
            txn.settle_spilled().await
        })
    }

    fn bytes(&self) -> usize {
        self.parts.iter().map(|part| part.bytes).sum()
    }

    async fn send_from(&mut self, least: usize, txn: &mut Txn) -> KvResult<()> {
        self.has_begun = true;
        for part in self.parts.iter_mut().filter(|part| part.bytes >= least) {
            part.bytes = 0;
            // The next ones are about as many.
            let room = Vec::with_capacity(if least > 1 { part.writes.len() + 1 } else { 0 });
            let writes = std::mem::replace(&mut part.writes, room);
            match self.mode {
                LoadMode::Inside => pour(writes, txn),
                LoadMode::Spilled => txn.spill(writes).await?,
                LoadMode::Apart => {
                    // The caller must not get far ahead of the commits.
                    if self.under_way.len() >= UNDER_WAY_BYTES / ROW_BYTES
                        && let Some(oldest) = self.under_way.pop_front()
                    {
                        oldest.answer().await?;
                    }
                    self.under_way.push_back(self.client.load(writes));
                }
            }
        }
        Ok(())
    }
}

/// Turns a full buffer into intents and waits for them, so that a duplicate among them is found here.
#[inline(never)]
pub fn spill_if_full(tx: &mut Transaction) -> BoxFuture<'_, KvResult<()>> {
    Box::pin(async move {
        if tx.is_buffer_full() {
            tx.txn.spill_user_rows().await?;
            tx.txn.settle_spilled().await?;
        }
        Ok(())
    })
}

/// The same after a write to a large object. Other spills leave those in the buffer, as they do the catalog.
#[inline(never)]
pub fn spill_large_objects(tx: &mut Transaction) -> BoxFuture<'_, KvResult<()>> {
    Box::pin(async move {
        if tx.txn.is_spill_due(tx.txn.buffered_bytes()) {
            // To the statement around it, it is like a function whose INSERT spills.
            let mut scope = ViewScope::function(&mut tx.txn, false);
            scope.spill_buffer(&layout::table_span(layout::LARGE_OBJECT_TABLE).start).await?;
            scope.settle_spilled().await?;
        }
        Ok(())
    })
}

/// Gives writes to a transaction.
fn pour(writes: Vec<Write>, txn: &mut Txn) {
    for Write { key, op, condition } in writes {
        match op {
            WriteOp::Put(value) if condition == WriteCondition::Absent => {
                txn.insert(key, value.0);
            }
            WriteOp::Put(value) => txn.put_unconditional(key, value.0),
            WriteOp::Delete | WriteOp::Check => {}
        }
    }
}

/// How COPY writes rows that nothing else of its statement reads.
pub(crate) fn copy_mode(tx: &Transaction, table: &Table) -> LoadMode {
    // The condition of a domain may read the table, where it must not find the rows yet.
    let has_domain = table.columns.iter().any(|c| types::domain_of(c.ty.oid).is_some());

    // Serializable transactions commit at the timestamp for which they have checked what they have read.
    if has_domain || tx.isolation == Isolation::Serializable || tx.txn.has_writes() && !tx.has_run {
        return LoadMode::Inside;
    }

    // The only statement of its transaction: nothing reads or changes the rows before the commit.
    if !tx.has_run {
        return LoadMode::Spilled;
    }

    // The transaction has made the storage since its last savepoint, so whatever undoes the rows abandons
    // the storage, too. Its own changes and locks would be in the way.
    let marked = tx.savepoints.last().map_or(0, |savepoint| savepoint.new_storages);
    let is_new = tx.new_storages[marked..].contains(&table.storage_id) && !table.is_partitioned();
    let span = layout::table_span(table.storage_id);
    match tx.isolation {
        Isolation::ReadCommitted if is_new && !tx.txn.has_touched(&span) => LoadMode::Apart,
        _ => LoadMode::Inside,
    }
}

/// Writes an entry of a row whose lock, or that of its table, is held.
fn write_entry(txn: &mut Txn, entry: IndexEntry) {
    if entry.is_unique {
        txn.insert(entry.key, entry.value);
    } else {
        txn.put_unconditional(entry.key, entry.value);
    }
}
