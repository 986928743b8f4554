//! Takes row locks and reads the newest committed versions. Touches the keys: it waits for running
//! writes. But it records nothing in the timestamp cache, because COMMIT checks the observed
//! versions again.
//!
//! **Rows only**: an UPDATE or a foreign key check asks for rows, not for keys. A transaction that
//! inserts a row holds its key's lock before others can see a row there. So if such a request finds the
//! lock taken, it looks whether there is a row, and does not wait if there is none.
//!
//! **An intent of the transaction itself is its lock**, as far as it is strong enough, and what it has written there is
//! the newest version. **A request that waits for a key holds neither that key nor a later one**, be it for a lock or
//! for an intent. So transactions that lock in ascending order do not deadlock.
//!
//! A request without keys is a heartbeat. It keeps waiting transactions from taking over the locks
//! that its transaction holds in this range ([`crate::env::StoreConfig::lock_expiry`]).

use super::lock_intents::{FoundIntents, IntentCheck, has_row};
use super::locked;
use crate::call::Call;
use crate::conflict::group::Alive;
use crate::locks::probe::{has_ended, release_ended};
use crate::locks::wait::Taken;
use crate::sequencer::latches::LatchSpans;
use base::api::lock::{LockRequest, LockResponse, LockStrength, LockWait, LockedValue};
use base::codec::Since;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp};
use futures::future::{Either, select};
use std::pin::pin;
use storage::mvcc;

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
    claim_next(call, &mut taken, term, &request, &mut claims).await?;
    if accepts_proposed
        && claims[0] == Claim::Held
        && (request.strength < LockStrength::Exclusive
            || call.replica.checks.of_rows(keys).is_empty())
        && let Some(response) = proposed(call, &mut taken, &keys[0])
    {
        return Ok(response);
    }

    // Then wait for writes that were running already, and for intents.
    let (mut intents, mut checked) = (IntentCheck::new(call, &request), 0);
    loop {
        let is_complete = claims.len() == keys.len();
        let from = if is_complete { 0 } else { checked };
        let wanted = wanted(&keys[from..], &claims[from..]);
        let since = call.replica.locks().moment();
        if request.strength == LockStrength::Exclusive && !Bug::RunningCheckIgnored.is_planted() {
            call.replica.sequencer.drain(LatchSpans::keys(&wanted)).await;
        } else {
            call.replica.sequencer.settle(LatchSpans::keys(&wanted), Timestamp::MAX).await;
        }
        let view = call.pin(term).await?;

        let mut found = intents.find(&view, &wanted)?;
        if found.is_clear() && is_complete {
            let mut values = locked::read(call, &view, keys, &claims, since)?;
            locked::overlay(keys, &mut values, &found);

            // All keys are answered as they are at one moment, so a row that has come in between
            // must be locked too.
            if let Some(place) = come(&values, &claims) {
                give_back_from(place, &mut taken, keys, &mut claims);
            } else {
                if request.rows_only {
                    values = leave_empty(&mut taken, keys, &mut claims, values);
                }
                let held_since = call.replica.seen().max(call.replica.safe_point());
                let held_since =
                    found.committed.iter().fold(held_since, |all, (.., ts)| all.max(*ts));
                // The next round waits for the latch of whoever has frozen the table.
                if !taken.try_keep(held_since, since) {
                    continue;
                }

                // COMMIT need not read these versions again.
                let stored =
                    locked::found(keys, &values).filter(|(key, _)| found.newest(key).is_none());
                call.replica.locks().note_rows(stored, since);
                return Ok(LockResponse {
                    values,
                    since: held_since,
                    is_proposed: Since(false),
                    stamps: Since(found.stamps()),
                });
            }
        }

        drop(view);
        if !found.is_clear() {
            let Some(alive) = Box::pin(intents.ask(&mut found)).await?.into_iter().next() else {
                continue;
            };
            if wait != LockWait::Block {
                // Its client may have the answer of COMMIT already. Then the intents are resolved in a moment.
                if !alive.is_prepared && has_ended(call, alive.txn).await {
                    Box::pin(intents.pause(alive)).await?;
                } else if wait == LockWait::Skip {
                    skip(&alive, &found, &mut taken, keys, &mut claims);
                } else {
                    return Err(KvError::LockNotAvailable { key: alive.key });
                }
                continue;
            }

            if !Bug::LocksAheadOfIntent.is_planted() {
                let place = keys.iter().position(|key| *key == alive.key).unwrap_or_default();
                give_back_from(place, &mut taken, keys, &mut claims);
            }
            Box::pin(intents.wait(term, &alive.key, &found)).await?;
        }

        // What was uncommitted need not be so after a wait.
        (intents, checked) = (IntentCheck::new(call, &request), claims.len());
        claim_next(call, &mut taken, term, &request, &mut claims).await?;
    }
}

