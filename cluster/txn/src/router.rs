//! Finds the range that holds a key, and the node that leads it. The answers come from a cache,
//! which meta and the ranges themselves correct.

use crate::backoff::Backoff;
use crate::client::TxnEnv;
use crate::meta_client::{MetaClient, mismatch};
use crate::range_map::RangeMap;
use base::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use base::range_listing::{RangeListing, SpanDetail};
use base::zoo::Bug;
use base::{
    BoxFuture, Key, KvError, KvResult, NodeId, RangeDescriptor, RangeId, ReplicaKind, Span,
};
use parking_lot::RwLock;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// After so many misses just behind a cached span, scans are taken to be under way.
const PREFETCH_AFTER: u32 = 8;
const PREFETCHED_RANGES: u64 = 256;

/// A range as the router knows it. This may be outdated: then the range refuses the request and
/// returns its new descriptor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The last known descriptor of the range.
    pub descriptor: RangeDescriptor,
    /// The node believed to lead.
    pub leader: Option<NodeId>,
}

impl Route {
    /// The node to try first: the known leader, or this node if it may lead, or any voter.
    pub fn first_target(&self, own: NodeId) -> Option<NodeId> {
        let may_lead = |node: NodeId| self.voters().any(|voter| voter == node);
        self.leader.or_else(|| may_lead(own).then_some(own)).or_else(|| self.voters().next())
    }

    /// The node to try after one that does not lead.
    pub(crate) fn target_after(&self, node: NodeId) -> Option<NodeId> {
        let mut behind = self.voters().skip_while(|voter| *voter != node).skip(1);
        behind.next().or_else(|| self.voters().next())
    }

    /// The nodes that may lead the range.
    pub(crate) fn voters(&self) -> impl Iterator<Item = NodeId> {
        let replicas = self.descriptor.replicas.iter();
        replicas.filter(|replica| replica.kind == ReplicaKind::Voter).map(|replica| replica.node)
    }
}

/// The cache of ranges, and the client that fills it.
pub struct Router {
    env: Arc<TxnEnv>,
    meta: Arc<MetaClient>,
    map: RwLock<RangeMap>,
    /// Since the last prefetch that was of no use.
    sequential_misses: AtomicU32,
}

impl Router {
    pub(crate) fn new(env: Arc<TxnEnv>, meta: Arc<MetaClient>) -> Router {
        Router { env, meta, map: RwLock::default(), sequential_misses: AtomicU32::new(0) }
    }

    /// The range that holds a key, if it is in the cache.
    pub fn cached(&self, key: &[u8]) -> Option<Arc<Route>> {
        self.map.read().get(key).cloned()
    }

    /// The same for the keys just below a bound.
    pub(crate) fn cached_before(&self, bound: &[u8]) -> Option<Arc<Route>> {
        self.map.read().get_before(bound).cloned()
    }

    /// The range that holds a key, from the cache or from meta.
    pub async fn lookup(&self, key: &Key) -> KvResult<Arc<Route>> {
        let mut backoff = Backoff::default();
        loop {
            if let Some(route) = self.cached(key) {
                return Ok(route);
            }
            self.fetch_missing(key).await?;
            if let Some(route) = self.cached(key) {
                return Ok(route);
            }

            // The cache knows of a split that meta has not heard of yet, so meta's answer was not
            // accepted.
            let why = KvError::Unavailable(format!("no range is known to hold {key}"));
            backoff.wait(&self.env, false, &why).await?;
        }
    }

    #[inline(never)]
    fn fetch_missing<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, KvResult<()>> {
        Box::pin(async move {
            let is_scan = self.cached_before(key).is_some()
                && self.sequential_misses.fetch_add(1, Ordering::Relaxed) >= PREFETCH_AFTER;
            if is_scan {
                let request = MetaRequest::Ranges { from: key.clone(), limit: PREFETCHED_RANGES };
                let mut added = 0;
                for status in self.fetch(request).await? {
                    added += usize::from(
                        self.map.write().insert_if_unknown(status.descriptor, status.leader),
                    );
                }

                if added <= 1 {
                    self.sequential_misses.store(0, Ordering::Relaxed);
                }
                if self.cached(key).is_some() {
                    return Ok(());
                }
            }
            self.refresh(key).await
        })
    }

