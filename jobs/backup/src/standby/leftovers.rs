//! Storage of the primary that no descriptor names: dropped tables, and loads that may yet commit.
//!
//! The primary's notes of garbage are *held* where the sweeper does not look. **A note reaches the sweeper only when no
//! step can name its keys any more**: once the primary has withdrawn it, or after the promotion.

use base::layout::{
    FIRST_USER_OID, INDEX_PREFIX_LEN, index_prefix, index_span, table_of, table_span,
};
use base::{Key, Span};
use catalog::layout::GARBAGE_TABLE;
use catalog::{Catalog, CatalogSnapshot, Garbage, Oid, garbage};
use jobs::{JobResult, rows};
use txn::{Txn, TxnScan};

const HELD_INDEX: u16 = 2;

/// Where the primary's note with this key is held.
pub(super) fn held_key(key: &[u8]) -> Key {
    [&index_prefix(GARBAGE_TABLE, HELD_INDEX)[..], &key[INDEX_PREFIX_LEN..]].concat().into()
}

/// Leaves keys to the sweeper, unless a table has them.
pub(super) fn release(txn: &mut Txn, catalog: &CatalogSnapshot, garbage: &Garbage) {
    if !catalog.table_by_storage(garbage.storage).is_some_and(|table| garbage.is_named_by(table)) {
        garbage::leave(txn, garbage);
    }
}

/// After the promotion. The cluster's own storage has ids above `highest`.
pub(super) async fn release_all(catalog: &Catalog, highest: Oid) -> JobResult<()> {
    let mut next = Some(index_span(GARBAGE_TABLE, HELD_INDEX));
    while let Some(span) = next {
        let mut txn = rows::begin(catalog.client());
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, _) in page.rows {
            release(&mut txn, &catalog.current(), &Garbage::of_key(&key)?);
            txn.delete_unconditional(key);
        }
        txn.commit().await?;
        next = page.resume;
    }

    // Unfinished restores have no notes, nor have temporary tables whose descriptors are missing.
    let (mut start, end) = (table_span(FIRST_USER_OID).start, table_span(highest).end);
    while start < end {
        let (mut txn, rest) = (rows::begin(catalog.client()), Span::new(start, end.clone()));
        let page = txn.scan(TxnScan { limit_rows: 1, ..TxnScan::forward(rest) }).await?;
        let Some(storage) = page.rows.first().and_then(|(key, _)| table_of(key)) else {
            start = page.resume.map_or(end.clone(), |rest| rest.start);
            continue;
        };
        release(&mut txn, &catalog.current(), &Garbage { storage, index: None, table: storage });
        txn.commit().await?;
        start = table_span(storage).end;
    }
    catalog.sweeper().wake();
    Ok(())
}
