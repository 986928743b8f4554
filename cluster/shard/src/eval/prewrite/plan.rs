//! The command of a prewrite.

use crate::call::Call;
use crate::command::effects::Effects;
use crate::command::proposal::Plan;
use crate::eval::key_checks::is_key_check;
use crate::eval::prewrite::evaluate::Allowed;
use crate::eval::{end_txn, lock_marks, ticket, write};
use base::Timestamp;
use base::api::TxnStatus;
use base::api::lock::LockStrength;
use base::api::prewrite::{PrewriteRequest, Staging};
use storage::mvcc::{Intent, TxnRecord};

/// The command: writes the missing intents and the record.
pub(super) fn plan(
    call: &Call,
    request: &PrewriteRequest,
    allowed: Allowed,
    ts: Timestamp,
) -> Plan {
    let mut plan = Plan {
        effects: Effects::with_capacity(request.writes.len() + 1),
        // Without rows it may run beside a handover of locks, which a timestamp would void.
        max_ts: if request.writes.is_empty() { Timestamp::ZERO } else { ts },
        key_checks: call.replica.trace_of(&request.writes),
        ..Plan::default()
    };
    allowed.committed.replace(call, &mut plan);

    let all = request.writes.iter().zip(&allowed.stored).zip(&allowed.stands);
    let fresh = all.filter(|(_, stands)| !**stands).map(|(found, _)| found);
    for (write, stored) in fresh.clone() {
        let mut intent = Intent::new(request.anchor.clone(), ts, write.op.clone());
        if is_key_check(write) {
            plan.add_check(&write.key, &intent.with_strength(write::strength(write)));
            continue;
        }

        if let Some(stored) = stored.as_ref().filter(|stored| stored.has_strength()) {
            intent = stored.with(intent.with_strength(write::strength(write)));
        } else if write::strength(write) == LockStrength::Shared {
            // The other holders commit too, and may reach their ranges in another order.
            intent = intent.with_strength(LockStrength::Shared);
        }
        plan.effects.put_intent(&write.key, &intent);
        plan.intents_added += usize::from(stored.is_none());
    }

    // An intent does not tell how its row was locked, so the marks cannot wait for the commit.
    lock_marks::leave(&mut plan.effects, fresh.map(|(write, _)| write), ts);

    if let Some(receipt) = &request.receipt.0 {
        ticket::claim(&mut plan, receipt, request.anchor.txn, ts);
        if request.staging.is_none() && allowed.record.is_none() {
            let pending = end_txn::record(TxnStatus::Pending, ts, Vec::new());
            plan.effects.put_record(&request.anchor, &pending);
        }
    }

    if let Some(staging) = &request.staging {
        // This becomes the commit timestamp. An intent above it would not count.
        let at = staging.ts.max(ts).max(allowed.standing_ts);
        plan.effects.put_record(&request.anchor, &staged(staging, at, allowed.record));
    }
    plan
}

/// The STAGING record.
fn staged(staging: &Staging, at: Timestamp, known: Option<TxnRecord>) -> TxnRecord {
    let heartbeat = known.map(|record| record.heartbeat).unwrap_or_default();
    TxnRecord {
        status: TxnStatus::Staging(at),
        heartbeat: heartbeat.max(at),
        min_commit_ts: Timestamp::ZERO,
        keys: staging.keys.clone(),
        entry: Default::default(),
        spans: Vec::new(),
    }
}