    /// All ranges as meta knows them, in the order of their lowest keys. The cache has no part in it.
    #[inline(never)]
    pub fn list(&self, detail: SpanDetail) -> BoxFuture<'_, KvResult<Vec<RangeStatus>>> {
        Box::pin(async move {
            let mut listing = RangeListing::new(detail);
            while let Some(request) = listing.next_request() {
                listing.add(self.meta.call(request).await?)?;
            }
            Ok(listing.finish())
        })
    }

    /// The range that holds the last keys of a span.
    pub async fn lookup_last(&self, span: &Span) -> KvResult<Arc<Route>> {
        if let Some(route) = self.cached_before(&span.end) {
            return Ok(route);
        }
        let last = self.pieces(span).await?.pop().map(|(_, route)| route);
        last.ok_or_else(|| KvError::Fatal(format!("span {span} is empty")))
    }

    /// Cuts a span wherever its owner changes. The pieces come in key order, and a range may own several.
    pub async fn pieces(&self, span: &Span) -> KvResult<Vec<(Span, Arc<Route>)>> {
        let mut pieces = Vec::new();
        let mut from = span.start.clone();
        while from < span.end {
            let route = self.lookup(&from).await?;
            let owned = route.descriptor.spans.span_of(&from).unwrap_or(span);
            let end = owned.end.clone().min(span.end.clone());
            // A range may have absorbed the one before it since that was cached, so its own start says nothing.
            if Bug::PiecesOverlap.is_planted() {
                from = owned.intersect(span).start;
            }
            pieces.push((Span::new(from, end.clone()), route));
            from = end;
        }
        Ok(pieces)
    }

    /// The ranges that a span overlaps, each once, in the order of their first keys in it.
    pub async fn ranges(&self, span: &Span) -> KvResult<Vec<Arc<Route>>> {
        let routes = self.pieces(span).await?.into_iter().map(|(_, route)| route);
        let mut seen = BTreeSet::new();
        Ok(routes.filter(|route| seen.insert(route.descriptor.range)).collect())
    }

    /// The range with this id, from the cache or from meta.
    pub async fn find(&self, range: RangeId) -> KvResult<Arc<Route>> {
        if let Some(route) = self.map.read().find(range) {
            return Ok(route.clone());
        }

        let request = MetaRequest::RangePage { from: range, limit: 1, detail: SpanDetail::All };
        for status in self.fetch(request).await? {
            self.insert(status.descriptor, status.leader);
        }
        self.map.read().find(range).cloned().ok_or(KvError::RangeNotFound(range))
    }

    /// Adds a descriptor that a range or meta has returned.
    pub fn insert(&self, descriptor: RangeDescriptor, leader: Option<NodeId>) {
        self.map.write().insert(descriptor, leader);
    }

    /// Records the leader of a range.
    pub(crate) fn set_leader(&self, of: &Route, leader: Option<NodeId>) {
        self.map.write().set_leader(of, leader);
    }

    /// Asks meta for the range of a key and updates the cache.
    pub async fn refresh(&self, key: &Key) -> KvResult<()> {
        for status in self.fetch(MetaRequest::Lookup { key: key.clone() }).await? {
            self.insert(status.descriptor, status.leader);
        }
        Ok(())
    }

    /// Forgets all ranges. They are asked for again when they are needed.
    pub fn clear(&self) {
        self.map.write().clear();
        self.sequential_misses.store(0, Ordering::Relaxed);
    }

    /// Sends a lookup to meta.
    #[inline(never)]
    fn fetch(&self, request: MetaRequest) -> BoxFuture<'_, KvResult<Vec<RangeStatus>>> {
        Box::pin(async move {
            match self.meta.call(request).await? {
                MetaResponse::Ranges(ranges) | MetaResponse::RangePage { ranges, .. } => Ok(ranges),
                _ => Err(mismatch("a lookup of ranges")),
            }
        })
    }
}
