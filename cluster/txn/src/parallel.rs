//! Reads that tasks on all nodes make for one statement (`docs/design/queries.md#parallel-joins`).
//!
//! **A task reads the statement's snapshot as a stranger.** So it may only read where the transaction has written nothing.

use crate::backoff::Backoff;
use crate::client::TxnClient;
use crate::meta_client::mismatch;
use crate::router::Route;
use crate::sender::{Failed, SendOptions};
use crate::snapshots::PinnedSnapshot;
use crate::stretches::part_at;
use crate::txn::{Isolation, Txn};
use base::api::scan::ScanRequest;
use base::api::{RangeOp, RangeResponse, ReadAt};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvResult, NodeId, Span, Timestamp};
use futures::stream::{StreamExt, iter};
use std::sync::Arc;

/// A range cuts by the distance of its keys. Where they lie in clusters, each round looks one level deeper.
const ROUNDS: usize = 4;

/// Most bytes that are read to see whether a piece is worth cutting.
const PROBE_BYTES: u64 = 32 << 10;

/// How finely spans are cut.
#[derive(Clone, Copy, Debug)]
pub struct Division {
    /// About so many parts in all.
    pub parts: usize,
    /// What one range holds of a span falls into a multiple of this.
    pub multiple: usize,
    /// It stays whole unless it has more rows.
    pub rows_min: u64,
}

/// A statement's snapshot, for its tasks.
pub struct SharedSnapshot(PinnedSnapshot);

impl SharedSnapshot {
    /// True if a task sees in this span what the transaction does.
    pub fn covers(txn: &Txn, span: &Span) -> bool {
        let is_untouched = txn.reads_for.is_none() && !txn.has_touched(span);
        is_untouched || Bug::TaskMissesOwnWrites.is_planted()
    }

    #[inline(never)]
    pub fn of(txn: &mut Txn) -> BoxFuture<'_, KvResult<SharedSnapshot>> {
        Box::pin(async move {
            txn.confirm().await?;
            txn.used.is_bulk = true;
            let ts = txn.snapshot().await?;
            Ok(SharedSnapshot(txn.pin(ts)))
        })
    }

    pub fn ts(&self) -> Timestamp {
        self.0.ts
    }

    /// What tasks read counts as read by the transaction.
    pub async fn note_read(txn: &mut Txn, span: &Span) -> KvResult<()> {
        if !Bug::TaskReadsNotNoted.is_planted() {
            txn.note_read(span);
        }
        for route in txn.core.router.ranges(span).await? {
            txn.count_read(route.descriptor.range, route.leader.unwrap_or(NodeId(0)));
        }
        Ok(())
    }
}

impl TxnClient {
    /// Tasks of one statement that a node runs at once.
    pub fn tasks_max(&self) -> usize {
        self.core.env.config.own_scans_max.max(1)
    }

    /// What a task reads through.
    pub fn begin_task(&self, snapshot: Timestamp, follower_reads: bool) -> Txn {
        let mut txn = self.begin(Isolation::RepeatableRead, true);
        if !Bug::TaskDrawsSnapshot.is_planted() {
            txn.set_snapshot(snapshot);
        }
        txn.set_follower_reads(follower_reads);
        txn.used.is_bulk = true;
        txn
    }

    /// The nodes that hold a key, as far as the router knows. The leader comes first.
    pub fn holders(&self, key: &Key) -> Vec<NodeId> {
        let Some(route) = self.core.router.cached(key) else { return Vec::new() };
        let followers = route.voters().filter(|node| route.leader != Some(*node));
        route.leader.into_iter().chain(followers).collect()
    }

    /// Keys that divide spans, ascending: the bounds of ranges, and keys of rows within them.
    #[inline(never)]
    pub fn cut_keys(
        &self,
        spans: Vec<Span>,
        at: Timestamp,
        division: Division,
    ) -> BoxFuture<'_, KvResult<Vec<Key>>> {
        Box::pin(async move {
            let mut backoff = Backoff::default();
            loop {
                match self.try_cut(&spans, at, division).await {
                    Ok(cuts) => return Ok(cuts),
                    Err(Failed::Recut { .. }) => backoff.recut(&self.core.env).await?,
                    Err(Failed::Error { error, .. }) => return Err(error),
                }
            }
        })
    }

    async fn try_cut(
        &self,
        spans: &[Span],
        at: Timestamp,
        division: Division,
    ) -> Result<Vec<Key>, Failed> {
        let (mut cuts, mut pieces) = (Vec::new(), Vec::new());
        for span in spans {
            let own = self.core.router.pieces(span).await;
            let own = own.map_err(|error| Failed::Error { error, maybe_done: false })?;
            cuts.extend(own.iter().skip(1).map(|(piece, _)| piece.start.clone()));
            pieces.extend(own);
        }

        let share = |parts: usize, among: usize| {
            parts.div_ceil(among.max(1)).next_multiple_of(division.multiple)
        };
        let parts = share(division.parts, pieces.len());
        let enough = 2 * parts * pieces.len();
        let mut open: Vec<_> =
            pieces.into_iter().map(|(span, route)| (span, route, parts)).collect();
        open.retain(|_| parts > 1);

        for _ in 0..ROUNDS {
            let mut probes = Vec::new();
            for (span, route, parts) in &open {
                probes.push(self.cut_piece(
                    span.clone(),
                    route.clone(),
                    at,
                    Division { parts: *parts, ..division },
                ));
            }
            let answers: Vec<_> =
                iter(probes).buffered(self.core.env.config.parallelism).collect().await;

            for ((span, route, parts), found) in std::mem::take(&mut open).into_iter().zip(answers)
            {
                let found = part_at(span, found?);
                cuts.extend(found.iter().skip(1).map(|part| part.start.clone()));
                if (2..parts).contains(&found.len()) && cuts.len() < enough {
                    let parts = share(parts, found.len());
                    open.extend(found.into_iter().map(|span| (span, route.clone(), parts)));
                }
            }
        }
        cuts.sort();
        cuts.dedup();
        Ok(cuts)
    }

    /// A range cuts what a page leaves unread.
    async fn cut_piece(
        &self,
        span: Span,
        route: Arc<Route>,
        at: Timestamp,
        division: Division,
    ) -> Result<Vec<Key>, Failed> {
        let request = ScanRequest {
            span,
            reverse: false,
            at: ReadAt::Snapshot(at),
            limit_rows: division.rows_min.max(1),
            limit_bytes: PROBE_BYTES,
            fragment: None,
            parts: division.parts as u32,
        };

        let sending = SendOptions::new(None, self.core.env.config.outage);
        match self.core.send(route, sending, |_| RangeOp::Scan(request.clone())).await?.response {
            RangeResponse::Scan(page) => Ok(page.cuts),
            _ => Err(Failed::Error { error: mismatch("a scan"), maybe_done: false }),
        }
    }
}
