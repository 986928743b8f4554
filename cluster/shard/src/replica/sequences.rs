//! The sequences that a leader serves from memory (`docs/design/catalog.md#sequences`).
//!
//! **A reservation counts only while the version that it has written is the counter's newest.** Every other leader writes
//! before it hands out a value, and so does `setval`. So nothing has to be told of elections, splits or failed commands.

use crate::eval::increment::advance;
use base::api::increment::{Counter, IncrementOp};
use base::api::sequence::{GrantId, NextValues, SequenceResponse, UnusedValues};
use base::zoo::Bug;
use base::{Key, KvResult, MonoTime, SpanSet, Timestamp};
use std::collections::BTreeMap;
use std::time::Duration;

/// A sequence with so many uses in a [`WINDOW`] is busy. Its reservations grow, so that its callers rarely wait for the log.
const BUSY_USES: u32 = 100;
const WINDOW: Duration = Duration::from_secs(1);

/// Values of a usual reservation, as many as PostgreSQL logs ahead.
pub(crate) const RESERVED: u32 = 32;
/// A reservation covers so many requests of the present size, unless that is bulk.
const RESERVED_REQUESTS: i64 = 4;
const BULK_VALUES: i64 = 128;
/// That of a busy sequence is meant to last so long, and is at most so many times the one before.
const RESERVED_TIME: Duration = Duration::from_secs(2);
const GROWTH: f64 = 8.0;

/// Most values that are taken ahead of need, and the largest part of what the sequence has left.
const AHEAD_MAX: i128 = 65_536;
const AHEAD_PART: i128 = 16;

/// For so long after a handover has begun, nothing is reserved ahead.
const HANDOVER_TIME: Duration = Duration::from_secs(2);

/// Beyond so many sequences, the older half is forgotten. Nothing else removes dropped ones.
const SEQUENCES_MAX: usize = 65_536;

/// The newest version of a counter.
#[derive(Clone, Copy)]
pub(crate) struct StoredCounter {
    pub(crate) ts: Timestamp,
    pub(crate) counter: Option<Counter>,
}

/// Those of one replica.
#[derive(Default)]
pub(crate) struct Sequences {
    by_key: BTreeMap<Key, LeaderState>,
    handover_until: MonoTime,
}

#[derive(Default)]
struct LeaderState {
    /// When the present window began, and its uses so far.
    window: MonoTime,
    uses: u32,
    /// Whether the window before it was busy.
    was_busy: bool,
    reservation: Option<Reservation>,
}

/// The values after `last`, up to the stored `bound`.
#[derive(Clone, Copy)]
struct Reservation {
    written: Timestamp,
    bound: i64,
    last: i64,
    by: i64,
    grant: GrantId,
    /// When it was made, and with how many values.
    made: MonoTime,
    size: i64,
}

impl Reservation {
    fn left(&self) -> u32 {
        let left = self.bound.abs_diff(self.last) / self.by.unsigned_abs();
        u32::try_from(left).unwrap_or(u32::MAX)
    }

    fn move_to(&mut self, last: i64) -> GrantId {
        self.last = last;
        self.grant.serial += 1;
        self.grant
    }
}

impl LeaderState {
    fn valid(&mut self, stored: StoredCounter) -> Option<&mut Reservation> {
        let is_valid = |own: &&mut Reservation| {
            own.written == stored.ts || Bug::StaleReservationUsed.is_planted()
        };
        self.reservation.as_mut().filter(is_valid)
    }

    fn is_busy(&self) -> bool {
        self.was_busy || self.uses >= BUSY_USES
    }
}

impl Sequences {
    pub(crate) fn note_uses(&mut self, key: &Key, uses: u32, now: MonoTime) {
        let state = self.state(key);
        let age = now.since(state.window);
        if age >= WINDOW {
            state.was_busy = state.uses >= BUSY_USES && age < 2 * WINDOW;
            (state.window, state.uses) = (now, 0);
        }
        state.uses = state.uses.saturating_add(uses);
    }

    fn state(&mut self, key: &Key) -> &mut LeaderState {
        if self.by_key.len() > SEQUENCES_MAX {
            let mut times: Vec<_> = self.by_key.values().map(|state| state.window).collect();
            let median = *times.select_nth_unstable(SEQUENCES_MAX / 2).1;
            self.by_key.retain(|_, state| state.window > median);
        }
        // The key may share the memory of a whole message.
        self.by_key.entry(Key::copy_from(key)).or_default()
    }

    /// `None` if later values are out, or a copy of the request has come before.
    pub(crate) fn take_back(&mut self, key: &Key, unused: UnusedValues) -> Option<GrantId> {
        let own = self.by_key.get_mut(key)?.reservation.as_mut()?;
        let is_latest = own.grant == unused.grant || Bug::OvertakenValuesReturn.is_planted();
        is_latest.then(|| own.move_to(unused.last))
    }

