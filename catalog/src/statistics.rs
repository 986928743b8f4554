//! The statistics of tables as rows.

use crate::CatalogError;
use crate::pending::CatalogChanges;

use base::layout;
use schema::descriptor::Oid;
use schema::layout::{STATISTICS_TABLE, counter_id, counter_key};
use schema::record::get_field;
use schema::wire::Wire;
use schema::{Malformed, Statistics};
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use txn::{Txn, TxnScan};

pub use schema::statistics::{ALL_ROWS, RestoredValue, share_of};

/// Sets the statistics of a table with the transaction's commit.
pub fn put(txn: &mut Txn, changes: &mut CatalogChanges, table: Oid, mut statistics: Statistics) {
    let mut value = Vec::new();

    // The mark is a hash of the other fields, so the old mark must not count.
    statistics.mark = 0;
    statistics.put(&mut value);

    // The same statistics have the same mark: no plan has to be made again.
    let mut hasher = DefaultHasher::new();
    hasher.write(&value);
    statistics.mark = hasher.finish().max(1);
    value.clear();
    statistics.put(&mut value);
    txn.put_unconditional(counter_key(STATISTICS_TABLE, table), value.into());
    changes.analyse(table, Arc::new(statistics));
}

/// The newest statistics of a table, for a change of a part of them.
pub async fn lock(
    txn: &mut Txn,
    changes: &CatalogChanges,
    table: Oid,
) -> Result<Option<Statistics>, CatalogError> {
    if let Some(own) = changes.statistics().get(table) {
        return Ok(Some(Statistics::clone(own)));
    }
    let value = crate::store::lock_key(txn, counter_key(STATISTICS_TABLE, table)).await?;
    Ok(value.map(|value| get_field(&value)).transpose()?)
}

/// Drops those of a table that goes.
pub(crate) fn forget(txn: &mut Txn, table: Oid) {
    txn.delete_unconditional(counter_key(STATISTICS_TABLE, table));
}

/// The statistics of all tables.
pub(crate) async fn load(txn: &mut Txn) -> Result<Vec<(Oid, Statistics)>, CatalogError> {
    let mut out = Vec::new();
    let mut next = Some(layout::index_span(STATISTICS_TABLE, layout::PRIMARY_INDEX));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            let (table, _) = counter_id(key).ok_or(Malformed("key of statistics"))?;
            out.push((table, get_field(value)?));
        }
        next = page.resume;
    }
    Ok(out)
}
