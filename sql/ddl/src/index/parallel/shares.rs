//! Divides the rows of a table among the nodes that have replicas of them.

use base::api::scan::ScanRequest;
use base::api::{RangeOp, RangeResponse, ReadAt};
use base::{Key, KvResult, NodeId, Span, Timestamp};
use std::collections::BTreeMap;
use txn::TxnClient;

/// Most parts of one node. More would only wait for the merge.
const THREADS_MAX: usize = 4;

/// A range gives each part several stretches, because keys are not spread evenly.
const STRETCHES: usize = 4;

/// The spans of a table that has more are not cut further.
const CUT_SPANS_MAX: usize = 64;

/// The spans of each part, by its node and its number there.
type Shares = BTreeMap<(NodeId, usize), Vec<(Key, Key)>>;

/// The shares cover the span whatever becomes of its ranges. Routes only decide who reads nearby.
pub(super) async fn divide(client: &TxnClient, rows: &Span, at: Timestamp) -> KvResult<Shares> {
    let nodes = client.nodes().await?;
    let threads = client.config().own_scans_max.clamp(1, THREADS_MAX);
    let (pieces, mut shares) = (client.router().pieces(rows).await?, Shares::new());

    for (span, route) in &pieces {
        let live = nodes.iter().filter(|node| node.is_live).map(|node| node.descriptor.node);
        let holders = live.filter(|node| route.descriptor.replica_on(*node).is_some());
        let parts: Vec<(NodeId, usize)> =
            holders.flat_map(|node| (0..threads).map(move |thread| (node, thread))).collect();

        let mut bounds = vec![span.start.clone()];
        if pieces.len() <= CUT_SPANS_MAX {
            bounds.extend(cuts(client, span, at, parts.len() * STRETCHES).await);
        }
        bounds.push(span.end.clone());
        for pair in bounds.windows(2) {
            let least = parts
                .iter()
                .copied()
                .min_by_key(|part| (shares.get(part).map_or(0, Vec::len), part.1));
            shares
                .entry(least.unwrap_or((client.node(), 0)))
                .or_default()
                .push((pair[0].clone(), pair[1].clone()));
        }
    }
    Ok(shares)
}

/// Ascending keys within a span; none if its range does not answer.
async fn cuts(client: &TxnClient, span: &Span, at: Timestamp, parts: usize) -> Vec<Key> {
    let request = ScanRequest {
        span: span.clone(),
        reverse: false,
        at: ReadAt::Snapshot(at),
        limit_rows: 1,
        limit_bytes: 1,
        fragment: None,
        parts: parts as u32,
    };
    match client.admin_at(&span.start, RangeOp::Scan(request)).await {
        Ok(RangeResponse::Scan(page)) => page.cuts,
        _ => Vec::new(),
    }
}
