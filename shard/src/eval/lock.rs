//! Takes row locks and reads the newest committed versions. Touches the keys: it waits for running
//! writes. But it records nothing in the timestamp cache, because COMMIT checks the observed
//! versions again.
//!
//! **Rows only**: an UPDATE or a foreign key check asks for rows, not for keys. A transaction that
//! inserts a row holds its key's lock before others can see a row there. So if such a request finds the
//! lock taken, it looks whether there is a row, and does not wait if there is none.
//!
//! **An intent of the transaction itself is its lock**, and what it has written there is the newest version.
//!
//! A request without keys is a heartbeat. It keeps waiting transactions from taking over the locks
//! that its transaction holds in this range ([`crate::env::StoreConfig::lock_expiry`]).

use super::locked;
use crate::call::{Call, View};
use crate::conflict::{Conflicts, Purpose};
use crate::locks::probe::{has_ended, release_ended};
use crate::locks::wait::Taken;
use crate::sequencer::latches::LatchSpans;
use base::api::lock::{LockRequest, LockResponse, LockWait, LockedValue};
use base::codec::Since;
use base::{Key, KvError, KvResult, Timestamp};
use futures::future::{Either, select};
use std::pin::pin;
use storage::mvcc::{self, Intent};

/// What the request has got of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    Held,
    Skipped,
    /// There was no row to lock.
    Empty,
}

pub(super) async fn run(call: &Call, request: LockRequest) -> KvResult<LockResponse> {
    let txn = call.require_txn()?;
    let (keys, wait) = (&request.keys, request.wait);

    let term = call.leading().await?;
    crate::call::check_keys(&*call.descriptor()?, keys)?;

    // First the row locks, key by key. They may have to wait for other transactions.
    let mut taken = Taken::new(call, txn);
    let accepts_proposed = request.accepts_proposed.0 && keys.len() == 1;
    if accepts_proposed {
        taken.accept_proposed();
    }
    let mut claims = Vec::with_capacity(keys.len());
    for key in keys {
        claims.push(claim(call, &mut taken, term, key, &request).await?);
    }
    if accepts_proposed
        && claims[0] == Claim::Held
        && let Some(response) = proposed(call, &mut taken, &keys[0])
    {
        return Ok(response);
    }

    // Then wait for writes that were running already, and for intents of transactions that are
    // committing.
    let mut conflicts = Conflicts::default();
    loop {
        let wanted = wanted(keys, &claims);
        let since = call.replica.locks().moment();
        call.replica.sequencer.settle(LatchSpans::keys(&wanted), Timestamp::MAX).await;
        let view = call.pin(term).await?;

        let (own, blocked): (Vec<_>, Vec<_>) =
            intents(&view, &wanted)?.into_iter().partition(|(_, intent)| intent.anchor.txn == txn);
        if blocked.is_empty() {
            let mut values = locked::read(call, &view, keys, &claims, since)?;
            locked::overlay(keys, &mut values, own);

            // All keys are answered as they are at one moment, so a row that has come in between
            // must be locked too.
            if let Some(place) = come(&values, &claims) {
                drop(view);
                claims[place] = claim(call, &mut taken, term, &keys[place], &request).await?;
                continue;
            }

            let values = if request.rows_only {
                leave_empty(&mut taken, keys, &mut claims, values)
            } else {
                values
            };
            let held_since = call.replica.seen().max(call.replica.safe_point());
            // The next round waits for the latch of whoever has frozen the table.
            if !taken.try_keep(held_since, since) {
                continue;
            }

            // COMMIT need not read these versions again.
            call.replica.locks().note_rows(locked::found(keys, &values), since);
            return Ok(LockResponse { values, since: held_since, is_proposed: Since(false) });
        }

        drop(view);
        let stuck: Vec<Key> = blocked.iter().map(|(key, _)| key.clone()).collect();
        let asked = conflicts.ask(call, blocked, Purpose::Write).await;

        // The next ones in the queues would ask the same, one after the other, and each wait through the outage.
        if let Err(outage @ KvError::Unavailable(_)) = &asked {
            call.replica.locks().send_away(&stuck, outage);
        }
        let alive = asked?;

        for alive in alive {
            // Its client may have the answer of COMMIT already. Then the intents are resolved in a moment.
            let waits =
                wait == LockWait::Block || (!alive.is_prepared && has_ended(call, alive.txn).await);
            match wait {
                _ if waits => {
                    conflicts.wait(call, alive).await.map_err(timed_out(&wanted))?;

                    // After the wait all keys are checked again.
                    break;
                }
                LockWait::Skip => {
                    taken.give_back(&alive.key);
                    let place = keys.iter().position(|key| *key == alive.key);
                    place.into_iter().for_each(|place| claims[place] = Claim::Skipped);
                }
                _ => return Err(KvError::LockNotAvailable { key: alive.key }),
            }
        }
    }
}

/// The answer with the version that the last holder of the lock has proposed, if its outcome is still open.
fn proposed(call: &Call, taken: &mut Taken, key: &Key) -> Option<LockResponse> {
    let (moment, (observed, value)) = {
        let locks = call.replica.locks();
        (locks.moment(), locks.proposed(key)?)
    };
    let since = call.replica.seen().max(call.replica.safe_point()).max(observed);
    let values = vec![LockedValue::Held { value: Some(value), observed }];
    taken.try_keep(since, moment).then_some(LockResponse {
        values,
        since,
        is_proposed: Since(true),
    })
}

