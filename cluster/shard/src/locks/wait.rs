//! Takes row locks, and waits for them.

use crate::call::Call;
use crate::locks::probe;
use crate::locks::table::Moment;
use crate::locks::table::{Requested, Requester};
use crate::locks::timeout;
use crate::locks::watch::WaitWatch;
use crate::replica::Replica;
use base::Timestamp;
use base::api::local::LockMode;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, KvError, KvResult, MonoTime, TxnId};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, select};
use smallvec::SmallVec;
use std::sync::Arc;
use std::time::Duration;

/// The time that one request in a queue is expected to hold the lock: about one commit.
const TURN: Duration = Duration::from_millis(1);

/// A large request lets others at the lock table after so many keys.
const KEYS_AT_ONCE: usize = 128;

/// The locks that a request has taken for its transaction. If the request fails, this is dropped
/// and releases them.
pub(crate) struct Taken {
    replica: Arc<Replica>,
    pub(crate) asker: Requester,
    keys: SmallVec<Key, 4>,
    /// The weaker locks that the transaction has had before.
    upgraded: SmallVec<(Key, LockStrength), 1>,
}

impl Taken {
    pub(crate) fn new(call: &Call, txn: TxnId) -> Taken {
        let asker = call.replica.locks().asker(txn, call.now());
        Taken {
            replica: Arc::clone(&call.replica),
            asker,
            keys: SmallVec::new(),
            upgraded: SmallVec::new(),
        }
    }

    /// The same for a locking read.
    pub(crate) fn with_mode(call: &Call, txn: TxnId, mode: LockMode) -> Taken {
        let mut taken = Taken::new(call, txn);
        taken.asker.accepts_proposed = mode.accepts_proposed;
        taken.asker.is_lock_only = mode.is_lock_only;
        taken.asker.last_release = mode.last_release;

        // Queries lock rows. A lock on a bare key that is not to be written only serves to wait.
        taken.asker.is_momentary = mode.is_lock_only && !mode.rows_only;
        taken
    }

    /// Takes one more lock. Returns false if another transaction holds it and `wait` says to skip
    /// such keys.
    pub(crate) async fn lock(
        &mut self,
        call: &Call,
        key: &Key,
        strength: LockStrength,
        wait: LockWait,
    ) -> KvResult<bool> {
        let now = call.now();
        let Some(requested) = self.request(key, strength, wait, now)? else { return Ok(false) };

        if let Requested::Waiting(granted) = requested {
            let replica = Arc::clone(&self.replica);
            replica.env.wait_counts.begin();
            let (asker, granted) = (self.asker, Some(granted));
            let mut place =
                Place { replica, asker, key, since: now, progress: 0, granted, watched: None };
            match call.lock_timeout {
                None => place.wait(call).await?,
                Some(limit) => {
                    let expiry = Box::pin(timeout::expiry(call, key, strength, limit));
                    match select(Box::pin(place.wait(call)), expiry).await {
                        Either::Left((granted, _)) => granted?,
                        Either::Right((error, _)) => return Err(error),
                    }
                }
            }
        }
        self.keys.push(key.clone());
        Ok(true)
    }

    /// Takes locks up to the first that it would have to wait for, and returns their number.
    pub(crate) fn lock_while_free(
        &mut self,
        call: &Call,
        keys: &[Key],
        strength: LockStrength,
    ) -> KvResult<usize> {
        let (now, mut count) = (call.now(), 0);
        self.keys.reserve(keys.len());
        for portion in keys.chunks(KEYS_AT_ONCE) {
            let mut locks = self.replica.locks();
            if locks.has_ended(self.asker.txn) {
                return Err(KvError::Cancelled);
            }

            let upgrade = |key: &Key, weaker| self.upgraded.push((key.clone(), weaker));
            let taken = locks.request_while_free(portion, self.asker, strength, now, upgrade);
            drop(locks);
            self.keys.extend(portion[..taken].iter().cloned());
            count += taken;
            if taken < portion.len() {
                break;
            }
        }
        Ok(count)
    }

