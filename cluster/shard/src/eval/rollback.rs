//! Rollback: takes a transaction's intents back to a savepoint, a page at a time. Touches the keys whose intents change.
//! Reads of others need not wait: they see neither state.

use super::latched::Latched;
use super::lock_marks;
use crate::admission::admit;
use crate::call::{Call, View, near_part};
use crate::command::proposal::{Plan, replicate};
use crate::sequencer::latches::{Access, LatchSpans};
use base::api::gc::GcResponse;
use base::api::lock::LockStrength;
use base::api::spill::RollbackRequest;
use base::api::{Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{Key, KvResult, Span, Timestamp, TxnId};
use std::ops::ControlFlow;
use storage::mvcc::{self, Intent, ScanMode};

/// Most intents that a page looks at.
const PAGE_INTENTS: usize = 4_096;

pub(super) async fn run(call: &Call, mut request: RollbackRequest) -> KvResult<GcResponse> {
    let (txn, term) = (call.require_txn()?, call.leading().await?);
    let part = near_part(&*call.descriptor()?, &request.span, false)?;
    if Bug::LateRollbackUndoes.is_planted() {
        request.undone.end = u64::MAX;
    }

    // A spill either has its latches by now, or finds the note.
    call.replica.rollbacks.note(txn, request.ts);
    call.replica
        .sequencer
        .drain(LatchSpans::spans(std::slice::from_ref(&part)), Access::Drain)
        .await;
    let Page { keys, bytes, next } = find(call, &call.pin(term).await?, txn, &request, &part)?;

    if !keys.is_empty() {
        let _turn = admit(call, keys.len(), bytes).await;
        let latch = Latched::of_keys(&keys).acquire(call, Timestamp::MAX).await;
        let view = call.pin(term).await?;
        let stored = mvcc::intents_of(&view.snapshot, &keys.iter().collect::<Vec<_>>())?;

        let mut plan = Plan::default();
        for (key, intent) in keys.iter().zip(stored) {
            intent.into_iter().for_each(|intent| undo(&mut plan, txn, &request, key, &intent));
        }
        replicate(&call.replica, &view, latch, plan).await?;
        call.replica.resolved(txn);
    }
    Ok(GcResponse { next: next.or((part.end < request.span.end).then_some(part.end)) })
}

/// The intents that one command changes.
struct Page {
    keys: Vec<Key>,
    bytes: usize,
    next: Option<Key>,
}

fn find(
    call: &Call,
    view: &View,
    txn: TxnId,
    request: &RollbackRequest,
    span: &Span,
) -> KvResult<Page> {
    let (mut keys, mut bytes, mut seen) = (Vec::new(), 0, 0);
    let next = mvcc::visit_intents(&view.snapshot, span, ScanMode::Forward, &mut |key, raw| {
        seen += 1;
        if seen > PAGE_INTENTS {
            return ControlFlow::Break(());
        }
        if !raw.has_part_of(txn) {
            return ControlFlow::Continue(());
        }

        let intent = raw.to_intent();
        let own = intent.part_of(txn);
        if own.clone().and_then(|own| own.rolled_back(&request.undone, request.keeps_locks)) != own
        {
            let size = key.len() + intent.value_bytes();
            if bytes > 0 && bytes + size > call.config().command_bytes_max {
                return ControlFlow::Break(());
            }
            bytes += size;
            keys.push(Key::copy_from(key));
        }
        ControlFlow::Continue(())
    })?;
    Ok(Page { keys, bytes, next })
}

fn undo(plan: &mut Plan, txn: TxnId, request: &RollbackRequest, key: &Key, stored: &Intent) {
    let Some(own) = stored.part_of(txn) else { return };
    let was_write = own.op != WriteOp::Check;
    let Some(rest) = own.rolled_back(&request.undone, request.keeps_locks) else {
        plan.remove_part(key, stored, txn);
        return;
    };

    // The row stays locked and gets no version, so it needs a mark.
    let strength = rest.locks().without(&request.undone).strength();
    if was_write && rest.op == WriteOp::Check && strength >= Some(LockStrength::Shared) {
        let (zero, is_shared) = (Timestamp::ZERO, strength == Some(LockStrength::Shared));
        let condition = WriteCondition::Locked { observed: zero, since: zero, is_shared };
        let check = Write { key: key.clone(), op: WriteOp::Check, condition };
        lock_marks::leave(&mut plan.effects, [&check], request.ts);
        plan.max_ts = request.ts;
    }
    plan.effects.put_intent(key, &stored.with(rest));
}
