//! How many rows of each table have changed through all nodes. A row holds a [`Counter`].

use crate::CatalogError;
use base::api::increment::Counter;
use base::layout;
use schema::descriptor::Oid;
use schema::layout::{CHANGE_COUNT_TABLE, counter_id, counter_key};
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnScan};

/// The counts of a node can wait for its next round.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// An addition to the count of one table.
pub struct Report {
    pub table: Oid,
    pub changed: u64,
    /// A higher count is taken out, so that only this node acts on it.
    pub threshold: u64,
}

/// Adds reports in ascending order of their tables, all or none. Returns for each the count that was taken out, or 0.
pub async fn add(client: &TxnClient, reports: &[Report]) -> Result<Vec<u64>, CatalogError> {
    let (mut txn, mut taken) = (client.begin(Isolation::ReadCommitted, false), Vec::new());
    txn.set_lock_timeout(Some(LOCK_TIMEOUT));
    for report in reports {
        txn.begin_statement(false);
        let key = counter_key(CHANGE_COUNT_TABLE, report.table);
        let stored = crate::store::lock_key(&mut txn, key.clone()).await?;
        let count = stored.as_deref().map_or(0, decode).saturating_add(report.changed);

        taken.push(if count > report.threshold { count } else { 0 });
        if count <= report.threshold {
            let counter = Counter { value: count.try_into().unwrap_or(i64::MAX), is_called: true };
            txn.put_unconditional(key, counter.encode().to_vec().into());
        } else if stored.is_some() {
            txn.delete_unconditional(key);
        }
    }
    txn.commit().await?;
    Ok(taken)
}

/// All counts.
pub async fn list(client: &TxnClient) -> Result<Vec<(Oid, u64)>, CatalogError> {
    let (mut txn, mut counts) = (client.begin(Isolation::ReadCommitted, true), Vec::new());
    txn.begin_statement(false);
    let mut next = Some(layout::table_span(CHANGE_COUNT_TABLE));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        counts.extend(
            page.rows.iter().filter_map(|(key, value)| Some((counter_id(key)?.0, decode(value)))),
        );
        next = page.resume;
    }
    Ok(counts)
}

fn decode(value: &[u8]) -> u64 {
    Counter::decode(value).map_or(0, |counter| counter.value.unsigned_abs())
}
