//! Cleanup after the decision about a transaction, in the background:
//!
//! 1. write the decision into the record;
//! 2. turn all intents into versions, or remove them;
//! 3. remove the record.
//!
//! **The order matters.** If intents were resolved while the record still says STAGING, another
//! transaction would find them missing and could conclude that the transaction was never complete.
//! And the record must exist as long as any intent refers to it.
//!
//! Meanwhile a commit is announced to its ranges, which release its locks at once
//! (`docs/design/transactions.md#announced-commits`). Small transactions share their commands ([`super::batches`]).
//!
//! Cleanup may fail at any point. Transactions that find the remaining intents do the rest.

use super::batches;
use super::job::CommitJob;
use super::large_values::{ChunkWaiter, is_chunk};
use crate::backoff::Backoff;
use crate::client::{Core, fate};
use crate::meta_client::mismatch;
use crate::release::{self, Release};
use crate::sender::{Attempt, Failed, SendOptions, Sent};
use base::api::cleanup::CleanupStep;
use base::api::end_txn::{EndTxnAction, EndTxnRequest};
use base::api::resolve::{ResolvePageRequest, ResolveRequest};
use base::api::{RangeOp, RangeResponse, TxnAnchor, TxnStatus};
use base::layout::INDEX_PREFIX_LEN;
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp, TxnId};
use futures::future::{join, join_all};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Most spans in a record that is too small for all keys.
const RECORD_SPANS: usize = 256;

/// After a load its table is often read at once. Reads take its intents for rows, so resolving them can wait.
const PAUSE_AFTER_LOAD: Duration = Duration::from_millis(500);

/// With so many keys the cleanup computes for long.
const MANY_KEYS: usize = 4_096;

/// A transaction with no more keys is cleaned up together with others.
const FEW_KEYS: usize = 64;

/// A change of a range refuses a whole batch. Its steps would flood the log if each then went by itself.
const BATCH_ATTEMPTS: usize = 3;

/// The decision about a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) enum Verdict {
    /// Committed at this timestamp.
    Commit(Timestamp),
    /// Committed, and the record says so already.
    Committed(Timestamp),
    /// Aborted, unless the record says that it was committed.
    Abort,
}

/// Identifies a transaction's record in requests.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) anchor: TxnAnchor,
    /// No intent of the transaction is older.
    pub(super) begun: Timestamp,
    /// Cover the intents whose keys are not known any more.
    pub(super) spans: Vec<Span>,
}

impl CommitJob {
    /// Cleans up in the background. Also releases the locks on keys without an intent; resolving an
    /// intent releases the lock on its key.
    pub(super) fn finish_in_background(&self, record: Record, keys: Vec<Key>, verdict: Verdict) {
        self.release_in_background(self.locks.keys_besides(&keys));
        finish_later(&self.core, record, keys, verdict, self.chunk_waiter.clone());
    }
}

/// Cleans up in the background, under all these sorted keys.
pub(super) fn finish_later(
    core: &Arc<Core>,
    record: Record,
    keys: Vec<Key>,
    verdict: Verdict,
    waiter: Option<ChunkWaiter>,
) {
    let (own_core, txn) = (core.clone(), record.anchor.txn);
    let is_long = keys.len() >= MANY_KEYS || !record.spans.is_empty();
    if let Verdict::Commit(ts) | Verdict::Committed(ts) = verdict {
        core.unresolved.lock().insert(txn, ts);
    }

    // What has spilled is resolved at a pace for which nobody should wait.
    let running = (record.spans.is_empty() && is_resolved_by_span(core, keys.len()))
        .then(|| core.span_resolutions.begin(&split_runs(core, &keys).1));

    let work = Box::pin(async move {
        let _running = running;
        let finished = match verdict {
            Verdict::Commit(ts) | Verdict::Committed(ts) if !is_long => {
                let cleanup = finish_announced(&own_core, record, &keys, verdict, waiter);
                join(announce(&own_core, txn, &keys, ts), cleanup).await.1
            }
            _ => finish(&own_core, record, &keys, verdict, waiter).await,
        };
        own_core.unresolved.lock().remove(&txn);
        if let Err(error) = finished {
            tracing::debug!(%txn, %error, "cleanup is left to others");
            // They meet the locks first, and could only wait for them.
            release::run(&own_core, Release { txn, keys }).await;
        }
    });

    // Ranges of this node resolve the intents in this task.
    if is_long { core.env.clock.spawn_long(work) } else { core.env.clock.spawn(work) }
}

