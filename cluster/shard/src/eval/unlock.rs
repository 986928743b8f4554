//! Releases row locks of a transaction, and ends its requests that wait for locks. Touches only the
//! lock table.
//!
//! **Only the leader's table counts.** A sender whose answer got lost asks the next replica. If a
//! replica agreed that does not lead, the leader would keep the locks until they expire. So the
//! answer comes from a replica that has certainly led while it released them.

use crate::call::{Call, check_keys};
use base::KvError;
use base::KvResult;
use base::api::lock::UnlockRequest;
use base::zoo::Bug;

pub(super) async fn run(call: &Call, request: UnlockRequest) -> KvResult<()> {
    let txn = call.require_txn()?;
    let term = call.leading().await?;
    let begun = call.replica.locks().moment();
    check_keys(&*call.descriptor()?, &request.keys)?;

    // Release first: others wait for the locks, and a quorum may be slow to confirm the leader.
    let is_late = call.replica.with_locks(|locks| {
        if locks.has_overtaken(txn, request.number.0) && !Bug::LateReleaseObeyed.is_planted() {
            return (true, Vec::new());
        }

        // A late copy of a request for locks must not take them again.
        if request.is_last {
            locks.end(txn);
        }
        let keys = request.keys.iter();
        let wakers = match request.keep {
            Some(strength) => keys.flat_map(|key| locks.weaken(txn, key, strength)).collect(),
            None if request.keys.is_empty() => locks.release_all(txn),
            None => locks.release_each(txn, keys),
        };
        (false, wakers)
    });

    // If its sender still listens, it releases the locks when the transaction ends.
    if is_late {
        return Err(KvError::Cancelled);
    }
    call.pin(term).await?;

    // The next leader may have got the locks.
    if call.replica.locks().was_frozen(begun) {
        return Err(KvError::Unavailable(format!(
            "{} is handing its locks on",
            call.replica.range
        )));
    }
    Ok(())
}
