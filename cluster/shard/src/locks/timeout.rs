//! Times a wait for a row lock as PostgreSQL does, which waits for one transaction after the other.
//!
//! **`lock_timeout` begins anew when the awaited holder is out of the way.** So a request in a queue that moves does not
//! fail. Sharers that come and go beside the awaited one change nothing.

use crate::call::Call;
use base::api::lock::LockStrength;
use base::{Key, KvError};
use std::time::Duration;

/// A request looks this often within its timeout whether the holder has changed. To wake all requests of a long queue at
/// each change would cost more than the queue's work.
const LOOKS: u32 = 16;

/// Completes when one holder has kept the request from the key for `limit`.
pub(super) async fn expiry(
    call: &Call,
    key: &Key,
    strength: LockStrength,
    limit: Duration,
) -> KvError {
    let (mut awaited, mut deadline) = (None, call.now() + limit);
    loop {
        let now = call.now();
        {
            let locks = call.replica.locks();
            let holders = || locks.in_the_way(key, call.txn, strength);
            if !holders().any(|holder| Some(holder) == awaited) {
                (awaited, deadline) = (holders().next(), now + limit);
            }
        }

        if now >= deadline {
            return KvError::LockNotAvailable { key: key.clone() };
        }
        call.replica.env.clock.sleep(deadline.since(now).min(limit / LOOKS)).await;
    }
}