/// Tells the ranges that the transaction is committed. Where that fails, the resolution releases the locks.
async fn announce(core: &Core, txn: TxnId, keys: &[Key], ts: Timestamp) {
    let sending = SendOptions::to_each_range(txn, core.env.config.outage);
    let make = |_: &[Key], _: Attempt| RangeOp::Committed(ts);
    core.scatter(keys.to_vec(), sending, make).await;
}

/// Cleans up after a commit for which no lock waits.
async fn finish_announced(
    core: &Arc<Core>,
    record: Record,
    keys: &[Key],
    verdict: Verdict,
    waiter: Option<ChunkWaiter>,
) -> KvResult<()> {
    if keys.len() <= FEW_KEYS && !Bug::ResolveBeforeRecord.is_planted() {
        let begun = core.env.clock.now();
        for _ in 0..BATCH_ATTEMPTS {
            if finish_in_batches(core, &record, keys, verdict).await.is_some() {
                return Ok(());
            }
            if core.env.clock.now().since(begun) >= core.env.config.outage {
                break;
            }
        }
    }
    Box::pin(finish(core, record, keys, verdict, waiter)).await
}

/// The short way for a small transaction that has committed. `None` if a step is left: all can be repeated.
async fn finish_in_batches(
    core: &Arc<Core>,
    record: &Record,
    keys: &[Key],
    verdict: Verdict,
) -> Option<()> {
    let (Verdict::Commit(ts) | Verdict::Committed(ts)) = verdict else { return None };
    let (Record { anchor, begun, .. }, status) = (record, TxnStatus::Committed(ts));
    let end = |action| {
        CleanupStep::EndTxn(EndTxnRequest { anchor: anchor.clone(), begun: *begun, action })
    };

    let (route, mut rest) = (core.router.lookup(&anchor.anchor).await.ok()?, keys.to_vec());
    if matches!(verdict, Verdict::Commit(_)) {
        // The decision resolves only keys that it names, so no span may stand for them. The STAGING record had room for all.
        let action = EndTxnAction::Commit { ts, keys: keys.to_vec(), spans: Vec::new() };
        let decision = batches::send(core, route.clone(), end(action));
        decision.await.ok().filter(|recorded| *recorded == status)?;
        rest.retain(|key| !route.descriptor.contains(key));
    }

    let resolves = core.cut(rest).await.ok()?.into_iter().map(|(route, keys)| {
        let request = ResolveRequest { txn: anchor.txn, status, keys, spans: Vec::new() };
        batches::send(core, route, CleanupStep::Resolve(request))
    });
    let is_resolved = join_all(resolves).await.iter().all(Result::is_ok);
    is_resolved.then(|| drop(batches::send(core, route, end(EndTxnAction::Forget))))
}

