//! Resolve: turns the intents of a finished transaction into versions, or removes them. Touches the
//! keys. Reads need not wait: they find either the intent or the version.

use super::key_checks::{self, latch_to_resolve};
use crate::admission::{admit, page_keys};
use crate::call::{Call, View, near_part, own_parts};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, Unlock, replicate};
use crate::sequencer::latches::LatchSpans;
use base::api::TxnStatus;
use base::api::gc::GcResponse;
use base::api::resolve::{ResolvePageRequest, ResolveRequest};
use base::layout::{CHUNK_INDEX, split_key};
use base::{Key, KvError, KvResult, Span, Timestamp, TxnId};
use std::ops::ControlFlow;
use std::slice::from_ref;
use std::sync::atomic::Ordering;
use storage::mvcc::{self, Deletion, RawIntent, RawOp, ScanMode};

/// Most intents of a span that are read at once.
const SPAN_BATCH: usize = 4_096;
/// Most keys that are latched at once, and resolved by one command. Writes of others wait while such a command is
/// applied.
const KEYS_BATCH: usize = 1_024;

pub(super) async fn run(call: &Call, request: ResolveRequest) -> KvResult<()> {
    let ResolveRequest { txn, status, keys, spans } = request;
    if !keys.is_empty() {
        under(call, txn, status, keys).await?;
    }
    for span in spans {
        inside(call, txn, status, span).await?;
    }
    Ok(())
}

pub(super) async fn page(call: &Call, request: ResolvePageRequest) -> KvResult<GcResponse> {
    let ResolvePageRequest { txn, status, span, .. } = request;
    let part = near_part(&*call.descriptor()?, &span, false)?;
    let next = first_inside(call, txn, status, &part).await?;

    // Locks that were on their way to become intents are known nowhere else.
    call.replica.end_locks(txn, None);
    Ok(GcResponse { next: next.or((part.end < span.end).then_some(part.end)) })
}

/// Resolves the transaction's intents in a span, some at a time.
async fn inside(call: &Call, txn: TxnId, status: TxnStatus, span: Span) -> KvResult<()> {
    let parts: Vec<Span> = own_parts(&*call.descriptor()?, &span)?.collect();
    for mut rest in parts {
        while let Some(next) = first_inside(call, txn, status, &rest).await? {
            rest.start = next;
        }
    }
    Ok(())
}

/// Resolves the first intents in a span of the range. Answers where the next ones begin.
async fn first_inside(
    call: &Call,
    txn: TxnId,
    status: TxnStatus,
    span: &Span,
) -> KvResult<Option<Key>> {
    let (term, begun) = (call.leading().await?, call.now());
    let checks = key_checks::within(call, span).await?.into_iter();
    let checked = checks.filter_map(|(key, checker)| (checker == txn).then_some(key)).collect();
    under(call, txn, status, checked).await?;

    // The count is read first, so that no write can begin unnoticed between the two.
    let commands = call.replica.writes.load(Ordering::SeqCst);
    let is_written = call.replica.sequencer.is_being_written(LatchSpans::spans(from_ref(span)));
    let commands = (!is_written).then_some(commands);
    let view = call.pin(term).await?;
    let mut page = IntentPage::read(call, &view, txn, span, page_keys(call, SPAN_BATCH))?;
    if let (Some((key, sequence, written)), TxnStatus::Committed(ts)) = (&page.deletion, status)
        && *written <= ts
    {
        mvcc::commit_deleted(&view.snapshot, key, Deletion { txn, sequence: *sequence }, ts);
    }

    drop(view);
    let (next, is_spilled) = (page.next.take(), page.is_spilled);
    if let Some(page) = as_span(call, term, (txn, status), page, commands).await? {
        under(call, txn, status, page.own.into_iter().map(|intent| intent.key).collect()).await?;
    }

    // More are left, so statements will meet them.
    if next.is_some() {
        if let TxnStatus::Committed(ts) = status {
            call.replica.env.commits.learn(txn, ts, call.now());
        }

        // A smaller commit is resolved at once: among the intents of the next one it would have to go key by key.
        // For large values their writer waits.
        if is_spilled && split_key(&span.start).is_none_or(|(_, index, _)| index != CHUNK_INDEX) {
            crate::admission::pause(call, begun).await;
        }
    }
    Ok(next)
}

/// The first intents of a span.
#[derive(Default)]
struct IntentPage {
    /// Those in which the transaction has a part.
    own: Vec<OwnIntent>,
    /// Other transactions have intents between these, or parts in them.
    is_mixed: bool,
    /// Some intent is of a transaction that has spilled.
    is_spilled: bool,
    bytes: usize,
    /// The key, sequence number and timestamp of the first one that deletes.
    deletion: Option<(Key, u64, Timestamp)>,
    /// The first one that was not read.
    next: Option<Key>,
}

