//! The newest versions of rows that a request has locked: from the table of locks where it knows them, else from
//! storage.

use super::lock::Claim;
use super::lock_intents::FoundIntents;
use crate::call::{Call, View};
use crate::locks::table::{Moment, Reign};
use base::api::WriteOp;
use base::api::lock::LockedValue;
use base::codec::Blob;
use base::{Key, KvResult, Timestamp};
use smallvec::SmallVec;
use storage::StorageResult;
use storage::mvcc::{self, Version};

/// The newest committed version under every key that was not skipped. The state was pinned after all writes had
/// ended that were running at the moment `since`.
pub(super) fn read(
    call: &Call,
    view: &View,
    keys: &[Key],
    claims: &[Claim],
    since: Moment,
) -> KvResult<Vec<LockedValue>> {
    let mut newest = newest(call, view, keys, since);
    let mut reader = mvcc::Reader::new(&view.snapshot);

    let mut values = Vec::with_capacity(keys.len());
    for (key, claim) in keys.iter().zip(claims) {
        let known = newest.next().flatten();
        if *claim == Claim::Skipped {
            values.push(LockedValue::Skipped);
            continue;
        }

        let version = match known {
            Some(version) => {
                let version = Some(version?);
                debug_assert_eq!(version, reader.get(key, Timestamp::MAX)?, "an outdated row");
                version
            }
            None => reader.get(key, Timestamp::MAX)?,
        };
        let observed = version.as_ref().map(|version| version.ts).unwrap_or_default();
        let value = version.and_then(|version| version.value).map(Blob);
        values.push(LockedValue::Held { value, observed });
    }
    Ok(values)
}

/// Puts what own and committed intents write in place of the stored versions.
pub(super) fn overlay(keys: &[Key], values: &mut [LockedValue], found: &FoundIntents) {
    for (key, value) in keys.iter().zip(values) {
        let Some((intent, observed)) = found.newest(key) else { continue };
        let written = match &intent.op {
            WriteOp::Put(written) => Some(written.clone()),
            WriteOp::Delete => None,
            WriteOp::Check => continue,
        };
        *value = LockedValue::Held { value: written, observed };
    }
}

/// What the table of locks knows of these rows.
fn newest(
    call: &Call,
    view: &View,
    keys: &[Key],
    since: Moment,
) -> impl Iterator<Item = Option<StorageResult<Version>>> {
    let (locks, reign) = (call.replica.locks(), Reign::of(view));
    let found = keys.iter().map(|key| locks.newest(key, since, reign));
    found.collect::<SmallVec<[_; 1]>>().into_iter()
}

/// The committed rows among the values, each with the time of its newest version.
pub(super) fn found<'a>(
    keys: &'a [Key],
    values: &'a [LockedValue],
) -> impl Iterator<Item = (&'a Key, Timestamp)> {
    keys.iter().zip(values).filter_map(|(key, value)| match value {
        LockedValue::Held { value: Some(_), observed } if *observed > Timestamp::ZERO => {
            Some((key, *observed))
        }
        _ => None,
    })
}