    /// Where the counter stands, and how many values are reserved beyond that.
    pub(crate) fn read(&mut self, key: &Key, stored: StoredCounter) -> (Option<Counter>, u32) {
        match self.by_key.get_mut(key).and_then(|state| state.valid(stored)) {
            Some(own) => (Some(Counter { value: own.last, is_called: true }), own.left()),
            None => (stored.counter, 0),
        }
    }

    /// Hands out values. If they are not reserved, a new bound comes with them, which has to be written `at` before
    /// they leave. Without that timestamp nothing happens then.
    pub(crate) fn next(
        &mut self,
        key: &Key,
        stored: StoredCounter,
        wanted: &NextValues,
        (now, at): (MonoTime, Option<Timestamp>),
    ) -> KvResult<Option<(SequenceResponse, Option<i64>)>> {
        let (known, is_leaving) = (self.read(key, stored).0, now < self.handover_until);
        let NextValues { by, min, max, start, cycle, .. } = *wanted;
        let op = IncrementOp::Next { by, count: wanted.count.into(), min, max, start, cycle };
        let Some((needed, given)) = advance(known, op)? else {
            return Ok(Some((SequenceResponse::Exhausted, None)));
        };

        let state = self.state(key);
        let (first, count, last) = (given.first.unwrap_or(start), given.count, needed.value);
        let response = |grant| SequenceResponse::Values {
            grant,
            first,
            count: u32::try_from(count).unwrap_or(u32::MAX),
            retired: 0,
        };

        let precedes = |left: i64, right: i64| if by > 0 { left < right } else { left > right };
        if let Some(own) = state.valid(stored)
            && own.by == by
            && precedes(own.last, first)
            && !precedes(own.bound, last)
        {
            return Ok(Some((response(own.move_to(last)), None)));
        }

        let Some(at) = at else { return Ok(None) };
        let previous = state.valid(stored).copied().filter(|_| state.is_busy());
        let ahead = if is_leaving { 0 } else { values_ahead(wanted, (last, count), previous, now) };
        let (bound, grant) = (stepped(last, by, ahead), GrantId { origin: at, serial: 0 });
        state.reservation = Some(Reservation {
            written: at,
            bound,
            last,
            by,
            grant,
            made: now,
            size: count + ahead,
        });
        Ok(Some((response(grant), Some(bound))))
    }

    /// Ends a reservation. Returns the value that has to be written `at`.
    pub(crate) fn release(
        &mut self,
        key: &Key,
        stored: StoredCounter,
        at: Timestamp,
    ) -> Option<i64> {
        let own = self.by_key.get_mut(key)?.valid(stored).filter(|own| own.last != own.bound)?;
        (own.written, own.bound) = (at, own.last);
        Some(own.last)
    }

    /// These keys are about to get another leader. Returns those with reserved values, in order.
    pub(crate) fn begin_handover(&mut self, spans: &SpanSet, now: MonoTime) -> Vec<Key> {
        let mut keys = Vec::new();
        for (key, state) in self.by_key.iter().filter(|(key, _)| spans.contains(key)) {
            self.handover_until = now + HANDOVER_TIME;
            if state.reservation.is_some_and(|own| own.last != own.bound) {
                keys.push(key.clone());
            }
        }
        keys
    }
}

/// How many values to reserve beyond the `count` that end with `last`. Only a busy sequence has a `previous` reservation.
fn values_ahead(
    wanted: &NextValues,
    (last, count): (i64, i64),
    previous: Option<Reservation>,
    now: MonoTime,
) -> i64 {
    let by_need = match previous {
        Some(own) => {
            let growth = RESERVED_TIME.div_duration_f64(now.since(own.made)).min(GROWTH);
            (own.size as f64 * growth) as i64
        }
        None if count <= BULK_VALUES => count * (RESERVED_REQUESTS - 1),
        None => 0,
    };

    let usual = (i128::from(RESERVED) - i128::from(count)).min(values_left(wanted, last)) as i64;
    by_need.min(share(wanted, last)).max(usual)
}

/// How many values follow one before the bound.
fn values_left(wanted: &NextValues, after: i64) -> i128 {
    let bound = if wanted.by > 0 { wanted.max } else { wanted.min };
    (i128::from(bound) - i128::from(after)) / i128::from(wanted.by)
}

/// How many of those may be taken ahead of need.
fn share(wanted: &NextValues, after: i64) -> i64 {
    (values_left(wanted, after) / AHEAD_PART).clamp(0, AHEAD_MAX) as i64
}

/// The result lies within the bounds, though its distance may not fit.
fn stepped(value: i64, by: i64, steps: i64) -> i64 {
    value.wrapping_add(by.wrapping_mul(steps))
}
