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
use crate::call::{Call, View, check_keys};
use crate::conflict::group::Alive;
use crate::locks::probe::{has_ended, release_ended};
use crate::locks::table::Moment;
use crate::locks::wait::Taken;
use crate::sequencer::latches::{Access, LatchSpans};
use base::api::local::LockMode;
use base::api::lock::{LockRequest, LockResponse, LockStrength, LockWait, LockedValue};
use base::codec::Since;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Timestamp};
use futures::future::{Either, select};
use smallvec::SmallVec;
use std::borrow::Cow;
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

type Claims = SmallVec<Claim, 16>;

/// A request and its locks so far.
struct Locking<'a> {
    call: &'a Call,
    keys: &'a [Key],
    mode: LockMode,
    taken: Taken,
    /// Those of the first keys.
    claims: Claims,
}

impl<'a> Locking<'a> {
    fn begin(call: &'a Call, keys: &'a [Key], mut mode: LockMode) -> KvResult<Locking<'a>> {
        check_keys(&*call.descriptor()?, keys)?;
        mode.accepts_proposed &= keys.len() == 1;
        let taken = Taken::with_mode(call, call.require_txn()?, mode);
        Ok(Locking { call, keys, mode, taken, claims: Claims::with_capacity(keys.len()) })
    }

    /// Claims the next keys as far as they are free. True if none is left.
    fn claim_free(&mut self) -> KvResult<bool> {
        let rest = &self.keys[self.claims.len()..];
        let count = self.taken.lock_while_free(self.call, rest, self.mode.strength)?;
        self.claims.extend(std::iter::repeat_n(Claim::Held, count));
        Ok(count == rest.len())
    }

    /// Claims the keys that have no claim yet. It stops before a wait if an intent may lie under one of the earlier ones.
    /// `turn` keeps later waiters for an intent back until this one has its key, or is in its queue.
    async fn claim_next(
        &mut self,
        term: u64,
        request: &LockRequest,
        mut turn: Option<Taken>,
    ) -> KvResult<()> {
        let (call, first) = (self.call, self.claims.len());
        while !self.claim_free()? {
            if self.claims.len() > first
                && request.wait == LockWait::Block
                && !(call.replica.intents.is_zero(term) && call.replica.checks.is_empty())
            {
                break;
            }
            let key = &self.keys[self.claims.len()];
            let claim = {
                // Its first step takes the place in the key's queue.
                let mut claim = pin!(claim(call, &mut self.taken, term, key, request));
                std::future::poll_fn(|cx| {
                    let _turn = turn.take();
                    claim.as_mut().poll(cx)
                })
                .await
            };

            // The transaction may go on, and knows nothing of the locks that this request has made stronger.
            if let Err(KvError::LockNotAvailable { .. } | KvError::Deadlock { .. }) = claim {
                self.give_back_from(0);
            }
            self.claims.push(claim?);
        }
        Ok(())
    }

    /// Takes back the claims from this place on.
    fn give_back_from(&mut self, place: usize) {
        self.taken.give_back(&self.keys[place..self.claims.len()]);
        self.claims.truncate(place);
    }

    /// Running requests that block this access have to end before the rows are read.
    fn access(&self) -> Access {
        match self.mode.strength == LockStrength::Exclusive
            && !Bug::RunningCheckIgnored.is_planted()
        {
            true => Access::Drain,
            false => Access::Read(Timestamp::MAX),
        }
    }

    /// Like [`Locking::answer`], with the version that the last holder has proposed, if its outcome is still open.
    fn answer_proposed(&mut self, values: &mut [LockedValue]) -> Option<KvResult<Timestamp>> {
        let replica = &self.call.replica;
        if !self.mode.accepts_proposed
            || self.claims[0] != Claim::Held
            || self.mode.strength == LockStrength::Exclusive
                && !(replica.checks.is_complete() && replica.checks.of_rows(self.keys).is_empty())
        {
            return None;
        }

        let (moment, (observed, value)) = {
            let locks = replica.locks();
            (locks.moment(), locks.proposed(&self.keys[0], self.taken.asker)?)
        };

        // Without a lease, a successor may have reclaimed the locks already.
        replica.replication.lead(self.call.now()).ok()?;
        let since = replica.seen().max(replica.safe_point()).max(observed);
        values[0] = LockedValue::Held { value: Some(value), observed };
        self.taken.try_keep(since, moment).map(|is_kept| is_kept.then_some(since)).transpose()
    }

    /// Reads the rows and keeps the locks, once all keys are claimed and no intent is in the way. Returns
    /// [`LockResponse::since`], or `None` if another round is needed.
    fn answer(
        &mut self,
        view: &View,
        found: &FoundIntents,
        moment: Moment,
        values: &mut [LockedValue],
    ) -> KvResult<Option<Timestamp>> {
        let Locking { call, keys, .. } = *self;
        locked::read(view, keys, &self.claims, values)?;
        locked::overlay(keys, values, found);
        if !call.is_current(view) {
            return Ok(None);
        }

        // A row that has come since its key was found empty must be locked too.
        if let Some(place) = come(values, &self.claims) {
            self.give_back_from(place);
            return Ok(None);
        }
        if self.mode.rows_only {
            self.leave_empty(values);
        }

        // If the table was frozen, the next round waits for the latch of whoever has done that.
        let since = call.replica.seen().max(call.replica.safe_point());
        let since = found.committed.iter().fold(since, |all, (.., ts)| all.max(*ts));
        Ok(self.taken.try_keep(since, moment)?.then_some(since))
    }

    /// Releases the keys under which there is no row, so that others can insert there.
    fn leave_empty(&mut self, values: &mut [LockedValue]) {
        let rows = self.keys.iter().zip(&mut self.claims).zip(values);
        self.taken.give_back(rows.filter_map(|((key, claim), value)| {
            let LockedValue::Held { value: None, observed } = *value else { return None };
            (*claim, *value) = (Claim::Empty, LockedValue::Empty { observed });
            Some(key)
        }));
    }

    /// One round of [`run`] in which nothing is waited for.
    fn try_round(
        &mut self,
        term: u64,
        values: &mut [LockedValue],
        is_proposed: &mut bool,
    ) -> Option<Timestamp> {
        let Locking { call, keys, mode, .. } = *self;
        self.claim_free().ok().filter(|is_complete| *is_complete)?;
        if let Some(since) = self.answer_proposed(values) {
            *is_proposed = true;
            return since.ok();
        }

        let moment = call.replica.locks().moment();
        if call.replica.sequencer.blocks(LatchSpans::keys(keys), self.access()) {
            return None;
        }
        let view = call.try_live(term)?.ok()?;
        let found =
            IntentCheck::new(call, mode).find(&view, keys).ok().filter(FoundIntents::is_clear)?;
        self.answer(&view, &found, moment, values).ok()?
    }
}

