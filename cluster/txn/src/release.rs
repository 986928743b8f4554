//! Releases locks. If a range cannot be reached, the release is repeated: until it arrives, or until
//! the range would release the locks of a silent transaction by itself, they block others.

use crate::client::Core;
use crate::run_to_end::RunToEnd;
use crate::sender::SendOptions;
use base::api::RangeOp;
use base::api::lock::{LockStrength, UnlockRequest};
use base::codec::Since;
use base::{BoxFuture, Key, KvError, TxnId, Version};
use std::sync::Arc;
use std::time::Duration;

/// How long a transaction that continues waits for the release. After that the release goes on in
/// the background.
const RELEASE_WAIT: Duration = Duration::from_secs(1);
/// How long a transaction that ends waits for the release. This is short, as the client may have
/// cancelled it because a range does not answer.
const LAST_RELEASE_WAIT: Duration = Duration::from_millis(100);

/// How long the release for a transaction that ends is repeated: as long as ranges keep the locks of a
/// silent transaction.
const LAST_RELEASE_MAX: Duration = Duration::from_secs(60);

/// Locks of a transaction that ends.
#[derive(Debug)]
pub(crate) struct Release {
    pub(crate) txn: TxnId,
    pub(crate) keys: Vec<Key>,
}

/// Releases the locks of a transaction that ends.
pub(crate) async fn run(core: &Arc<Core>, release: Release) {
    unlock(core, release.txn, release.keys, ReleaseKind::Last).await;
}

/// The same without waiting.
pub(crate) fn in_background(core: &Arc<Core>, release: Release) {
    if release.keys.is_empty() {
        return;
    }
    let task = {
        let core = core.clone();
        async move { run(&core, release).await }
    };
    core.env.clock.spawn(Box::pin(task));
}

/// Releases some locks of a transaction that continues. Returns false if it may still hold them.
pub(crate) async fn unlock_keys(core: &Arc<Core>, txn: TxnId, keys: Vec<Key>) -> bool {
    unlock(core, txn, keys, ReleaseKind::Some).await
}

/// Makes some locks of a transaction that continues as weak as this.
pub(crate) async fn weaken(core: &Arc<Core>, txn: TxnId, keys: Vec<Key>, strength: LockStrength) {
    unlock(core, txn, keys, ReleaseKind::Keep(strength)).await;
}

/// What a release is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReleaseKind {
    /// The transaction ends.
    Last,
    /// It continues without these locks.
    Some,
    /// It continues with weaker ones.
    Keep(LockStrength),
}

/// Releases locks. The caller waits for a limited time, and then the release goes on in the
/// background. Returns true if all locks are released.
#[inline(never)]
fn unlock(core: &Arc<Core>, txn: TxnId, keys: Vec<Key>, how: ReleaseKind) -> BoxFuture<'_, bool> {
    Box::pin(async move {
        let is_last = how == ReleaseKind::Last;
        let keep = match how {
            ReleaseKind::Keep(strength) => Some(strength),
            ReleaseKind::Last | ReleaseKind::Some => None,
        };

        // From here on no new leader gets them. One that has got them serves the release afterwards.
        core.keeper.give_up(txn, &keys, keep);
        let has_number =
            !is_last && core.env.transport.active_version() >= Version::RECLAIMED_LOCKS;
        let number = Since(if has_number { core.keeper.number_release(txn) } else { 0 });
        let clock = core.env.clock.clone();
        let task = {
            let core = core.clone();
            async move {
                let sending = SendOptions::to_each_range(txn, core.env.config.outage);
                let make = |keys: &[Key], _| {
                    RangeOp::Unlock(UnlockRequest { keys: keys.to_vec(), is_last, keep, number })
                };

                let begun = core.env.clock.now();
                while let Some(error) = core.scatter(keys.clone(), sending, make).await.error {
                    // A transaction that continues releases them at its end.
                    let is_outage = matches!(error, KvError::Unavailable(_));
                    let waited = core.env.clock.now().since(begun);
                    if !is_last || !is_outage || waited >= LAST_RELEASE_MAX {
                        tracing::debug!(%txn, %error, "locks were not released");
                        return false;
                    }
                }
                true
            }
        };

        let task = RunToEnd::new(clock.clone(), Box::pin(task));
        let wait = if is_last { LAST_RELEASE_WAIT } else { RELEASE_WAIT };
        crate::backoff::within(&*clock, wait, Box::pin(task)).await.unwrap_or(false)
    })
}
