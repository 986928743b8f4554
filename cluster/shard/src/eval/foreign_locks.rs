//! The row locks of other transactions that stand in the way of a write.

use super::key_checks;
use super::write::check_locks;
use crate::call::Call;
use crate::locks::wait::Taken;
use base::api::lock::{LockStrength, LockWait};
use base::api::{Write, WriteCondition, WriteOp};
use base::{Key, KvResult};
use storage::{Snapshot, mvcc};

/// The row locks of other transactions that block these writes.
pub(super) fn find(call: &Call, writes: &[Write]) -> Vec<(Key, LockStrength)> {
    let locks = call.replica.locks();
    if locks.is_empty() {
        return Vec::new();
    }
    let needed = writes.iter().map(|write| (&write.key, strength(write)));
    let foreign = needed.filter(|(key, strength)| locks.is_foreign(key, call.txn, *strength));
    foreign.map(|(key, strength)| (key.clone(), strength)).collect()
}

/// The same without the keys under which the transaction has an intent of that strength. There the holder
/// of the lock is about to wait for this transaction.
pub(super) fn find_unless_own(
    call: &Call,
    snapshot: &Snapshot,
    writes: &[Write],
) -> Vec<(Key, LockStrength)> {
    let part = |key: &Key| mvcc::intent(snapshot, key).ok()??.part_of(call.txn?);
    let own =
        |key: &Key| part(key).or_else(|| key_checks::own(call, snapshot, key, call.txn?).ok()?);
    let mut foreign = find(call, writes);
    foreign.retain(|(key, strength)| own(key).is_none_or(|own| own.strength() < *strength));
    foreign
}

/// Before conditions are checked: an insert waits only for a writer. Others lock rows, so it is going to fail.
pub(super) fn omit_duplicates(
    call: &Call,
    writes: &[Write],
    foreign: &mut Vec<(Key, LockStrength)>,
) {
    foreign.retain(|(key, _)| {
        let place = writes.binary_search_by(|write| write.key.cmp(key));
        !place.is_ok_and(|at| writes[at].condition == WriteCondition::Absent)
            || call.replica.locks().has_foreign_writer(key, call.txn)
    });
}

/// Waits for the locks of other transactions by taking the same locks.
pub(super) async fn wait_for(
    call: &Call,
    writes: &[Write],
    foreign: Vec<(Key, LockStrength)>,
) -> KvResult<Option<Taken>> {
    if foreign.is_empty() {
        return Ok(None);
    }

    // A write that has lost its lock would wait in vain.
    let is_foreign = |write: &&Write| foreign.iter().any(|(key, _)| *key == write.key);
    check_locks(call, writes.iter().filter(is_foreign))?;

    let mut taken = Taken::new(call, call.require_txn()?);
    for (key, strength) in foreign {
        taken.lock(call, &key, strength, LockWait::Block).await?;
    }
    Ok(Some(taken))
}

/// The lock that protects a key against this write.
fn strength(write: &Write) -> LockStrength {
    match (&write.op, write.condition.as_locked()) {
        // Whatever else it changes in the row, it does not change the key.
        (WriteOp::Put(_), _) => LockStrength::NoKeyExclusive,
        (WriteOp::Delete, _) => LockStrength::Exclusive,
        _ if write.is_key_check() => LockStrength::KeyShared,
        (WriteOp::Check, WriteCondition::Locked { is_shared: false, .. }) => {
            LockStrength::NoKeyExclusive
        }
        (WriteOp::Check, _) => LockStrength::Shared,
    }
}
