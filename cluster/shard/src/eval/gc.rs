//! Garbage collection: raises the safe point, then removes what no snapshot above it can see, in the
//! range's own log, so that replicas stay alike. What it removes is invisible to every request, so it
//! touches nothing.
//!
//! It also looks after abandoned transactions: it resolves the intents that no request has met, and
//! forgets the records that no request has asked about for as long.

use super::{end_txn, key_checks, lock_marks};
use crate::call::{Call, View};
use crate::command::Trigger;
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::dispatch::Dispatch;
use crate::conflict::recover::recover;
use crate::conflict::{Conflicts, Purpose};
use crate::replica::record_slot;
use crate::sequencer::latches::LatchSpans;
use base::api::end_txn::{EndTxnAction, EndTxnRequest};
use base::api::gc::{GcRequest, GcResponse};
use base::api::prewrite::Staging;
use base::api::{TxnAnchor, TxnStatus};
use base::codec::Needs;
use base::layout::{table_of, table_span};
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp};
use std::time::Duration;
use storage::mvcc::{self, TxnRecord};
use storage::{Snapshot, StorageResult};

/// Intents and records that a collection reads at once.
const ABANDONED_MAX: usize = 1_024;

/// How long one collection looks after intents.
const ABANDONED_TIME_MAX: Duration = Duration::from_secs(2);

pub(super) async fn run(call: &Call, request: GcRequest) -> KvResult<GcResponse> {
    let GcRequest { safe_point, resume, table_safe_point } = request;
    raise_safe_point(call, safe_point).await?;
    if resume.is_none()
        && let Err(error) = settle_abandoned(call, safe_point).await
    {
        // A range that cannot be reached is no reason to keep this one's versions.
        tracing::debug!(range = %call.replica.range, %error, "abandoned transactions stay for now");
    }

    let next = match resume.as_ref().and_then(table_of).map(table_span) {
        Some(table) if table_safe_point.0 > safe_point => {
            raise_table_safe_point(call, &table.start, table_safe_point.0).await?;
            remove_versions(call, table_safe_point.0, resume, &table).await?
        }
        _ => remove_versions(call, safe_point, resume, &Span::all()).await?,
    };
    Ok(GcResponse { next })
}

pub(crate) async fn raise_safe_point(call: &Call, safe_point: Timestamp) -> KvResult<()> {
    let term = call.leading().await?;
    let view = call.pin(term).await?;
    if safe_point <= call.replica.safe_point() {
        return Ok(());
    }
    let plan = Plan::of(Trigger::SafePoint(safe_point));
    replicate(&call.replica, &view, (), plan).await
}

/// The same for the table of a key alone.
pub(crate) async fn raise_table_safe_point(call: &Call, key: &Key, at: Timestamp) -> KvResult<()> {
    if at <= call.replica.safe_point_of_key(key) || Bug::TableSafePointNotRaised.is_planted() {
        return Ok(());
    }
    let no_table = || base::KvError::Fatal(format!("{key} belongs to no table"));
    let plan = Plan::of(Trigger::TableSafePoint(table_of(key).ok_or_else(no_table)?, at, Needs));
    let view = call.pin(call.leading().await?).await?;
    replicate(&call.replica, &view, (), plan).await
}

/// Removes what one page holds `within` the keys that have this safe point. Answers where the next one begins.
async fn remove_versions(
    call: &Call,
    safe_point: Timestamp,
    resume: Option<Key>,
    within: &Span,
) -> KvResult<Option<Key>> {
    let term = call.leading().await?;
    let view = call.pin(term).await?;
    let spans = view.descriptor.spans.at_or_after(resume.as_deref().unwrap_or_default());
    let Some((span, later)) = spans.split_first() else { return Ok(None) };
    let span = &span.intersect(within);
    if span.is_empty() {
        return Ok(None);
    }

    // Each round begins with such a request, wherever the garbage is.
    if resume.is_none()
        && super::stats::bytes_of(&call.replica.env.engine, span) > call.config().gc.small_bytes
    {
        return Ok(Some(span.start.clone()));
    }

    let limit = call.config().gc_versions_max;

    // A round leaves runs to the collector, which deletes each by one write.
    let run_min = resume.is_none().then_some(call.config().gc.run_versions_min);
    if let Some(least) = run_min
        && mvcc::gc::dead_run(&view.snapshot, span, safe_point, (least, least))?.is_some()
    {
        return Ok(Some(span.start.clone()));
    }
    let limits = (limit, run_min.unwrap_or(usize::MAX));
    let (batch, next) =
        mvcc::gc::collect_before_run(&view.snapshot, span, safe_point, resume, limits)?;
    let next = next.or_else(|| later.first().map(|span| span.start.clone()));
    if !batch.is_empty() {
        let mut effects = Effects::with_capacity(batch.len());
        effects.append(&batch);

        // No request can see these versions, so the command needs no latches.
        replicate(&call.replica, &view, (), Plan { effects, ..Plan::default() }).await?;
    }
    Ok(next)
}

async fn settle_abandoned(call: &Call, safe_point: Timestamp) -> KvResult<()> {
    super::ticket::collect(call).await?;
    settle_intents(call).await?;
    settle_checks(call).await?;
    settle_records(call, safe_point).await
}

