//! Moves a snapshot forward: checks that everything that was read would be the same at a later
//! timestamp.

use crate::backoff::Backoff;
use crate::client::Core;
use crate::read_set::ReadSet;
use crate::router::Route;
use crate::scatter::by_range;
use crate::sender::{Failed, SendOptions};
use base::api::refresh::RefreshRequest;
use base::api::{RangeOp, RangeResponse};
use base::{KvError, KvResult, Span, Timestamp};
use futures::stream::{StreamExt, iter};
use std::sync::Arc;

/// Like [`run`], for all that a SERIALIZABLE transaction has read. Fails with `ReadConflict`.
pub(crate) async fn check(
    core: &Core,
    sending: SendOptions,
    reads: &ReadSet,
    from: Timestamp,
    to: Timestamp,
) -> KvResult<()> {
    let mut spans = reads.spans();
    spans.retain(|span| !core.is_leased(span, from, to));
    let refreshed = run(core, sending, spans, from, to).await;
    refreshed.map_err(|error| match error {
        KvError::WriteConflict { key, newer } => KvError::ReadConflict { key, newer },
        // Two commits have each read what the other writes.
        KvError::Deadlock { .. } => KvError::ReadConflict { key: Default::default(), newer: to },
        other => other,
    })
}

/// Checks that the spans are the same at `to` as at `from`, and prevents later writes in between.
/// Fails with `WriteConflict` if they have changed.
pub(crate) async fn run(
    core: &Core,
    sending: SendOptions,
    spans: Vec<Span>,
    from: Timestamp,
    to: Timestamp,
) -> KvResult<()> {
    // Only the leader can prevent later writes, unless it has closed the timestamp.
    let sending = SendOptions { any_replica: false, ..sending };
    let make = |spans| RangeOp::Refresh(RefreshRequest { spans, from, to });
    send_spans(core, sending, spans, &make).await.map(drop)
}

/// Sends each range a request for its parts of some sorted spans.
pub(crate) async fn send_spans(
    core: &Core,
    sending: SendOptions,
    mut spans: Vec<Span>,
    make: &(dyn Fn(Vec<Span>) -> RangeOp + Sync),
) -> KvResult<Vec<RangeResponse>> {
    let (mut answers, mut backoff) = (Vec::new(), Backoff::default());
    while !spans.is_empty() {
        let groups = cut_spans(core, std::mem::take(&mut spans)).await?;

        let sends = groups.into_iter().map(|(route, part)| async move {
            let result = core.send(route, sending, |_| make(part.clone())).await;
            (part, result)
        });
        let results: Vec<_> = iter(sends).buffered(core.env.config.parallelism).collect().await;

        for (part, result) in results {
            match result {
                Ok(sent) => answers.push(sent.response),

                // The range was split: divide these spans again.
                Err(Failed::Recut { .. }) => spans.extend(part),
                Err(Failed::Error { error, .. }) => return Err(error),
            }
        }

        if !spans.is_empty() {
            spans.sort_by(|a, b| a.start.cmp(&b.start));
            backoff.recut(&core.env).await?;
        }
    }
    Ok(answers)
}

/// Divides spans at the bounds of ranges, and groups the pieces by range.
async fn cut_spans(core: &Core, spans: Vec<Span>) -> KvResult<Vec<(Arc<Route>, Vec<Span>)>> {
    let mut groups: Vec<(Arc<Route>, Vec<Span>)> = Vec::new();
    for span in spans {
        for (piece, route) in core.router.pieces(&span).await? {
            match groups.last_mut() {
                Some((last, pieces)) if Arc::ptr_eq(last, &route) => pieces.push(piece),
                _ => groups.push((route, vec![piece])),
            }
        }
    }
    Ok(by_range(groups))
}