struct OwnIntent {
    key: Key,
    ts: Timestamp,
    /// The length of its value; `None` if it only checks.
    len: Option<usize>,
}

impl IntentPage {
    fn read(
        call: &Call,
        view: &View,
        txn: TxnId,
        span: &Span,
        most: usize,
    ) -> KvResult<IntentPage> {
        let (mut page, mut seen, config) = (IntentPage::default(), 0, call.config());
        if view.is_free_of_intents {
            return Ok(page);
        }

        let next =
            mvcc::visit_intents(&view.snapshot, span, ScanMode::Forward, &mut |key, intent| {
                let is_alone = intent.txn == txn && !intent.is_shared;
                let ends_run = !is_alone && page.is_span(call);
                if seen == most || page.bytes >= config.command_bytes_max || ends_run {
                    return ControlFlow::Break(());
                }

                seen += 1;
                page.is_spilled |= intent.is_spilled();
                if intent.has_part_of(txn) {
                    let len = (intent.op != RawOp::Check).then_some(intent.value_len());
                    page.bytes += key.len() + intent.value_len();
                    page.own.push(OwnIntent { key: Key::copy_from(key), ts: intent.ts, len });
                }
                if is_alone && intent.op == RawOp::Delete && page.deletion.is_none() {
                    page.deletion = Some((Key::copy_from(key), intent.sequence, intent.ts));
                }
                page.is_mixed |= !is_alone && !page.own.is_empty();
                ControlFlow::Continue(())
            })?;
        Ok(IntentPage { next, ..page })
    }

    fn is_span(&self, call: &Call) -> bool {
        !self.is_mixed && self.own.len() >= call.config().resolved_span_min
    }
}

