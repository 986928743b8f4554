//! Divides the rows of a table among the nodes that have replicas of them.

use base::{Key, KvResult, NodeId, Span, Timestamp};
use std::collections::BTreeMap;
use txn::{Division, TxnClient};

/// Most parts of one node. More would only wait for the merge.
const THREADS_MAX: usize = 4;

/// Each part gets several stretches, because keys are not spread evenly.
const STRETCHES: usize = 4;

/// The spans of each part, by its node and its number there.
type Shares = BTreeMap<(NodeId, usize), Vec<(Key, Key)>>;

/// The shares cover the span whatever becomes of its ranges. Routes only decide who reads nearby.
pub(super) async fn divide(client: &TxnClient, rows: &Span, at: Timestamp) -> KvResult<Shares> {
    let (nodes, threads) = (client.nodes().await?, client.tasks_max().min(THREADS_MAX));
    let is_live =
        |id: &NodeId| nodes.iter().any(|node| node.descriptor.node == *id && node.is_live);
    let parts_at = |key: &Key| -> Vec<(NodeId, usize)> {
        let holders = client.holders(key).into_iter().filter(is_live);
        holders.flat_map(|node| (0..threads).map(move |thread| (node, thread))).collect()
    };

    // Holders are known only from routes that were looked up.
    client.router().lookup(&rows.start).await?;
    let multiple = parts_at(&rows.start).len().max(1);
    let division = Division { parts: multiple * STRETCHES, multiple, rows_min: 1 };
    let cuts = client.cut_keys(vec![rows.clone()], at, division).await?;

    let (mut shares, mut start) = (Shares::new(), rows.start.clone());
    for end in cuts.into_iter().chain([rows.end.clone()]) {
        let least = parts_at(&start)
            .into_iter()
            .min_by_key(|part| (shares.get(part).map_or(0, Vec::len), part.1));
        shares.entry(least.unwrap_or((client.node(), 0))).or_default().push((start, end.clone()));
        start = end;
    }
    Ok(shares)
}