/// Resolves the intents of transactions that are over or silent, and leaves the others alone.
/// This does not wait until the safe point has passed the intents: any old snapshot holds that back.
async fn settle_intents(call: &Call) -> KvResult<()> {
    let begun = call.now();
    loop {
        let (term, page_begun) = (call.leading().await?, call.now());
        let view = call.pin(term).await?;
        let from = std::mem::take(&mut *call.replica.intent_cursor.lock());
        if view.is_free_of_intents {
            return Ok(());
        }
        let intents = call
            .replica
            .env
            .read_blocking(move |_| gather(&view, &from, mvcc::bare_intents))
            .await?;

        // A running load must not hide the intents behind its own from the next collection.
        let next = intents.get(ABANDONED_MAX - 1).map(|(last, _)| last.after());
        *call.replica.intent_cursor.lock() = next.clone().unwrap_or_default();

        // `ask` resolves the intents of finished transactions. The others are still running.
        Conflicts::default().ask(call, intents, Purpose::Write).await?;
        if next.is_none() || call.now().since(begun) >= ABANDONED_TIME_MAX {
            return Ok(());
        }
        crate::admission::pause(call, page_begun).await;
        base::yield_if_due(|| call.replica.env.clock.is_time_slice_over()).await;
    }
}

/// The same for check intents.
async fn settle_checks(call: &Call) -> KvResult<()> {
    let term = call.leading().await?;
    let listed = key_checks::within(call, &Span::all()).await?;
    let view = call.pin(term).await?;
    let checks = key_checks::read(&view.snapshot, listed)?;
    drop(view);
    Conflicts::default().ask(call, checks, Purpose::Write).await.map(drop)
}

async fn settle_records(call: &Call, safe_point: Timestamp) -> KvResult<()> {
    let mut from = Key::MIN;
    loop {
        let term = call.leading().await?;
        let view = call.pin(term).await?;
        let records =
            call.replica.env.read_blocking(move |_| gather(&view, &from, mvcc::records)).await?;
        let next = records.get(ABANDONED_MAX - 1).map(|(last, _)| last.anchor.after());

        // A younger record may still decide what a late request does.
        let mut marks = Vec::new();
        for (anchor, record) in records.into_iter().filter(|(_, r)| last_sign(r) < safe_point) {
            match lock_marks::is_mark(&anchor) {
                true => marks.push(anchor),
                false => settle_record(call, anchor, record).await?,
            }
        }
        if !marks.is_empty() {
            lock_marks::collect(call, &marks, safe_point).await?;
        }

        let Some(next) = next else { return Ok(()) };
        from = next;
        call.check_deadline()?;
    }
}

/// Reads up to [`ABANDONED_MAX`] entries of the range, from a key on.
fn gather<T>(
    view: &View,
    from: &Key,
    read: impl Fn(&Snapshot, &Span, usize) -> StorageResult<Vec<T>>,
) -> KvResult<Vec<T>> {
    let mut found = Vec::new();
    for part in view.descriptor.spans.parts_of(&Span::new(from.clone(), Key::max())) {
        found.extend(read(&view.snapshot, &part, ABANDONED_MAX - found.len())?);
        if found.len() == ABANDONED_MAX {
            break;
        }
    }
    Ok(found)
}

fn last_sign(record: &TxnRecord) -> Timestamp {
    match record.status {
        TxnStatus::Staging(ts) | TxnStatus::Committed(ts) => record.heartbeat.max(ts),
        TxnStatus::Pending | TxnStatus::Aborted => record.heartbeat,
    }
}

/// Decides a transaction if need be, resolves its intents, and only then forgets it.
async fn settle_record(call: &Call, anchor: TxnAnchor, record: TxnRecord) -> KvResult<()> {
    let dispatch = Dispatch::of(call);
    let keys = record.keys.clone();
    let status = match record.status {
        TxnStatus::Staging(ts) => {
            recover(&dispatch, &anchor, Staging { ts, keys: keys.clone() }).await?
        }
        status => status,
    };
    let action = match status {
        TxnStatus::Committed(_) | TxnStatus::Aborted => {
            dispatch.resolve(anchor.txn, status, keys).await?;
            for span in &record.spans {
                dispatch.resolve_span(anchor.txn, status, span.clone()).await?;
            }
            EndTxnAction::Forget
        }

        // The coordinator is silent. The next collection forgets the aborted record.
        TxnStatus::Pending => EndTxnAction::Abort,
        // The coordinator has staged it again, at a later timestamp, so it is alive.
        TxnStatus::Staging(_) => return Ok(()),
    };
    end_if_unchanged(call, EndTxnRequest { anchor, begun: last_sign(&record), action }, status)
        .await
}

/// **Acts only on a record that still has this status, and no later sign of life.** It was found without a latch.
/// Its coordinator may have staged it since, and acknowledged the commit.
async fn end_if_unchanged(call: &Call, request: EndTxnRequest, status: TxnStatus) -> KvResult<()> {
    let slot = [record_slot(&request.anchor)];
    let term = call.leading().await?;
    let latch = call.replica.sequencer.write(LatchSpans::keys(&slot), Timestamp::MAX).await;
    let view = call.pin(term).await?;
    view.check_keys([&request.anchor.anchor])?;

    let known = mvcc::record(&view.snapshot, &request.anchor)?;
    if known.is_none_or(|known| known.status != status || last_sign(&known) > request.begun) {
        return Ok(());
    }

    let mut plan = Plan::default();
    end_txn::add(call, &view, &mut plan, &request, &[])?;
    replicate(&call.replica, &view, latch, plan).await
}