/// Carries out the cleanup; see the module for its order.
async fn finish(
    core: &Arc<Core>,
    mut record: Record,
    keys: &[Key],
    verdict: Verdict,
    waiter: Option<ChunkWaiter>,
) -> KvResult<()> {
    let action = match verdict {
        Verdict::Commit(ts) => Some(commit(core, &record, ts, keys)),
        // The record says this already.
        Verdict::Committed(_) => None,
        Verdict::Abort => Some(EndTxnAction::Abort),
    };

    if let Verdict::Commit(ts) = verdict
        && Bug::ResolveBeforeRecord.is_planted()
    {
        resolve(core, record.anchor.txn, keys, TxnStatus::Committed(ts)).await?;
    }

    let recorded = match action {
        Some(action) => Some(end_txn(core, &record, action).await?),
        None => None,
    };

    let status = match (recorded, verdict) {
        (Some(TxnStatus::Committed(ts)), _) | (None, Verdict::Committed(ts)) => {
            TxnStatus::Committed(ts)
        }
        (Some(TxnStatus::Aborted), Verdict::Abort) => TxnStatus::Aborted,
        (status, _) => {
            // The record contradicts the decision. Touch no intent: their transactions will be
            // decided by the record.
            tracing::error!(txn = %record.anchor.txn, ?status, ?verdict, "a decision was not kept");
            core.contradicted_commits.fetch_add(1, Ordering::Relaxed);
            return Ok(());
        }
    };

    let pause = if record.spans.is_empty() { Duration::ZERO } else { PAUSE_AFTER_LOAD };
    let mut single = Vec::new();
    if !is_resolved_by_span(core, keys.len()) {
        single.extend_from_slice(keys);
    } else {
        // A span must not reach across ranges in which nothing was written.
        for (_, neighbours) in core.runs(keys.to_vec()).await? {
            let (few, runs) = split_runs(core, &neighbours);
            single.extend(few);

            // Secondary indexes go first: there the next commit's intents are likely to come between ours.
            record.spans.extend(runs.into_iter().rev());
        }
    }
    resolve(core, record.anchor.txn, &single, status).await?;

    if let Some(_waiter) = waiter {
        let spans = record.spans.extract_if(.., |span| is_chunk(&span.start)).collect();
        resolve_spans(core, &Record { spans, ..record.clone() }, status, Duration::ZERO).await?;
    }
    resolve_spans(core, &record, status, pause).await?;

    // No intent refers to the record any more.
    end_txn(core, &record, EndTxnAction::Forget).await?;
    Ok(())
}

/// Resolves the intents under all keys.
async fn resolve(core: &Arc<Core>, txn: TxnId, keys: &[Key], status: TxnStatus) -> KvResult<()> {
    let sending = SendOptions::to_each_range(txn, core.env.config.outage);
    let make = |keys: &[Key], _: Attempt| {
        let (keys, spans) = (keys.to_vec(), Vec::new());
        RangeOp::Resolve(ResolveRequest { txn, status, keys, spans })
    };
    core.scatter(keys.to_vec(), sending, make).await.complete().map(drop)
}

/// True for so many keys of one index.
pub(super) fn is_resolved_by_span(core: &Core, keys: usize) -> bool {
    keys >= core.env.config.command_intents_max / 2
}

/// Replaces the sorted keys of each index that has many by a span. Its resolution neither logs nor deletes single keys.
fn split_runs(core: &Core, keys: &[Key]) -> (Vec<Key>, Vec<Span>) {
    let (mut single, mut runs) = (Vec::new(), Vec::new());
    for run in keys.chunk_by(|a, b| a.get(..INDEX_PREFIX_LEN) == b.get(..INDEX_PREFIX_LEN)) {
        match run {
            [first, .., last] if is_resolved_by_span(core, run.len()) => {
                runs.push(Span::new(first.clone(), last.after()))
            }
            _ => single.extend_from_slice(run),
        }
    }
    (single, runs)
}

/// Resolves the intents in the record's spans, on all nodes at once.
pub(super) async fn resolve_spans(
    core: &Arc<Core>,
    record: &Record,
    status: TxnStatus,
    pause: Duration,
) -> KvResult<()> {
    if !record.spans.is_empty() && !pause.is_zero() {
        core.env.clock.sleep(pause).await;
    }

    let mut by_leader: BTreeMap<_, Vec<Span>> = BTreeMap::new();
    for span in &record.spans {
        for (piece, route) in core.router.pieces(span).await? {
            by_leader.entry(route.leader).or_default().push(piece);
        }
    }
    let resolve = |spans| resolve_pages(core, record.anchor.txn, status, spans);
    let nodes: Vec<_> = by_leader.into_values().map(resolve).collect();
    join_all(nodes).await.into_iter().collect()
}