/// Claims the keys that have no claim yet. It stops before a wait if an intent may lie under one of the earlier ones.
async fn claim_next(
    call: &Call,
    taken: &mut Taken,
    term: u64,
    request: &LockRequest,
    claims: &mut Vec<Claim>,
) -> KvResult<()> {
    for (earlier, key) in request.keys[claims.len()..].iter().enumerate() {
        // Mostly the key is free, and the row need not be looked at before.
        if taken.lock(call, key, request.strength, LockWait::Skip).await? {
            claims.push(Claim::Held);
        } else if earlier > 0
            && request.wait == LockWait::Block
            && !(call.replica.intents.is_zero(term) && call.replica.checks.is_empty())
        {
            break;
        } else {
            claims.push(claim(call, taken, term, key, request).await?);
        }
    }
    Ok(())
}

/// Takes back the claims from this place on.
fn give_back_from(place: usize, taken: &mut Taken, keys: &[Key], claims: &mut Vec<Claim>) {
    keys[place..claims.len()].iter().rev().for_each(|key| taken.give_back(key));
    claims.truncate(place);
}

/// SKIP LOCKED: gives up the keys that a transaction's intents block.
fn skip(
    holder: &Alive,
    found: &FoundIntents,
    taken: &mut Taken,
    keys: &[Key],
    claims: &mut [Claim],
) {
    let parts = found.blocking.iter().filter(|(_, part)| part.anchor.txn == holder.txn);
    let blocked: Vec<&Key> = parts.map(|(key, _)| key).collect();
    for (key, claim) in keys.iter().zip(claims).rev() {
        if blocked.binary_search(&key).is_ok() {
            taken.give_back(key);
            *claim = Claim::Skipped;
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
        stamps: Since::default(),
    })
}

/// Locks a key that another transaction holds, or finds out that there is no row to lock.
async fn claim(
    call: &Call,
    taken: &mut Taken,
    term: u64,
    key: &Key,
    request: &LockRequest,
) -> KvResult<Claim> {
    let LockRequest { strength, wait, rows_only, .. } = *request;
    let to_claim = |is_held| if is_held { Claim::Held } else { Claim::Skipped };

    if has_own_intent(call, term, key, strength).await? {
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

/// True if it is at least so strong. Then whoever holds the lock is about to wait for that intent.
async fn has_own_intent(
    call: &Call,
    term: u64,
    key: &Key,
    strength: LockStrength,
) -> KvResult<bool> {
    if call.replica.intents.is_zero(term) {
        return Ok(false);
    }
    let view = call.pin(term).await?;
    let own = mvcc::intent(&view.snapshot, key)?.and_then(|intent| intent.part_of(call.txn?));
    Ok(own.is_some_and(|own| own.strength() >= strength || Bug::OwnIntentIsAnyLock.is_planted()))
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

/// True if no row is committed under the key. An own intent counts as a row. So does that of a commit:
/// its client may have the answer already.
async fn is_empty(call: &Call, term: u64, key: &Key) -> KvResult<bool> {
    // Mostly the holder of the lock has found the row.
    if call.replica.locks().has_row(key) {
        return Ok(false);
    }

    let touch = LatchSpans::keys(std::slice::from_ref(key));
    call.replica.sequencer.settle(touch, Timestamp::MAX).await;

    let view = call.pin(term).await?;
    if !view.is_free_of_intents
        && let Some(intent) = mvcc::intent(&view.snapshot, key)?
        && (!intent.has_strength() || call.txn == Some(intent.anchor.txn))
    {
        return Ok(false);
    }
    Ok(!has_row(&view, key)?)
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