/// Locks one key, or finds out that there is no row to lock.
async fn claim(
    call: &Call,
    taken: &mut Taken,
    term: u64,
    key: &Key,
    request: &LockRequest,
) -> KvResult<Claim> {
    let LockRequest { strength, wait, rows_only, .. } = *request;
    let to_claim = |is_held| if is_held { Claim::Held } else { Claim::Skipped };

    // Mostly the key is free, and the row need not be looked at before.
    if taken.lock(call, key, strength, LockWait::Skip).await?
        || has_own_intent(call, term, key).await?
    {
        return Ok(Claim::Held);
    }
    if !rows_only && wait == LockWait::Block {
        return taken.lock(call, key, strength, wait).await.map(to_claim);
    }

    // SKIP LOCKED does not wait for the holder's commit to see whether it leaves a row. The workers of a queue would
    // follow each other from job to job, one sync of the log at a time.
    let touch = LatchSpans::keys(std::slice::from_ref(key));
    let is_passed = wait == LockWait::Skip && call.replica.sequencer.is_being_written(touch);
    if rows_only && !is_passed && is_empty(call, term, key).await? {
        return Ok(Claim::Empty);
    }
    if wait != LockWait::Block {
        release_ended(call, term, key, strength).await?;
        return taken.lock(call, key, strength, wait).await.map(to_claim);
    }

    // The holder may delete the row, and the next one in the queue may insert another. There is no
    // reason to wait for that one, so look at the row from time to time.
    let lock = pin!(taken.lock(call, key, strength, wait));
    match select(lock, pin!(until_empty(call, term, key))).await {
        Either::Left((is_held, _)) => is_held.map(to_claim),
        Either::Right((gone, _)) => gone.map(|()| Claim::Empty),
    }
}

/// Then whoever holds the lock waits for that intent.
async fn has_own_intent(call: &Call, term: u64, key: &Key) -> KvResult<bool> {
    if call.replica.intents.is_zero(term) {
        return Ok(false);
    }
    let view = call.pin(term).await?;
    Ok(mvcc::intent(&view.snapshot, key)?.is_some_and(|intent| call.txn == Some(intent.anchor.txn)))
}

/// Waits until there is no row under the key.
async fn until_empty(call: &Call, term: u64, key: &Key) -> KvResult<()> {
    loop {
        call.replica.env.clock.sleep(call.config().report_wait_again).await;
        if is_empty(call, term, key).await? {
            return Ok(());
        }
    }
}

/// True if no row is committed under the key. An intent counts as a row: its transaction commits just
/// now, and its client may know that already.
async fn is_empty(call: &Call, term: u64, key: &Key) -> KvResult<bool> {
    // Mostly the holder of the lock has found the row.
    if call.replica.locks().has_row(key) {
        return Ok(false);
    }

    let touch = LatchSpans::keys(std::slice::from_ref(key));
    call.replica.sequencer.settle(touch, Timestamp::MAX).await;

    let view = call.pin(term).await?;
    if !view.is_free_of_intents && mvcc::intent(&view.snapshot, key)?.is_some() {
        return Ok(false);
    }
    Ok(mvcc::newest(&view.snapshot, key)?.is_none_or(|newest| newest.value.is_none()))
}

/// The keys that were not skipped.
fn wanted(keys: &[Key], claims: &[Claim]) -> Vec<Key> {
    let claimed = keys.iter().zip(claims).filter(|(_, claim)| **claim != Claim::Skipped);
    claimed.map(|(key, _)| key.clone()).collect()
}

/// The place of a row that was not there when its key was looked at.
fn come(values: &[LockedValue], claims: &[Claim]) -> Option<usize> {
    let is_row = |value: &LockedValue| matches!(value, LockedValue::Held { value: Some(_), .. });
    let mut both = values.iter().zip(claims);
    both.position(|(value, claim)| *claim == Claim::Empty && is_row(value))
}

/// Releases the keys under which there is no row, so that others can insert there.
fn leave_empty(
    taken: &mut Taken,
    keys: &[Key],
    claims: &mut [Claim],
    values: Vec<LockedValue>,
) -> Vec<LockedValue> {
    let answer = |((key, claim), value): ((&Key, &mut Claim), LockedValue)| match value {
        LockedValue::Held { value: None, observed } => {
            taken.give_back(key);
            *claim = Claim::Empty;
            LockedValue::Empty { observed }
        }
        other => other,
    };
    keys.iter().zip(claims).zip(values).map(answer).collect()
}

/// A wait for an intent that takes too long is reported as a lock timeout.
fn timed_out(wanted: &[Key]) -> impl Fn(KvError) -> KvError {
    let key = wanted.first().cloned().unwrap_or_default();
    move |error| match error {
        KvError::Unavailable(_) => KvError::LockNotAvailable { key: key.clone() },
        other => other,
    }
}

/// The intents under the keys.
fn intents(view: &View, keys: &[Key]) -> KvResult<Vec<(Key, Intent)>> {
    // The leader counts the intents of its range, so most requests need not search for them.
    if view.is_free_of_intents {
        return Ok(Vec::new());
    }
    let mut sorted: Vec<&Key> = keys.iter().collect();
    sorted.sort_unstable();
    sorted.dedup();

    let found = mvcc::intents_of(&view.snapshot, &sorted)?.into_iter().zip(sorted);
    Ok(found.filter_map(|(intent, key)| intent.map(|intent| (key.clone(), intent))).collect())
}
