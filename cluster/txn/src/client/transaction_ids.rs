//! Transaction ids, and the records that tell how their transactions have ended
//! (`docs/design/transactions.md#transaction-ids`).
//!
//! A client that loses its connection during COMMIT asks another node what has happened. The coordinator may be dead, and
//! its commit still in the network. So the commit inserts a record under its id, and whoever finds neither that nor a running
//! transaction inserts one that says "aborted". **Only one of the two insertions succeeds, so no answer is ever taken back.**

use super::TxnClient;
use crate::meta_client::mismatch;
use crate::txn::{Isolation, Txn, WriteGuard};
use base::codec::Needs;
use base::layout::{PRIMARY_INDEX, index_prefix};
use base::meta_api::{MetaRequest, MetaResponse};
use base::transaction_id::{OUTCOME_TABLE, is_asked};
use base::{Key, KvError, KvResult, Span, Timestamp, Version};
use bytes::Bytes;

/// The records of so many of the last ids are kept.
const KEPT: u64 = 1 << 24;

/// Older ones are removed once in so many ids.
const REMOVAL_STEP: u64 = 1 << 20;

/// Records are appended at so many places, between which a busy range can split.
const BUCKETS: u64 = 16;

const COMMITTED: Bytes = Bytes::from_static(b"c");
const ABORTED: Bytes = Bytes::from_static(b"a");

fn key_in(bucket: u64, id: u64) -> Key {
    let mut key = index_prefix(OUTCOME_TABLE, PRIMARY_INDEX);
    key.push(bucket as u8);
    key.extend(id.to_be_bytes());
    key.into()
}

fn key(id: u64) -> Key {
    key_in(id / 2 % BUCKETS, id)
}

impl TxnClient {
    /// False while transaction ids are ticks.
    pub fn counts_transactions(&self) -> bool {
        self.active_version() >= Version::COUNTED_IDS
    }

    /// Draws an id above all earlier ones. See [`is_asked`].
    pub async fn draw_transaction_id(&self, is_asked: bool) -> KvResult<u64> {
        let id = self.id_from(MetaRequest::TransactionId { is_asked, needs: Needs }).await?;

        // A draw takes one of the next two numbers. What a failure leaves goes with the next step.
        if id % REMOVAL_STEP < 2 {
            let client = self.clone();
            self.clock().spawn(Box::pin(async move {
                _ = client.remove_outcomes_below(id - KEPT - REMOVAL_STEP).await;
            }));
        }
        Ok(id)
    }

    /// An id from which on all commit after a timestamp. Of lower ones the SQL nodes know that.
    pub async fn transaction_id_after(&self, at: Timestamp) -> KvResult<u64> {
        self.id_from(MetaRequest::TransactionIdAfter { at, needs: Needs }).await
    }

    async fn id_from(&self, request: MetaRequest) -> KvResult<u64> {
        match self.meta(request).await? {
            MetaResponse::Ids { first } => Ok(first),
            _ => Err(mismatch("a request for a transaction id")),
        }
    }

    /// Whether a transaction has committed, if a snapshot has its record.
    pub async fn recorded_outcome(&self, id: u64, at: Timestamp) -> KvResult<Option<bool>> {
        let mut txn = self.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        Ok(txn.get(&[key(id)]).await?.pop().flatten().map(|record| record == COMMITTED))
    }

    /// The ids below [`TxnClient::transaction_id_after`] whose commits were recorded after a timestamp.
    pub async fn recorded_commits_after(&self, at: Timestamp) -> KvResult<Vec<u64>> {
        let next = self.transaction_id_after(at).await?;
        let spans: Vec<Span> =
            (0..BUCKETS).map(|bucket| Span::new(key_in(bucket, 0), key_in(bucket, next))).collect();
        let now = self.now().await?;

        let (mut feed, mut ids) = (self.feed(spans, at, now), Vec::new());
        while let Some(page) = feed.next().await? {
            for change in page {
                if change.value.is_some_and(|record| record.0 == COMMITTED) {
                    ids.extend(change.key.0.last_chunk::<8>().map(|id| u64::from_be_bytes(*id)));
                }
            }
        }
        Ok(ids)
    }

    /// Whether a transaction has committed that no node runs any more. If not, it never will. `None` if it would have no
    /// record, when `next` is the next id.
    pub async fn settle_outcome(&self, id: u64, next: u64) -> KvResult<Option<bool>> {
        if !is_asked(id) || next.saturating_sub(id) > KEPT {
            return Ok(None);
        }

        let mut txn = self.begin(Isolation::ReadCommitted, false);
        txn.insert(key(id), ABORTED);
        match txn.commit().await {
            Ok(_) => Ok(Some(false)),
            Err(KvError::KeyExists { .. }) => self.recorded_outcome(id, self.now().await?).await,
            Err(error) => Err(error),
        }
    }

    /// Removes the records of all lower ids.
    pub async fn remove_outcomes_below(&self, id: u64) -> KvResult<()> {
        let safe_point = self.safe_point().await?;
        for bucket in 0..BUCKETS {
            self.clear(Span::new(key_in(bucket, 0), key_in(bucket, id)), &safe_point.into())
                .await?;
        }
        Ok(())
    }
}

impl Txn {
    /// Makes the commit insert the record of an id.
    pub fn record_commit(&mut self, id: u64) {
        self.write(key(id), Some(COMMITTED), WriteGuard::Numbered);
    }
}
