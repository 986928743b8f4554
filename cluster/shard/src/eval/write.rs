//! The common steps of all conditional writes: what lies under their keys, conditions, and the
//! choice of the timestamp.

use super::key_checks;
use crate::call::{Call, View};
use base::api::lock::LockStrength;
use base::api::{Write, WriteCondition, WriteOp};
use base::layout::{self, FIRST_USER_OID};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp, TxnId};
use storage::mvcc::{self, Intent, Version};

/// The newest committed version of a row, without its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Newest {
    pub(super) ts: Timestamp,
    /// False for a tombstone.
    pub(super) is_row: bool,
}

impl Newest {
    fn of(version: &Version) -> Newest {
        Newest { ts: version.ts, is_row: version.value.is_some() }
    }
}

/// The newest committed version under each key. The caller holds the latches of the keys.
///
/// Of a write without a condition, as that of an index entry, it only matters that it lies above that version. So if a
/// bound for it lies below `wanted`, the bound stands in, and nothing is read.
pub(super) fn newest(
    call: &Call,
    view: &View,
    writes: &[Write],
    wanted: Timestamp,
) -> KvResult<Vec<Option<Newest>>> {
    let stand_in = |write: &Write| {
        let is_blind = write.condition == WriteCondition::NotNewerThan(Timestamp::MAX);
        let bound = is_blind.then(|| call.replica.version_bound(&write.key));
        bound.filter(|bound| *bound < wanted).map(|ts| Newest { ts, is_row: false })
    };
    let mut newest: Vec<Option<Newest>> = writes.iter().map(stand_in).collect();

    // The row cache has those that the transaction has locked, unless they are many.
    let mut unknown = Vec::with_capacity(writes.len());
    let open = writes.iter().zip(&newest).filter(|(_, bound)| bound.is_none());
    unknown.extend(open.map(|(write, _)| &write.key));
    let stored = mvcc::newest_of(&view.snapshot, &unknown)?;
    for (own, stored) in newest.iter_mut().filter(|own| own.is_none()).zip(&stored) {
        *own = stored.as_ref().map(Newest::of);
    }
    Ok(newest)
}

/// The same without stand-ins.
pub(super) fn read_newest(view: &View, keys: &[&Key]) -> KvResult<Vec<Option<Newest>>> {
    let versions = mvcc::newest_of(&view.snapshot, keys)?;
    Ok(versions.iter().map(|version| version.as_ref().map(Newest::of)).collect())
}

/// The timestamp at which an earlier copy of this request has written its versions, if it has.
/// Timestamps are unique: a version at the requested one, or one that remembers it, can only come
/// from this request.
pub(super) fn version_of(
    view: &View,
    writes: &[Write],
    newest: &[Option<Newest>],
    wanted: Timestamp,
) -> KvResult<Option<Timestamp>> {
    for (write, newest) in writes.iter().zip(newest) {
        // The versions of an earlier copy are at or above the requested timestamp, so older ones
        // need no closer look.
        if newest.as_ref().is_none_or(|newest| newest.ts < wanted)
            || Bug::RetryNotRecognised.is_planted()
        {
            continue;
        }

        let versions = mvcc::versions(&view.snapshot, &write.key, wanted.prev())?;
        let is_ours = |v: &&Version| v.ts == wanted || v.requested_ts == Some(wanted);
        if let Some(ours) = versions.iter().find(is_ours) {
            return Ok(Some(ours.ts));
        }
    }
    Ok(None)
}

/// The intent under each key.
pub(super) fn intents(view: &View, writes: &[Write]) -> KvResult<Vec<Option<Intent>>> {
    if view.is_free_of_intents {
        return Ok(vec![None; writes.len()]);
    }
    Ok(mvcc::intents_of(&view.snapshot, &keys(writes))?)
}

fn keys(writes: &[Write]) -> Vec<&Key> {
    writes.iter().map(|write| &write.key).collect()
}

/// The transaction's own parts of the intents found.
pub(super) fn own(txn: TxnId, intents: &[Option<Intent>]) -> Vec<Option<Intent>> {
    intents.iter().map(|intent| intent.as_ref()?.part_of(txn)).collect()
}

/// What other transactions have in the way of a commit's writes: parts of the intents found, and check intents.
pub(super) fn foreign(
    call: &Call,
    view: &View,
    writes: &[Write],
    intents: &[Option<Intent>],
    newest: &[Option<Newest>],
) -> KvResult<Vec<(Key, Intent)>> {
    let locks = writes.iter().map(|write| (&write.key, strength(write)));
    let mut found = conflicting(call, view, locks, intents)?;

    // Where a row is there whatever becomes of the intent, the outcome is certain: a key check holds, an insert fails.
    found.retain(|(key, part)| {
        let Ok(at) = writes.binary_search_by(|write| write.key.cmp(key)) else { return true };
        let is_certain = match key_checks::is_key_check(&writes[at]) {
            true => !part.has_strength() && part.op != WriteOp::Delete,
            false => writes[at].condition == WriteCondition::Absent && part.op == WriteOp::Check,
        };
        !(is_certain && newest[at].is_some_and(|newest| newest.is_row))
    });
    Ok(found)
}

/// The same for locks of these strengths.
pub(super) fn conflicting<'a>(
    call: &Call,
    view: &View,
    locks: impl Iterator<Item = (&'a Key, LockStrength)> + Clone,
    intents: &[Option<Intent>],
) -> KvResult<Vec<(Key, Intent)>> {
    let exclusive = locks.clone().filter(|(_, strength)| *strength == LockStrength::Exclusive);
    let mut found = key_checks::foreign(call, &view.snapshot, exclusive.map(|(key, _)| key))?;

    for ((key, strength), intent) in locks.zip(intents) {
        let Some(intent) = intent else { continue };
        let others = intent.parts().filter(|part| call.txn != Some(part.anchor.txn));
        let others = others.filter(|part| part.strength().conflicts_with(strength));
        found.extend(others.map(|part| (key.clone(), part)));
    }
    Ok(found)
}

