//! Compares the replicas of ranges.
//!
//! **All replicas hold the same rows at one timestamp.** Each answers a follower read, which waits until it has applied
//! everything up to there. So neither writers nor a replica that lags make a difference.

use super::TxnClient;
use crate::backoff::{Backoff, within};
use crate::meta_client::mismatch;
use crate::sender::Failed;
use base::api::scan::{ScanRequest, ScanResponse};
use base::api::{RangeOp, RangeRequest, RangeResponse, ReadAt};
use base::{Key, KvError, KvResult, NodeId, RangeDescriptor, RangeId, Span, Timestamp};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// How much of each replica is compared at a time.
const PAGE_BYTES: u64 = 1 << 20;

/// The comparison of one page.
#[derive(Debug)]
pub struct ReplicaComparison {
    pub range: RangeId,
    pub leader: NodeId,
    /// The keys under which a follower holds something else than the leader.
    pub differences: Vec<(NodeId, Key)>,
    /// The followers that could not be read.
    pub failures: Vec<(NodeId, KvError)>,
    /// What is still to be compared.
    pub resume: Option<Span>,
}

impl TxnClient {
    /// Compares the first page of a span on all voters and non-voters, apart from the followers on `skipped` nodes.
    pub async fn compare_replicas(
        &self,
        span: &Span,
        at: Timestamp,
        skipped: &BTreeSet<NodeId>,
    ) -> KvResult<ReplicaComparison> {
        let (mut recuts, mut failures) = (Backoff::default(), Backoff::default());
        loop {
            let route = self.core.router.lookup(&span.start).await?;
            let scan = |_| scan_of(span, ReadAt::Snapshot(at));
            let sent = match self.core.send(route, self.patient(), scan).await {
                Ok(sent) => sent,
                Err(Failed::Recut { .. }) => {
                    recuts.recut(&self.core.env).await?;
                    continue;
                }
                Err(Failed::Error { error, .. }) => return Err(error),
            };
            let RangeResponse::Scan(page) = sent.response else { return Err(mismatch("a scan")) };

            // The request has told the router of any change of members.
            let route = self.core.router.lookup(&span.start).await?;
            let (mut pages, mut failed) = (Vec::new(), Vec::new());
            let holders: Vec<NodeId> =
                route.descriptor.voters().chain(route.descriptor.non_voters()).collect();
            for node in holders {
                if node != sent.node && !skipped.contains(&node) {
                    match self.scan_follower(&route.descriptor, node, span, at).await {
                        Ok(page) => pages.push((node, page)),
                        Err(error) => failed.push((node, error)),
                    }
                }
            }

            // A replica may be moving or restarting.
            if let Some((_, error)) = failed.first()
                && failures.wait(&self.core.env, false, error).await.is_ok()
            {
                continue;
            }

            // Pages end at different keys: the shortest one counts.
            let rests = pages.iter().map(|(_, page)| &page.resume).chain([&page.resume]).flatten();
            let resume = rests.min_by_key(|rest| &rest.start).cloned();
            let end = resume.as_ref().map_or(&span.end, |rest| &rest.start);
            let differences = pages.iter().flat_map(|(node, other)| {
                differing_keys(&page, other, end).into_iter().map(|key| (*node, key))
            });
            return Ok(ReplicaComparison {
                range: sent.range,
                leader: sent.node,
                differences: differences.collect(),
                failures: failed,
                resume,
            });
        }
    }

    async fn scan_follower(
        &self,
        descriptor: &RangeDescriptor,
        node: NodeId,
        span: &Span,
        at: Timestamp,
    ) -> KvResult<ScanResponse> {
        let env = &self.core.env;
        let request = RangeRequest {
            range: descriptor.range,
            epoch: descriptor.epoch,
            txn: None,
            timeout_ms: env.config.outage.as_millis() as u64,
            body: scan_of(span, ReadAt::Follower(at)),
        };

        let answer =
            within(&*env.clock, env.config.outage, env.transport.send_range(node, request));
        match answer.await.ok_or(KvError::Unreachable { node, maybe_sent: true })?? {
            RangeResponse::Scan(page) => Ok(page),
            _ => Err(mismatch("a scan")),
        }
    }
}

fn scan_of(span: &Span, at: ReadAt) -> RangeOp {
    RangeOp::Scan(ScanRequest {
        span: span.clone(),
        reverse: false,
        at,
        limit_rows: 0,
        limit_bytes: PAGE_BYTES,
        fragment: None,
        parts: 0,
    })
}

/// The keys below `end` that only one of two pages has, or that have different values.
fn differing_keys(a: &ScanResponse, b: &ScanResponse, end: &Key) -> Vec<Key> {
    let mut values: BTreeMap<&Key, [Option<&Bytes>; 2]> = BTreeMap::new();
    for (side, page) in [a, b].into_iter().enumerate() {
        for (key, value) in page.rows.iter().filter(|(key, _)| key < end) {
            values.entry(key).or_default()[side] = Some(&value.0);
        }
    }
    values.into_iter().filter(|(_, [a, b])| a != b).map(|(key, _)| key.clone()).collect()
}