    /// Asks for a lock. Returns `None` if another transaction holds it and such keys are skipped.
    fn request(
        &mut self,
        key: &Key,
        strength: LockStrength,
        wait: LockWait,
        now: MonoTime,
    ) -> KvResult<Option<Requested>> {
        // Both steps happen under one lock of the table, so that no other request can come in
        // between.
        let mut locks = self.replica.locks();
        if locks.has_ended(self.asker.txn) {
            return Err(KvError::Cancelled);
        }

        let weaker = locks.strength_of(key, self.asker.txn).filter(|held| *held < strength);
        let requested = match wait {
            LockWait::Block => locks.request(key, self.asker, strength, now),
            _ if locks.try_request(key, self.asker, strength, now) => Requested::Held,
            LockWait::Skip => return Ok(None),
            LockWait::Error => return Err(KvError::LockNotAvailable { key: key.clone() }),
        };
        self.upgraded.extend(weaker.map(|weaker| (key.clone(), weaker)));
        Ok(Some(requested))
    }

    /// Releases some of the locks, or makes them as weak as they were.
    pub(crate) fn give_back<'a>(&mut self, keys: impl IntoIterator<Item = &'a Key>) {
        let mut keys: SmallVec<&Key, 4> = keys.into_iter().collect();
        if keys.is_empty() {
            return;
        }
        keys.sort_unstable();

        let (asker, is_meant) = (self.asker, |key: &Key| keys.binary_search(&key).is_ok());
        self.replica.with_locks(|locks| {
            let mut wakers = Vec::new();
            for key in self.keys.iter().rev().filter(|key| is_meant(key)) {
                wakers.extend(locks.give_back(asker, key));
            }
            for (key, weaker) in self.upgraded.iter().rev().filter(|(key, _)| is_meant(key)) {
                wakers.extend(locks.weaken(asker.txn, key, *weaker));
            }
            ((), wakers)
        });
        self.keys.retain(|key| !is_meant(key));
        self.upgraded.retain(|(key, _)| !is_meant(key));
    }

    /// Called when the request has succeeded: the transaction keeps the locks.
    pub(crate) fn keep(mut self) {
        let keys = std::mem::take(&mut self.keys);
        self.replica.locks().keep(self.asker, &keys, None);
    }

    /// The same for locks of which the transaction is told that it holds them from `since` on. False if the table has
    /// been handed on since the moment: then it must not be told.
    pub(crate) fn try_keep(&mut self, since: Timestamp, moment: Moment) -> KvResult<bool> {
        let mut locks = self.replica.locks();
        if !self.keys.is_empty() && locks.was_frozen(moment) {
            return Ok(false);
        }

        // The sender asks again if a lock was evicted or released under the request.
        let is_whole = locks.keep(self.asker, &std::mem::take(&mut self.keys), Some(since));
        let gone = || KvError::Unavailable(format!("{} has lost a new lock", self.asker.txn));
        is_whole.then_some(true).ok_or_else(gone)
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        let keys = std::mem::take(&mut self.keys);
        if !keys.is_empty() {
            let release = |key| self.replica.with_locks(|l| ((), l.give_back(self.asker, key)));
            keys.iter().for_each(release);
        }
    }
}

/// The place of a request in a key's queue. Dropping it ends the wait.
struct Place<'a> {
    replica: Arc<Replica>,
    asker: Requester,
    key: &'a Key,
    since: MonoTime,
    /// The queue's progress at the last look.
    progress: u32,
    /// Completes when the wait is over; `None` afterwards.
    granted: Option<oneshot::Receiver<KvResult<()>>>,
    /// From [`LockTable::watch`](crate::locks::table::LockTable::watch), at the last look.
    watched: Option<(oneshot::Receiver<()>, bool)>,
}

