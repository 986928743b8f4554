//! Takes row locks from a node that does not answer (`docs/design/transactions.md#lost-locks`).
//!
//! The node still believes in its locks, and would report them to a later leader:
//!
//! ```text
//!   leader 1   grants the row to A at 10 ─► logs that A's node forfeits below 20 ─► grants it to B ─► crashes
//!   leader 2   hears that A has held the row since 10, and does not install that
//! ```
//!
//! **No leader serves without a lock of a running transaction until a forfeit that covers it is applied.**

use super::Replica;
use crate::command::{Command, Trigger};
use base::api::forfeits::Forfeits;
use base::codec::Needs;
use base::zoo::Bug;
use base::{KvResult, NodeId, Timestamp, TxnId, Version};
use std::sync::Arc;
use std::sync::atomic::Ordering;

impl Replica {
    /// A range that has begun to keep forfeits goes on, also on a node that has not yet heard of the version.
    pub(crate) fn keeps_forfeits(&self) -> bool {
        self.env.peers.active_version() >= Version::RECLAIMED_LOCKS
            || self.replication.forfeits().are_kept()
    }

    /// Logs forfeits as the leader of a term. `drawn` is a draw after all grants that they are to cover.
    pub(crate) async fn log_forfeits(
        &self,
        term: u64,
        mut forfeits: Forfeits,
        drawn: Timestamp,
    ) -> KvResult<()> {
        // Later grants have a higher `since`, so a lock that is taken again does not pass for the old one.
        self.saw(drawn);
        if !self.keeps_forfeits() {
            self.env.lacks_forfeits.store(true, Ordering::Release);
            return Ok(());
        }
        if !self.replication.forfeits().are_kept() {
            forfeits = Forfeits::all_but(&[], drawn);
        }

        let (epoch, trigger) =
            (self.replication.descriptor().epoch, Trigger::Forfeit(forfeits, Needs));
        self.replication
            .propose(Command { epoch, term, trigger: Some(trigger), ..Command::default() })
            .await
    }

    /// The same for the forfeits of a range from which keys come.
    pub(crate) async fn adopt_forfeits(
        &self,
        term: u64,
        forfeits: Forfeits,
        drawn: Timestamp,
    ) -> KvResult<()> {
        if Bug::MergeDropsForfeits.is_planted() {
            return Ok(());
        }
        let forfeits = if forfeits.are_kept() { forfeits } else { Forfeits::all_but(&[], drawn) };
        self.log_forfeits(term, forfeits, drawn).await
    }

    /// Releases the locks of a node that is taken for dead, or those of one of its transactions.
    pub(crate) async fn evict(&self, node: NodeId, only: Option<TxnId>) -> KvResult<()> {
        let term = self.leadership.serving().ok_or_else(|| self.not_leader())?;
        let drawn = self.env.oracle.now().await?;
        match Bug::EvictionLeavesNoForfeit.is_planted() {
            true => self.saw(drawn),
            false => self.log_forfeits(term, Forfeits::only(node, drawn), drawn).await?,
        }

        self.with_locks(|locks| {
            // A transaction that has meanwhile got a lock is alive, and the forfeit does not cover that lock.
            let mut txns = locks.of_node(node, u64::MAX);
            txns.retain(|txn| only.is_none_or(|only| only == *txn));
            txns.retain(|txn| locks.last_grant(*txn) < drawn);
            txns.retain(|_| self.leadership.serving() == Some(term));
            ((), txns.into_iter().flat_map(|txn| locks.release_all(txn)).collect())
        });
        Ok(())
    }

    /// Logs the first forfeit of a leader whose term has begun before the cluster's version allowed that.
    pub(crate) async fn begin_forfeits(self: Arc<Self>, term: u64) {
        let logged = async {
            let drawn = self.env.oracle.now().await?;
            self.log_forfeits(term, Forfeits::default(), drawn).await
        };
        if logged.await.is_err() {
            self.env.lacks_forfeits.store(true, Ordering::Release);
        }
    }
}
