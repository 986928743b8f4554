//! Helpers for reads and locks that several operators share.

use base::{Key, KvResult, Span, sort_by_keys};
use bytes::Bytes;
use txn::{Txn, TxnLocked, TxnScan};

/// The first rows of a span, at most `count`. One page may have fewer: it ends with its range.
pub(crate) async fn first_rows(
    txn: &mut Txn,
    span: Span,
    count: usize,
) -> KvResult<Vec<(Key, Bytes)>> {
    let (mut rows, mut rest) = (Vec::new(), Some(span));
    while let Some(span) = rest.filter(|_| rows.len() < count) {
        let limit_rows = (count - rows.len()) as u64;
        let page = txn.scan(TxnScan { limit_rows, ..TxnScan::forward(span) }).await?;
        rows.extend(page.rows);
        rest = page.resume;
    }
    Ok(rows)
}

/// Keys with the values that [`Txn::get`] has found for them. Keys without a value are left out.
pub(crate) fn present(
    keys: impl IntoIterator<Item = Key>,
    values: Vec<Option<Bytes>>,
) -> impl Iterator<Item = (Key, Bytes)> {
    keys.into_iter().zip(values).filter_map(|(key, value)| Some((key, value?)))
}

/// Keys in the order in which they are locked unless the statement gives one, each once.
pub(crate) fn lock_order<'k>(keys: impl IntoIterator<Item = &'k Key>) -> Vec<Key> {
    // Keys are locked in their own order, so that two statements do not wait for each other.
    let mut sorted: Vec<Key> = keys.into_iter().cloned().collect();
    sort_by_keys(&mut sorted, |key| key);
    sorted.dedup();
    sorted
}

/// Whether a lock has found that a row has changed since the statement's snapshot.
pub(crate) fn is_changed(locked: &TxnLocked) -> bool {
    matches!(locked, TxnLocked::Held { changed: true, .. } | TxnLocked::Younger)
}
