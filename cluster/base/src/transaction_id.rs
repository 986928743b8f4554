//! The ids that SQL shows for transactions (`docs/design/transactions.md#transaction-ids`).
//!
//! Consumers of the replication stream compare the low 32 bits of ids, so those count transactions. Users also keep whole
//! ids in tables, which move to other clusters, so a cluster's ids have to exceed those of an earlier one. A counter does
//! both if it only ever jumps by multiples of 2^32, to a place that follows from the time.

use crate::Timestamp;
use std::time::Duration;

/// The system table that says how transactions have ended, by their ids.
pub const OUTCOME_TABLE: u32 = 40;

/// All ids are above this.
const BASE: u64 = 1 << 62;

/// A jump by this leaves the low 32 bits alone.
const EPOCH: u64 = 1 << 32;

/// Each millisecond leaves room for 2^20 ids.
const MILLISECOND_BITS: u32 = 20;

/// The room of this time exceeds [`EPOCH`], by which a jump may overshoot.
const OVERSHOOT: Duration = Duration::from_secs(5);

/// The id with which a cluster begins to count. Its low 32 bits go on from the ticks, which ids were before.
pub fn first(now: Timestamp) -> u64 {
    at_least(BASE + now.0 / Timestamp::TICK, now)
}

/// Makes an id jump over those that any cluster has given out until a time.
pub fn beyond(id: u64, time: Timestamp) -> u64 {
    at_least(id, time.plus(OVERSHOOT))
}

fn at_least(id: u64, time: Timestamp) -> u64 {
    let least = BASE + (time.millis() << MILLISECOND_BITS).min(BASE - 2 * EPOCH);
    id + least.saturating_sub(id).next_multiple_of(EPOCH)
}

/// True if the transaction has asked for its id. Only then does its commit leave a record in [`OUTCOME_TABLE`].
pub fn is_asked(id: u64) -> bool {
    id.is_multiple_of(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_keeps_the_low_bits_and_passes_an_earlier_cluster() {
        let time = |millis: u64| Timestamp::new(1_800_000_000_000 + millis, 0);
        for millis in (0..20_000).step_by(700) {
            let (old, own) = (first(time(millis)), first(time(0)));
            assert_eq!(old as u32, (time(millis).0 / Timestamp::TICK) as u32);

            let jumped = beyond(own, time(millis));
            assert!(jumped > old + 1_000_000 && jumped as u32 == own as u32);
            assert_eq!(beyond(jumped, time(millis)), jumped);
        }
    }
}