/// Resolves a page by a command that names only its span, or gives it back. `commands`: how many the range had
/// proposed before the page was read, if none was under way there.
async fn as_span(
    call: &Call,
    term: u64,
    (txn, status): (TxnId, TxnStatus),
    mut page: IntentPage,
    commands: Option<u64>,
) -> KvResult<Option<IntentPage>> {
    let span = match &page.own[..] {
        [first, .., last] if page.is_span(call) => Span::new(first.key.clone(), last.key.after()),
        _ => return Ok(Some(page)),
    };

    let _turn = admit(call, page.own.len(), page.bytes).await;
    let sequencer = &call.replica.sequencer;
    let latch = sequencer.write(LatchSpans::spans(from_ref(&span)), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    if commands != Some(call.replica.writes.load(Ordering::SeqCst)) {
        let now = IntentPage::read(call, &view, txn, &span, SPAN_BATCH)?;
        if !now.is_span(call) || now.next.is_some() || now.own[0].key != span.start {
            return Ok(Some(page));
        }
        page = now;
    }

    let (commit, mut plan) = (commit_ts(status)?, Plan::default());
    for intent in &page.own {
        match (commit.filter(|ts| intent.ts <= *ts), intent.len) {
            (Some(ts), Some(len)) => plan.effects.commit_intent(intent.key.clone(), ts, len),
            (Some(ts), None) => sequencer.record([&intent.key], ts),
            (None, _) => {}
        }
    }

    plan.effects.resolve_span(span, commit);
    (plan.max_ts, plan.intents_removed) = (commit.unwrap_or_default(), page.own.len());
    plan.unlock = Unlock::Keys(vec![(txn, page.own.into_iter().map(|own| own.key).collect())]);
    replicate(&call.replica, &view, latch, plan).await?;
    Ok(None)
}

/// Resolves the intents under these keys. Large rows take several commands.
async fn under(call: &Call, txn: TxnId, status: TxnStatus, mut keys: Vec<Key>) -> KvResult<()> {
    keys.sort_unstable();
    keys.dedup();
    let (mut rest, mut bytes) = (&keys[..], 0);
    while !rest.is_empty() {
        let batch = &rest[..rest.len().min(KEYS_BATCH)];
        let turn = admit(call, batch.len(), bytes).await;
        let done = first_of(call, txn, status, batch).await?;
        drop(turn);

        // If the command was full, the rows are large.
        bytes = if done < batch.len() { call.config().command_bytes_max } else { 0 };
        rest = &rest[done..];
        base::yield_if_due(|| call.replica.env.clock.is_time_slice_over()).await;
    }
    Ok(())
}

/// Resolves the first of these keys with one command. Returns how many keys that were.
async fn first_of(call: &Call, txn: TxnId, status: TxnStatus, keys: &[Key]) -> KvResult<usize> {
    let term = call.leading().await?;
    let (latch, view) = latch_to_resolve(call, term, &[(txn, keys)], &[]).await?;
    view.check_keys(keys)?;

    let mut plan = Plan::default();
    let seen = add(call, &view, &mut plan, txn, status, keys)?;
    let keys = keys[..seen].to_vec();
    if plan.effects.len() == 0 {
        // The intents were resolved earlier. Release the locks and wake waiting requests all the
        // same.
        call.replica.end_locks(txn, Some(&keys));
        call.replica.resolved(txn);
        return Ok(seen);
    }

    plan.unlock = Unlock::Keys(vec![(txn, keys)]);
    replicate(&call.replica, &view, latch, plan).await?;
    Ok(seen)
}

/// The timestamp of a commit; `None` if the transaction is aborted.
fn commit_ts(status: TxnStatus) -> KvResult<Option<Timestamp>> {
    match status {
        TxnStatus::Committed(ts) => Ok(Some(ts)),
        TxnStatus::Aborted => Ok(None),
        other => Err(KvError::Fatal(format!("cannot resolve intents as {other:?}"))),
    }
}

/// Adds the resolution of the transaction's intents under the first of these keys to a command, as
/// many as it can carry. Returns how many keys that were.
pub(super) fn add(
    call: &Call,
    view: &View,
    plan: &mut Plan,
    txn: TxnId,
    status: TxnStatus,
    keys: &[Key],
) -> KvResult<usize> {
    let commit_ts = commit_ts(status)?;
    let before = plan.effects.len();
    let seen = add_intents(call, view, plan, txn, commit_ts, keys)?;

    // A command without row latches may run beside a handover of locks, which a timestamp would void.
    if plan.effects.len() > before {
        plan.max_ts = plan.max_ts.max(commit_ts.unwrap_or_default());
    }
    if call.replica.checks.is_empty() {
        return Ok(seen);
    }

    let mut bytes = 0;
    for (done, key) in keys[..seen].iter().enumerate() {
        if bytes >= call.config().command_bytes_max {
            return Ok(done);
        }
        if key_checks::exists(call, &view.snapshot, key, txn)? {
            bytes += key.len();
            plan.remove_check(key, txn);
            // The row must not be deleted below the commit.
            if let Some(ts) = commit_ts {
                call.replica.sequencer.record([key], ts);
            }
        }
    }
    Ok(seen)
}

/// The same without check intents.
fn add_intents(
    call: &Call,
    view: &View,
    plan: &mut Plan,
    txn: TxnId,
    commit_ts: Option<Timestamp>,
    keys: &[Key],
) -> KvResult<usize> {
    if view.is_free_of_intents {
        return Ok(keys.len());
    }

    let refs: Vec<&Key> = keys.iter().collect();
    let (mut seen, mut bytes) = (0, 0);
    mvcc::visit_intents_of(&view.snapshot, &refs, &mut |key, intent| {
        seen += 1;
        bytes += key.len();
        if let Some(intent) = intent.filter(|intent| intent.has_part_of(txn)) {
            bytes += intent.value_len();

            // The part goes in any case: a version takes its place, or nothing does.
            if !intent.is_shared {
                commit(call, &mut plan.effects, key, intent, commit_ts);
                plan.effects.remove_intent(key);
                plan.intents_removed += 1;
            } else {
                // What stays is written again, with its history.
                let stored = intent.to_intent();
                bytes += stored.value_bytes().saturating_sub(intent.value_len());
                if let Some(part) = plan.remove_part(key, &stored, txn) {
                    commit(call, &mut plan.effects, key, RawIntent::of(&part), commit_ts);
                }
            }
        }

        // Large rows need several commands, each with at least one of them.
        let is_full = bytes >= call.config().command_bytes_max;
        if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(seen)
}

/// Writes what an intent becomes if its transaction has committed.
pub(super) fn commit(
    call: &Call,
    effects: &mut Effects,
    key: &Key,
    intent: RawIntent<'_>,
    commit_ts: Option<Timestamp>,
) {
    // An intent above the commit timestamp does not belong to the commit: a delayed copy of
    // a prewrite has written it.
    let Some(ts) = commit_ts.filter(|ts| intent.ts <= *ts) else { return };
    match intent.op {
        RawOp::Put(value) if value.len() > call.config().relogged_bytes_max => {
            effects.commit_intent(key.clone(), ts, value.len())
        }
        RawOp::Put(value) => effects.put_version(key, ts, Some(value), None),
        RawOp::Delete => effects.put_version(key, ts, None, None),
        // The checked condition must stay true at the commit timestamp, so no later write may go
        // below it.
        RawOp::Check => call.replica.sequencer.record([key], ts),
    }
}