/// Resolves some spans page by page. Their leaders set the pace.
async fn resolve_pages(
    core: &Core,
    txn: TxnId,
    status: TxnStatus,
    spans: Vec<Span>,
) -> KvResult<()> {
    let sending = SendOptions::new(Some(txn), core.env.config.outage);
    for span in spans {
        let mut next = Some(span.start.clone());
        while let Some(start) = next {
            let rest = Span::new(start.clone(), span.end.clone());
            let make = |_: &[Key], _: Attempt| {
                RangeOp::ResolvePage(ResolvePageRequest { txn, status, span: rest.clone() })
            };

            next = match core.scatter(vec![start], sending, make).await.complete()?.pop() {
                Some((_, Sent { response: RangeResponse::Gc(page), .. })) => page.next,
                _ => return Err(mismatch("a page of intents")),
            };
        }
    }
    Ok(())
}

/// The request to commit a transaction that wrote these sorted keys. The record lists the keys if
/// there is room for them. Otherwise it lists spans that cover them.
pub(super) fn commit(core: &Core, record: &Record, ts: Timestamp, keys: &[Key]) -> EndTxnAction {
    let (single, mut spans) = split_runs(core, keys);
    let bounds: usize = spans.iter().map(|span| span.start.len() + span.end.len()).sum();
    spans.extend_from_slice(&record.spans);
    if record_bytes(&single) + bounds <= core.env.config.record_bytes_max {
        return EndTxnAction::Commit { ts, keys: single, spans };
    }

    let longest = keys.iter().map(|key| key.len()).max().unwrap_or_default();
    let room = core.env.config.record_bytes_max / (2 * longest + 1);
    let runs = keys.chunks(keys.len().div_ceil(room.clamp(1, RECORD_SPANS)));
    let cover = |run: &[Key]| Some(Span::new(run.first()?.clone(), run.last()?.after()));
    let spans = runs.filter_map(cover).chain(record.spans.iter().cloned()).collect();
    EndTxnAction::Commit { ts, keys: Vec::new(), spans }
}

/// Number of bytes of the keys in a record.
pub(super) fn record_bytes(keys: &[Key]) -> usize {
    keys.iter().map(|key| key.len()).sum()
}

/// Sends a decision to the record's range. The error `TxnForgotten` means that there is no record and
/// never will be, and that this call has not written one.
pub(super) async fn end_txn(
    core: &Core,
    record: &Record,
    action: EndTxnAction,
) -> KvResult<TxnStatus> {
    let Record { anchor, begun, .. } = record;
    let sending = SendOptions::new(Some(anchor.txn), core.env.config.outage);
    let (mut backoff, mut was_sent) = (Backoff::default(), false);
    loop {
        let route = core.router.lookup(&anchor.anchor).await?;
        let make = |_: Attempt| {
            let (anchor, action) = (anchor.clone(), action.clone());
            RangeOp::EndTxn(EndTxnRequest { anchor, begun: *begun, action })
        };
        match core.send(route, sending, make).await {
            Ok(sent) => match sent.response {
                RangeResponse::EndTxn(response) => return Ok(response.status),
                _ => return Err(mismatch("the end of a transaction")),
            },
            Err(Failed::Recut { maybe_done }) => {
                was_sent |= maybe_done;
                backoff.recut(&core.env).await?;
            }
            // The record may be missing because an earlier attempt has decided and other
            // transactions have cleaned up.
            Err(Failed::Error { error, maybe_done }) => {
                return Err(fate(error, maybe_done || was_sent));
            }
        }
    }
}
