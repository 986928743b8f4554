//! Spilling: writes of a large transaction leave it before COMMIT and become intents, while its caller goes
//! on. So they need no memory until the end, and COMMIT has little left to do.
//!
//! Other transactions ignore the intents until the transaction is committed. The transaction itself would
//! find them when it reads, but not when it locks or writes their keys again: it must do neither.

use super::cleanup::{Record, Verdict, finish_later};
use super::heartbeats::{HeartbeatFailure, spawn_heartbeats};
use super::load::in_order;
use crate::client::Core;
use crate::meta_client::mismatch;
use crate::sender::{Attempt, SendOptions, Sent};
use crate::snapshots::PinnedSnapshot;
use crate::spawned::Spawned;
use crate::txn::Txn;
use base::api::prewrite::{PrewriteRequest, PrewriteResponse};
use base::api::{RangeOp, RangeResponse, TxnAnchor, Write};
use base::{Clock, Key, KvError, KvResult, Timestamp};
use bytes::BytesMut;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// Most calls of [`Txn::spill`] whose writes are under way at the same time.
const AT_ONCE_MAX: usize = 3;

/// Writes of others wait behind those that are under way. If one call takes longer than this, fewer are.
const CALL_TIME_MAX: Duration = Duration::from_millis(300);

/// How long one request waits for another transaction's lock before it is sent again.
const LOCK_WAIT: Duration = Duration::from_secs(10);

/// Bytes of the pieces of memory that keys share.
const BLOCK_BYTES: usize = 64 << 10;

/// What has left a transaction.
pub(crate) struct Spilled {
    pub(super) record: Record,
    /// No intent is older. Garbage collection must not pass it.
    pub(super) begun: Option<PinnedSnapshot>,
    /// Every key that has an intent, or may have one.
    pub(super) keys: Vec<Key>,
    block: BytesMut,
    under_way: VecDeque<Spawned<()>>,
    /// How many calls may be under way.
    at_once: Arc<AtomicUsize>,
    /// The heartbeats end when this is dropped.
    _heartbeats: HeartbeatFailure,
}

impl Txn {
    /// Begins to write these, each key for the first and last time. An error may come from earlier ones.
    pub async fn spill(&mut self, writes: Vec<Write>) -> KvResult<()> {
        let writes = in_order(writes)?;
        let Some(first) = writes.first().map(|write| Key::copy_from(&write.key)) else {
            return Ok(());
        };
        let txn = self.ensure_id().await?;
        self.count_as_running(txn);
        let (core, limit) = (self.core.clone(), self.lock_wait());

        let spilled = match &mut self.spilled {
            Some(spilled) => spilled,
            none => {
                let begun = core.snapshots.pin(core.oracle.now().await?);
                let anchor = TxnAnchor { txn, anchor: first };
                none.insert(Spilled::new(&core, Record { anchor, begun: begun.ts }, begun))
            }
        };

        // The caller must not get far ahead.
        while spilled.under_way.len() >= spilled.at_once.load(Ordering::Relaxed)
            && let Some(oldest) = spilled.under_way.pop_front()
        {
            oldest.answer().await?;
        }
        spilled.note(&writes);
        let written = prewrite(core.clone(), spilled.record.clone(), writes, limit);
        let timed = timed(core.env.clock.clone(), spilled.at_once.clone(), written);
        spilled.under_way.push_back(Spawned::begin(&*core.env.clock, Box::pin(timed)));
        Ok(())
    }

    /// Waits until all that was spilled is written. `KeyExists` if a key was spilled twice: ranges take
    /// that for a repeated request.
    pub async fn settle_spilled(&mut self) -> KvResult<()> {
        let Some(spilled) = &mut self.spilled else { return Ok(()) };
        while let Some(oldest) = spilled.under_way.pop_front() {
            oldest.answer().await?;
        }

        // Rows often come in the order of their keys.
        if spilled.keys.is_sorted_by(|a, b| a < b) {
            return Ok(());
        }
        spilled.keys.sort();
        match spilled.keys.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => Err(KvError::KeyExists { key: pair[0].clone() }),
            None => Ok(()),
        }
    }

    /// Removes what was spilled. Does not wait for that.
    pub(crate) fn abandon_spilled(&mut self) {
        if let Some(spilled) = self.spilled.take() {
            let mut keys = spilled.keys;
            keys.sort();
            finish_later(&self.core, spilled.record, keys, Verdict::Abort);
        }
    }
}

impl Spilled {
    fn new(core: &Arc<Core>, record: Record, begun: PinnedSnapshot) -> Spilled {
        Spilled {
            _heartbeats: spawn_heartbeats(core, &record),
            record,
            begun: Some(begun),
            keys: Vec::new(),
            block: BytesMut::new(),
            under_way: VecDeque::new(),
            at_once: Arc::new(AtomicUsize::new(AT_ONCE_MAX)),
        }
    }

    /// Keeps the keys alone: they may share memory with their values.
    fn note(&mut self, writes: &[Write]) {
        for write in writes {
            if self.block.capacity() < write.key.len() {
                self.block = BytesMut::with_capacity(BLOCK_BYTES.max(write.key.len()));
            }
            self.block.extend_from_slice(&write.key);
            self.keys.push(Key(self.block.split().freeze()));
        }
    }
}

/// Awaits one call, and then allows one fewer at a time if it has taken long, or one more if it was quick.
async fn timed(
    clock: Arc<dyn Clock>,
    at_once: Arc<AtomicUsize>,
    call: impl Future<Output = KvResult<()>>,
) -> KvResult<()> {
    let begun = clock.now();
    let result = call.await;

    let took = clock.now().since(begun);
    let now = at_once.load(Ordering::Relaxed);
    if took > CALL_TIME_MAX {
        at_once.store((now - 1).max(1), Ordering::Relaxed);
    } else if took < CALL_TIME_MAX / 2 {
        at_once.store((now + 1).min(AT_ONCE_MAX), Ordering::Relaxed);
    }
    result
}

/// Writes intents. Waits for locks of other transactions up to this limit.
async fn prewrite(
    core: Arc<Core>,
    record: Record,
    writes: Vec<Write>,
    limit: Duration,
) -> KvResult<()> {
    let begun = core.env.clock.now();
    loop {
        let ts = core.oracle.now().await?;
        let sending = SendOptions::new(Some(record.anchor.txn), limit.min(LOCK_WAIT));
        let make = |writes: &[&Write], _: Attempt| {
            RangeOp::Prewrite(PrewriteRequest {
                anchor: record.anchor.clone(),
                begun: record.begun,
                writes: writes.iter().map(|write| (*write).clone()).collect(),
                ts,
                exact: false,
                deadline: Timestamp::MAX,
                staging: None,
            })
        };
        let scattered = core.scatter(writes.iter().collect(), sending, make).await;

        match scattered.error {
            // What was written in the meantime stays as it is when it is sent again.
            Some(KvError::LockNotAvailable { key }) => {
                if core.env.clock.now().since(begun) >= limit {
                    return Err(KvError::LockTimeout { key });
                }
            }
            Some(error) => return Err(error),
            None => {
                return check_written(&scattered.parts);
            }
        }
    }
}

fn check_written<T>(parts: &[(Vec<T>, Sent)]) -> KvResult<()> {
    let is_written = |response: &RangeResponse| {
        matches!(response, RangeResponse::Prewrite(PrewriteResponse::Written(_)))
    };
    match parts.iter().all(|(_, sent)| is_written(&sent.response)) {
        true => Ok(()),
        false => Err(mismatch("a prewrite")),
    }
}
