//! Refresh: would what was read at `from` read the same at `to`? Touches the spans, as a read at `to`
//! whose owner may still write there itself.

use super::read::check_safe_point;
use crate::call::{Call, View, own_parts};
use crate::conflict::{Conflicts, IntentVisibility, Purpose};
use crate::sequencer::latches::LatchSpans;
use base::api::refresh::RefreshRequest;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Span, Timestamp, TxnId};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use storage::Snapshot;
use storage::mvcc::{self, Intent, RawOp, ScanMode};

/// A transaction that has to wait longer than this for another's fate gives up: the other may be
/// waiting for it in the same way.
const ROUNDS_MAX: u32 = 8;

/// So many intents of one transaction stand for all of them, together with its oldest.
const INTENTS_MAX: usize = 256;

pub(super) async fn run(call: &Call, request: RefreshRequest) -> KvResult<()> {
    let descriptor = call.descriptor()?;
    let mut spans = Vec::with_capacity(request.spans.len());
    for span in &request.spans {
        spans.extend(own_parts(&descriptor, span)?);
    }
    let RefreshRequest { from, to, .. } = request;
    let mut conflicts = Conflicts::default();
    for _ in 0..ROUNDS_MAX {
        let term = call.leading().await?;

        // From now on no other transaction writes at or below `to` in these spans.
        call.replica.sequencer.read(LatchSpans::spans(&spans), to, call.txn).await;
        let view = call.pin(term).await?;
        check_versions(call, &view, &spans, from, to)?;

        // An empty interval asks nothing of intents; it only leaves its trace.
        if view.is_free_of_intents || from >= to {
            return Ok(());
        }

        let intents = foreign_intents(&view.snapshot, &spans, to, call.txn)?;
        let unknown = undecided(&conflicts, intents, from, to)?;
        if unknown.is_empty() {
            return Ok(());
        }

        drop(view);
        conflicts.settle(call, unknown, Purpose::Read(to)).await?;
    }

    // New intents came in every round. The caller may start again with a new snapshot.
    let key = spans.into_iter().next().unwrap_or_default().start;
    Err(KvError::WriteConflict { key, newer: to })
}

/// Fails when a row has changed between `from` and `to`.
fn check_versions(
    call: &Call,
    view: &View,
    spans: &[Span],
    from: Timestamp,
    to: Timestamp,
) -> KvResult<()> {
    if from < to {
        // Versions and tombstones that would tell of a change may be collected.
        check_safe_point(call, LatchSpans::spans(spans), from)?;
    }

    // Nothing was written since. All writes up to `to` have ended, as their latches are gone. But no read
    // waits for a resolve, whose versions are visible before they count as seen.
    let is_settled = view.is_free_of_intents || Bug::RefreshShortCut.is_planted();
    if from >= to || is_settled && call.replica.seen() <= from {
        let is_unchanged =
            |span| matches!(mvcc::any_newer(&view.snapshot, span, from, to), Ok(None) | Err(_));
        debug_assert!(spans.iter().all(is_unchanged), "a refresh has missed a version");
        return Ok(());
    }
    for span in spans {
        if let Some((key, newer)) = mvcc::any_newer(&view.snapshot, span, from, to)? {
            return Err(KvError::WriteConflict { key, newer });
        }
    }
    Ok(())
}

/// The intents whose transactions may still commit between `from` and `to`. Fails when one has.
fn undecided(
    conflicts: &Conflicts,
    intents: Vec<(Key, Intent)>,
    from: Timestamp,
    to: Timestamp,
) -> KvResult<Vec<(Key, Intent)>> {
    let mut unknown = Vec::new();
    for (key, intent) in intents {
        match conflicts.meaning(intent.anchor.txn, intent.ts, to, None) {
            IntentVisibility::Ignore => {}
            IntentVisibility::Unknown => unknown.push((key, intent)),
            IntentVisibility::Visible => check_commit(conflicts, key, &intent, from)?,
        }
    }
    Ok(unknown)
}

/// Fails when the intent has committed after `from`.
fn check_commit(conflicts: &Conflicts, key: Key, intent: &Intent, from: Timestamp) -> KvResult<()> {
    match conflicts.commit_of(intent.anchor.txn) {
        Some(newer) if newer > from => Err(KvError::WriteConflict { key, newer }),
        _ => Ok(()),
    }
}

/// The writing intents of other transactions at or below `to`.
pub(super) fn foreign_intents(
    snapshot: &Snapshot,
    spans: &[Span],
    to: Timestamp,
    own: Option<TxnId>,
) -> KvResult<Vec<(Key, Intent)>> {
    let (mut found, mut seen) = (Vec::new(), BTreeMap::new());
    for span in spans {
        mvcc::visit_intents(snapshot, span, ScanMode::Forward, &mut |key, intent| {
            // If the oldest intent does not belong to a commit, none does.
            if Some(intent.txn) != own && intent.ts <= to && intent.op != RawOp::Check {
                let (count, oldest) = seen.entry(intent.txn).or_insert((0, intent.ts));
                if *count < INTENTS_MAX || intent.ts < *oldest {
                    found.push((Key::copy_from(key), intent.to_bare()));
                }
                (*count, *oldest) = (*count + 1, intent.ts.min(*oldest));
            }
            ControlFlow::Continue(())
        })?;
    }
    Ok(found)
}
