//! Cleanup: the decisions, resolutions and removed records of many transactions in one command. Touches what each
//! step would touch by itself.

use super::key_checks::latch_to_resolve;
use super::{end_txn, resolve};
use crate::call::{Call, View};
use crate::command::proposal::{Plan, Unlock, replicate};
use crate::replica::record_slot;
use base::api::TxnStatus;
use base::api::cleanup::{CleanupRequest, CleanupResponse, CleanupStep};
use base::{Key, KvError, KvResult, TxnId};

pub(super) async fn run(call: &Call, request: CleanupRequest) -> KvResult<CleanupResponse> {
    let rows: Vec<Vec<Key>> =
        request.steps.iter().map(|step| rows_of(call, step)).collect::<KvResult<_>>()?;
    let records = request.steps.iter().filter_map(|step| match step {
        CleanupStep::EndTxn(end) => Some(record_slot(&end.anchor)),
        CleanupStep::Resolve(_) => None,
    });
    let records: Vec<Key> = records.collect();
    let touched: Vec<(TxnId, &[Key])> =
        request.steps.iter().map(txn_of).zip(rows.iter().map(Vec::as_slice)).collect();

    let term = call.leading().await?;
    let (latch, view) = latch_to_resolve(call, term, &touched, &records).await?;

    let (mut plan, mut resolved, mut statuses) = (Plan::default(), Vec::new(), Vec::new());
    for (step, mut keys) in request.steps.iter().zip(rows) {
        let txn = txn_of(step);
        // A step does not see the effects of earlier ones, so a transaction gets one.
        let is_repeated = resolved.iter().any(|(earlier, _)| *earlier == txn);
        if is_repeated || plan.effects.bytes() >= call.config().command_bytes_max {
            statuses.push(None);
            continue;
        }

        let (status, count) = add(call, &view, &mut plan, step, &keys)?;
        statuses.push(status.filter(|_| count == keys.len() && count < end_txn::RESOLVED_MAX));
        keys.truncate(count);
        resolved.push((txn, keys));
    }

    resolved.retain(|(_, keys)| !keys.is_empty());
    plan.unlock = Unlock::Keys(resolved);
    replicate(&call.replica, &view, latch, plan).await?;
    Ok(CleanupResponse { statuses })
}

fn txn_of(step: &CleanupStep) -> TxnId {
    match step {
        CleanupStep::EndTxn(end) => end.anchor.txn,
        CleanupStep::Resolve(resolve) => resolve.txn,
    }
}

/// The keys under which a step resolves intents, sorted.
fn rows_of(call: &Call, step: &CleanupStep) -> KvResult<Vec<Key>> {
    match step {
        CleanupStep::EndTxn(end) => end_txn::keys_beside(call, end),
        CleanupStep::Resolve(resolve)
            if resolve.spans.is_empty() && resolve.keys.is_sorted_by(|a, b| a < b) =>
        {
            Ok(resolve.keys.clone())
        }
        CleanupStep::Resolve(_) => Err(KvError::Fatal("a cleanup takes sorted keys only".into())),
    }
}

/// Adds a step to the command. Returns the state of its transaction, and how many of its keys are resolved.
fn add(
    call: &Call,
    view: &View,
    plan: &mut Plan,
    step: &CleanupStep,
    keys: &[Key],
) -> KvResult<(Option<TxnStatus>, usize)> {
    match step {
        CleanupStep::EndTxn(end) => {
            view.check_keys([&end.anchor.anchor])?;
            match end_txn::add(call, view, plan, end, keys) {
                Err(KvError::TxnForgotten { .. }) => Ok((None, 0)),
                added => added.map(|(status, count)| (Some(status), count)),
            }
        }
        CleanupStep::Resolve(request) => {
            view.check_keys(keys)?;
            let count = resolve::add(call, view, plan, request.txn, request.status, keys)?;
            Ok((Some(request.status), count))
        }
    }
}
