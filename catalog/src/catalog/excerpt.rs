//! The rows of a change, which go along with its announcement. So a node in another region loads it without a request.
//!
//! They are what any read at that snapshot finds. A node that needs others, as after a missed change, reads them itself.

use super::Catalog;
use crate::changes::{LogTail, News};
use crate::{CatalogError, store};
use base::codec::Blob;
use base::{Key, KvResult, Timestamp};
use bincode::{Decode, Encode};
use bytes::Bytes;
use schema::layout::{FENCE_TABLE, STATISTICS_TABLE, counter_key};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use txn::{Isolation, Txn};

/// A larger change is announced without its rows.
const KEYS_MAX: usize = 512;
const BYTES_MAX: usize = 1 << 20;

/// The end of the log of changes at one snapshot, and the rows that it names.
#[derive(Clone, Debug, Encode, Decode)]
pub struct Excerpt {
    pub(super) at: Timestamp,
    pub(super) log: LogTail,
    rows: BTreeMap<Key, Option<Blob>>,
}

impl Excerpt {
    async fn read(txn: &mut Txn, since: Timestamp) -> Result<Option<Excerpt>, CatalogError> {
        let at = txn.snapshot().await?;
        let Some(log) = LogTail::read(txn, since).await? else { return Ok(None) };
        let News { objects, analysed, fenced, .. } = log.news()?;

        let mut keys: Vec<Key> =
            objects.union(&fenced).copied().map(store::descriptor_key).collect();
        keys.extend(fenced.iter().map(|table| counter_key(FENCE_TABLE, *table)));
        keys.extend(analysed.iter().map(|table| counter_key(STATISTICS_TABLE, *table)));
        if keys.len() > KEYS_MAX {
            return Ok(None);
        }
        let values = txn.get(&keys).await?;
        let bytes: usize = values.iter().flatten().map(Bytes::len).sum();
        let rows = keys.into_iter().zip(values.into_iter().map(|value| value.map(Blob))).collect();
        Ok((bytes <= BYTES_MAX).then_some(Excerpt { at, log, rows }))
    }
}

/// Reads keys at the snapshot of the transaction, which is also that of the excerpt.
pub(super) async fn get(
    txn: &mut Txn,
    excerpt: Option<&Excerpt>,
    keys: &[Key],
) -> KvResult<Vec<Option<Bytes>>> {
    let known = |key| Some(excerpt?.rows.get(key)?.clone().map(|value| value.0));
    match keys.iter().map(known).collect() {
        Some(values) if excerpt.is_some() => Ok(values),
        _ => txn.get(keys).await,
    }
}

impl Catalog {
    /// What a node needs for the version `at` if it has that of the last announcement.
    pub(super) async fn excerpt(&self, at: Timestamp) -> Option<Excerpt> {
        let since = Timestamp(self.announced.load(Ordering::Acquire)).min(at);
        let mut txn = self.client.begin(Isolation::RepeatableRead, true);
        txn.set_snapshot(at);
        let read = Excerpt::read(&mut txn, since).await;
        txn.rollback().await;
        read.ok().flatten()
    }
}