impl Place<'_> {
    /// Waits until the lock is granted. In between it checks regularly that the blocking
    /// transactions are alive, and reports the wait to the deadlock detector.
    async fn wait(&mut self, call: &Call) -> KvResult<()> {
        let mut watch = self.begin_watch(call);
        while let Some(granted) = &mut self.granted {
            let now = call.now();
            if now >= call.deadline {
                return Err(KvError::LockNotAvailable { key: self.key.clone() });
            }

            let pause = watch.next_look_in(now).min(call.deadline.since(now));
            let next_look = match self.watched.take() {
                Some((changed, is_first)) => {
                    sleep_until_change(call, changed, is_first, pause).boxed()
                }
                None => call.replica.env.clock.sleep(pause),
            };
            let result = match select(granted, next_look).await {
                Either::Left((result, _)) => Some(result),
                Either::Right(_) => None,
            };

            if let Some(result) = result {
                self.granted = None;
                watch.end(matches!(result, Ok(Ok(()))));
                return result.unwrap_or_else(|oneshot::Canceled| Err(self.replica.not_leader()));
            }

            self.look_at_queue(call, &mut watch).await?;
        }
        Ok(())
    }

    /// Plans the first look at the queue. Behind many others a long wait is normal, and a request
    /// that gets its turn in time should not wake up before.
    fn begin_watch(&mut self, call: &Call) -> WaitWatch {
        let locks = self.replica.locks();
        self.progress = locks.progress(self.key);
        let others = locks.queue_len(self.key).saturating_sub(1) as u32;

        let mut watch = WaitWatch::new(call);
        watch.delay_first_report(self.since + (TURN * others).min(call.config().report_wait_again));
        watch
    }

    /// Called regularly while the wait goes on. Fails if the wait is part of a deadlock.
    async fn look_at_queue(&mut self, call: &Call, watch: &mut WaitWatch) -> KvResult<()> {
        let now = call.now();
        let blockers = {
            let mut locks = self.replica.locks();
            locks.touch(self.asker.txn, now);

            // A queue that moves is neither in a deadlock nor behind a dead holder. Without this check
            // every request for a hot row would send two messages to the detector.
            let before = std::mem::replace(&mut self.progress, locks.progress(self.key));
            if self.progress != before && watch.delay_first_report(now) {
                return Ok(());
            }
            self.watched = Some(locks.watch(self.key, self.asker));
            locks.blockers(self.key, self.asker)
        };

        let is_due = watch.is_due(now, self.key, &blockers);
        if is_due || matches!(self.watched, Some((_, true))) {
            blockers.iter().for_each(|blocker| probe::probe(&self.replica, *blocker));
        }
        if is_due {
            watch.report(call, self.key, &blockers).await?;
        }
        Ok(())
    }
}

/// Sleeps for `pause` at most. The first in a queue looks after the holders for all, so it sleeps less.
async fn sleep_until_change(
    call: &Call,
    changed: oneshot::Receiver<()>,
    is_first: bool,
    pause: Duration,
) {
    let (config, begun) = (call.config(), call.now());
    let pause = if is_first { pause.min(config.report_wait_again) } else { pause };
    if call.within(pause, changed).await.is_some() {
        // A queue that drains changes with every commit. And the detector should first hear of the waits that have ended.
        let periods = call.now().since(begun).div_duration_f64(config.report_wait_after).ceil();
        let next = begun + pause.min(config.report_wait_after * (periods as u32).max(1));
        call.replica.env.clock.sleep(next.since(call.now())).await;
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let env = &self.replica.env;
        env.wait_counts.end(env.clock.now().since(self.since));
        let Some(mut granted) = self.granted.take() else { return };
        self.replica.with_locks(|locks| {
            let (was_waiting, wakers) = locks.cancel(self.key, self.asker);
            // A request that was removed from the queue has got its error while the table was
            // locked.
            let was_sent_away = matches!(granted.try_recv(), Ok(Some(Err(_))));
            if was_waiting || was_sent_away {
                return ((), wakers);
            }

            // The lock was granted just now, but this request does not want it any more.
            ((), locks.give_back(self.asker, self.key))
        });
    }
}
