//! Key checks: what a commit sends for the rows that it has locked FOR KEY SHARE, as foreign keys do
//! (`docs/decisions/0056-key-checks-are-shared.md`).
//!
//! **Under a shared latch a command changes nothing of the row but its own transaction's check intent**, and for that
//! it also latches the transaction's [`intent_slot`].

use super::latched::{Guards, Latched};
use crate::call::Call;
use crate::replica::check_index::CheckId;
use crate::replica::intent_slot;
use base::api::{Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{Key, KvResult, Timestamp, TxnId};
use storage::Snapshot;
use storage::mvcc::{self, Intent};

pub(super) fn is_key_check(write: &Write) -> bool {
    matches!((&write.op, write.condition), (WriteOp::Check, WriteCondition::Present))
        && !Bug::ChecksNotShared.is_planted()
}

/// The check intents of other transactions on rows that the request needs exclusively.
pub(super) fn foreign<'a>(
    call: &Call,
    snapshot: &Snapshot,
    keys: impl IntoIterator<Item = &'a Key>,
) -> KvResult<Vec<(Key, Intent)>> {
    let mut listed = call.replica.checks.of_rows(keys);
    listed.retain(|(_, txn)| call.txn != Some(*txn));
    read(snapshot, listed)
}

/// Those of the listed check intents that are stored.
pub(super) fn read(snapshot: &Snapshot, listed: Vec<CheckId>) -> KvResult<Vec<(Key, Intent)>> {
    let mut found = Vec::new();
    for (key, txn) in listed {
        found.extend(mvcc::check_intent(snapshot, &key, txn)?.map(|intent| (key, intent)));
    }
    Ok(found)
}

/// A transaction's check intent on a row.
pub(super) fn own(
    call: &Call,
    snapshot: &Snapshot,
    key: &Key,
    txn: TxnId,
) -> KvResult<Option<Intent>> {
    match call.replica.checks.contains(key, txn) {
        true => Ok(mvcc::check_intent(snapshot, key, txn)?),
        false => Ok(None),
    }
}

/// Latches what a command needs to resolve the intents of some transactions under their sorted keys, and to change
/// these records. Rows that were only checked stay open to the checks of others.
pub(super) async fn latch_to_resolve(
    call: &Call,
    term: u64,
    resolved: &[(TxnId, &[Key])],
    records: &[Key],
) -> KvResult<Guards> {
    let mut may_share = !call.replica.checks.is_empty();
    loop {
        let (mut latched, mut shared) = (Latched::default(), Vec::new());
        for &(txn, keys) in resolved {
            let (checked, written): (Vec<&Key>, Vec<&Key>) =
                keys.iter().partition(|key| may_share && call.replica.checks.contains(key, txn));
            latched.written.add(written.into_iter());
            latched.checked.add(checked.iter().copied());
            latched.written.keys.extend(checked.first().map(|_| intent_slot(txn)));
            shared.extend(checked.into_iter().map(|key| (key, txn)));
        }
        latched.written.keys.extend_from_slice(records);
        latched.dedup();

        let guards = latched.acquire(call, Timestamp::MAX).await;
        if !has_parts(call, term, &shared)? {
            return Ok(guards);
        }
        may_share = false;
    }
}

/// True if one of the transactions also has a part in its row's ordinary intent: it has written the row later.
fn has_parts(call: &Call, term: u64, checks: &[(&Key, TxnId)]) -> KvResult<bool> {
    if checks.is_empty() || call.replica.intents.is_zero(term) {
        return Ok(false);
    }
    let snapshot = call.replica.env.engine.snapshot();
    for (key, txn) in checks {
        if mvcc::intent(&snapshot, key)?.is_some_and(|intent| intent.part_of(*txn).is_some()) {
            return Ok(true);
        }
    }
    Ok(false)
}
