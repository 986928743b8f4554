//! The newest versions of rows that a request has locked.

use super::lock::Claim;
use super::lock_intents::FoundIntents;
use crate::call::View;
use base::api::WriteOp;
use base::api::lock::LockedValue;
use base::codec::Blob;
use base::{Key, KvResult, Timestamp};
use smallvec::SmallVec;
use storage::mvcc::{self, KeyUse};

/// Fills in the newest committed version under every key that was not skipped.
pub(super) fn read(
    view: &View,
    keys: &[Key],
    claims: &[Claim],
    values: &mut [LockedValue],
) -> KvResult<()> {
    let claimed = |place: &usize| claims[*place] != Claim::Skipped;
    let wanted: SmallVec<&Key, 16> = (0..keys.len()).filter(claimed).map(|at| &keys[at]).collect();
    let mut places = (0..keys.len()).filter(claimed);

    values.fill(LockedValue::Skipped);
    mvcc::visit_versions_of(
        &view.snapshot,
        &wanted,
        Timestamp::MAX,
        KeyUse::Lock,
        |_, version| {
            let observed = version.as_ref().map(|version| version.ts).unwrap_or_default();
            let value = version.and_then(|version| version.value).map(Blob);
            let place = places.next().expect("each wanted key has a place");
            values[place] = LockedValue::Held { value, observed };
        },
    )?;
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
