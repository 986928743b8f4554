//! The newest versions of rows that a request has locked.

use super::lock::Claim;
use super::lock_intents::FoundIntents;
use crate::call::View;
use base::api::WriteOp;
use base::api::lock::LockedValue;
use base::codec::Blob;
use base::{Key, KvResult, Timestamp};
use storage::mvcc;

/// Fills in the newest committed version under every key that was not skipped.
pub(super) fn read(
    view: &View,
    keys: &[Key],
    claims: &[Claim],
    values: &mut [LockedValue],
) -> KvResult<()> {
    let mut reader = mvcc::Reader::for_keys(&view.snapshot, keys.len());
    for ((key, claim), place) in keys.iter().zip(claims).zip(values) {
        if *claim == Claim::Skipped {
            *place = LockedValue::Skipped;
            continue;
        }

        let version = reader.get(key, Timestamp::MAX)?;
        let observed = version.as_ref().map(|version| version.ts).unwrap_or_default();
        let value = version.and_then(|version| version.value).map(Blob);
        *place = LockedValue::Held { value, observed };
    }
    Ok(())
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