/// [`run`] as a local call, for a transaction without intents.
pub(super) fn try_run(
    call: &Call,
    keys: &[Key],
    mode: LockMode,
    values: &mut [LockedValue],
    is_proposed: &mut bool,
) -> Option<Timestamp> {
    let term = call.replica.leadership.serving()?;
    let mut locking = Locking::begin(call, keys, mode).ok()?;
    let since = locking.try_round(term, values, is_proposed);
    if since.is_none() {
        locking.give_back_from(0);
    }
    since
}

pub(super) async fn run(call: &Call, request: LockRequest) -> KvResult<LockResponse> {
    let (keys, wait, mode) = (&request.keys, request.wait, request.mode());
    let term = call.leading().await?;

    // First the row locks, key by key. They may have to wait for other transactions.
    let mut locking = Locking::begin(call, keys, mode)?;
    locking.claim_next(term, &request, None).await?;
    let mut values = vec![LockedValue::Skipped; keys.len()];
    if let Some(since) = locking.answer_proposed(&mut values) {
        return Ok(LockResponse {
            values,
            since: since?,
            is_proposed: Since(true),
            stamps: Since::default(),
        });
    }

    // Then wait for writes that were running already, and for intents.
    let (mut intents, mut checked) = (IntentCheck::new(call, mode), 0);
    loop {
        let is_complete = locking.claims.len() == keys.len();
        let from = if is_complete { 0 } else { checked };
        let wanted = wanted(&keys[from..], &locking.claims[from..]);
        let moment = call.replica.locks().moment();
        call.replica.sequencer.drain(LatchSpans::keys(&wanted), locking.access()).await;

        // All keys are answered as of one moment. Those that are locked stay as they are.
        let view = match locking.claims.contains(&Claim::Empty) {
            true => call.pin(term).await?,
            false => call.live(term).await?,
        };
        let mut found = intents.find(&view, &wanted)?;
        if found.is_clear() && is_complete {
            if let Some(since) = locking.answer(&view, &found, moment, &mut values)? {
                return Ok(LockResponse {
                    values,
                    since,
                    is_proposed: Since(false),
                    stamps: Since(found.stamps()),
                });
            }
            if locking.claims.len() == keys.len() {
                continue;
            }
        }

        drop(view);
        let mut turn = None;
        if !found.is_clear() {
            let Some(alive) = Box::pin(intents.ask(&mut found)).await?.into_iter().next() else {
                continue;
            };
            if wait != LockWait::Block {
                // Its client may have the answer of COMMIT already. Then the intents are resolved in a moment.
                if found.is_compatible_commit(alive.txn, mode.strength)
                    || !alive.is_prepared && has_ended(call, alive.txn).await
                {
                    Box::pin(intents.pause(alive)).await?;
                } else if wait == LockWait::Skip {
                    skip(&alive, &found, &mut locking.taken, keys, &mut locking.claims);
                } else {
                    locking.give_back_from(0);
                    return Err(KvError::LockNotAvailable { key: alive.key });
                }
                continue;
            }

            if !Bug::LocksAheadOfIntent.is_planted() {
                let place = keys.iter().position(|key| *key == alive.key).unwrap_or_default();
                locking.give_back_from(place);
            }
            turn = Some(Box::pin(intents.wait(term, &alive, &found)).await?);
        }

        // What was uncommitted need not be so after a wait.
        (intents, checked) = (IntentCheck::new(call, mode), locking.claims.len());
        locking.claim_next(term, &request, turn).await?;
    }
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
    let skipped = keys.iter().zip(claims).filter(|(key, _)| blocked.binary_search(key).is_ok());
    taken.give_back(skipped.map(|(key, claim)| {
        *claim = Claim::Skipped;
        key
    }));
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
    // Mostly the holder of the lock has found the row. The request then takes its place in the queue at once.
    let is_proposed = call.replica.locks().has_proposal(key);
    if is_proposed || has_row(&call.live(term).await?, key)? {
        return Ok(false);
    }

    let touch = LatchSpans::keys(std::slice::from_ref(key));
    call.replica.sequencer.settle(touch, Timestamp::MAX).await;

    // What the answer would show as a row is not empty, or the request would claim the key again and again.
    let (view, env) = (call.pin(term).await?, &call.replica.env);
    if !view.is_free_of_intents
        && let Some(intent) = mvcc::intent(&view.snapshot, key)?
        && (!intent.has_strength()
            || call.txn == Some(intent.anchor.txn)
            || env.commits.commit_of(&intent).is_some())
    {
        return Ok(false);
    }
    Ok(!has_row(&view, key)?)
}

/// The keys that were not skipped.
fn wanted<'a>(keys: &'a [Key], claims: &[Claim]) -> Cow<'a, [Key]> {
    if !claims.contains(&Claim::Skipped) {
        return Cow::Borrowed(&keys[..claims.len()]);
    }
    let claimed = keys.iter().zip(claims).filter(|(_, claim)| **claim != Claim::Skipped);
    claimed.map(|(key, _)| key.clone()).collect()
}

/// The place of a row that was not there when its key was looked at.
fn come(values: &[LockedValue], claims: &[Claim]) -> Option<usize> {
    let is_row = |value: &LockedValue| matches!(value, LockedValue::Held { value: Some(_), .. });
    let mut both = values.iter().zip(claims);
    both.position(|(value, claim)| *claim == Claim::Empty && is_row(value))
}
