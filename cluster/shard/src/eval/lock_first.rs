//! A lock request with a limit: tries so many keys at a time, in order, until it has locked a row.
//!
//! Only its last round takes locks, so a request that fails leaves none.

use super::lock;
use crate::call::Call;
use base::KvResult;
use base::api::lock::{LockRequest, LockResponse, LockWait, LockedValue};
use base::zoo::Bug;

pub(super) async fn run(call: &Call, request: LockRequest) -> KvResult<LockResponse> {
    let (limit, mut rest) = (request.limit.0 as usize, &request.keys[..]);
    let mut values = Vec::new();
    loop {
        let keys = rest.split_off(..limit.min(rest.len())).unwrap_or_default();
        let mut sorted = keys.to_vec();
        sorted.sort();
        let round = LockRequest::new(sorted.clone(), request.mode(), LockWait::Skip);
        let response = lock::run(call, round).await?;

        let place = |key| sorted.partition_point(|own| own < key);
        values.extend(keys.iter().map(|key| response.values[place(key)].clone()));
        let has_locked = response.values.iter().any(|own| matches!(own, LockedValue::Held { .. }));
        if rest.is_empty() || has_locked && !Bug::LockLimitIgnored.is_planted() {
            return Ok(LockResponse { values, ..response });
        }
    }
}