/// The weakest lock that the intent of a write can stand for.
pub(super) fn strength(write: &Write) -> LockStrength {
    match (&write.op, write.condition) {
        (WriteOp::Delete, _) | (_, WriteCondition::Absent) => LockStrength::Exclusive,
        (_, condition) if condition.held().is_some() => LockStrength::Exclusive,
        _ if write.is_key_check() => LockStrength::KeyShared,
        (WriteOp::Check, WriteCondition::Locked { is_shared: true, .. }) => LockStrength::Shared,
        _ => LockStrength::NoKeyExclusive,
    }
}

/// Checks the condition of a write against the newest committed version.
pub(super) fn check(call: &Call, write: &Write, newest: Option<&Newest>) -> KvResult<()> {
    let newest_ts = newest.map(|newest| newest.ts).unwrap_or_default();
    let is_met = match write.condition.as_locked() {
        WriteCondition::NotNewerThan(observed) => newest_ts <= observed,
        WriteCondition::UnchangedSince(ts) => {
            newest_ts <= ts
                && (newest.is_some() || ts >= call.replica.safe_point_of_key(&write.key))
        }
        WriteCondition::Locked { .. } if Bug::LockedRowsNotChecked.is_planted() => true,
        WriteCondition::Locked { observed, .. }
        | WriteCondition::Held(observed)
        | WriteCondition::Exclusive { observed, .. }
        | WriteCondition::Retaken { observed, .. } => {
            let rewritten = || call.replica.locks().rewritten(&write.key, call.txn?, observed);
            newest_ts == observed || rewritten() == Some(newest_ts)
        }
        // A deleted row has left a tombstone, which counts as absent.
        WriteCondition::Absent if newest.is_some_and(|newest| newest.is_row) => {
            return Err(KvError::KeyExists { key: write.key.clone() });
        }
        WriteCondition::Absent => true,
        WriteCondition::Present | WriteCondition::KeyShared(..) => {
            newest.is_some_and(|newest| newest.is_row)
        }
    };

    if is_met { Ok(()) } else { Err(conflict(write, newest_ts)) }
}

/// Refuses writes whose locks have had a gap.
pub(super) fn check_locks<'a>(
    call: &Call,
    writes: impl IntoIterator<Item = &'a Write>,
) -> KvResult<()> {
    let mut table = None;
    for write in writes {
        let Some((strength, since)) = write.condition.lock() else { continue };
        let locks = table.get_or_insert_with(|| call.replica.locks());
        if !call.txn.is_some_and(|txn| locks.has_held(&write.key, txn, strength, since))
            && !Bug::GapOfLockIgnored.is_planted()
        {
            return Err(conflict(write, Timestamp::ZERO));
        }
    }
    Ok(())
}

pub(super) fn conflict(write: &Write, newer: Timestamp) -> KvError {
    KvError::WriteConflict { key: write.key.clone(), newer }
}

/// True if the operation writes a version.
pub(super) fn leaves_version(write: &Write) -> bool {
    !matches!(write.op, WriteOp::Check)
}

/// The value to write; `None` is a tombstone.
pub(super) fn value(op: &WriteOp) -> Option<&[u8]> {
    match op {
        WriteOp::Put(value) => Some(value),
        WriteOp::Delete | WriteOp::Check => None,
    }
}

/// The choice of a timestamp.
pub(super) enum TimestampChoice {
    /// Write at this timestamp.
    Take(Timestamp),
    /// Something at this timestamp forbids the requested one, and the write may not take another.
    TooLate(Timestamp),
}

/// Chooses the timestamp of a write: the requested one if it lies above `floor`, or else a newly
/// drawn one. The caller holds its latches meanwhile, so no new read can raise the floor above the
/// drawn timestamp.
pub(super) async fn choose(
    call: &Call,
    requested: Timestamp,
    floor: Timestamp,
    exact: bool,
    deadline: Timestamp,
) -> KvResult<TimestampChoice> {
    if requested > floor {
        return Ok(TimestampChoice::Take(requested));
    }
    if exact {
        return Ok(TimestampChoice::TooLate(floor));
    }

    // Other copies of the request would draw even higher, so this refusal is final.
    let drawn = call.draw_above(floor).await?;
    Ok(if drawn <= deadline {
        TimestampChoice::Take(drawn)
    } else {
        TimestampChoice::TooLate(floor)
    })
}

/// Refuses writes that need space when the disk is nearly full. Deletes are still allowed. So are
/// writes to the catalog, because DROP TABLE and TRUNCATE need them.
pub(super) fn check_disk<'a>(
    call: &Call,
    writes: impl IntoIterator<Item = &'a Write>,
) -> KvResult<()> {
    if writes.into_iter().any(grows) {
        crate::disks::check_room(call)?;
    }
    Ok(())
}

/// True if the write adds user data.
fn grows(write: &Write) -> bool {
    let is_users = |(table, index, _)| {
        table >= FIRST_USER_OID
            || table == layout::NOTIFICATION_TABLE
            || table == layout::LARGE_OBJECT_TABLE && index != layout::PRIMARY_INDEX
    };
    matches!(write.op, WriteOp::Put(_)) && layout::split_key(&write.key).is_none_or(is_users)
}
