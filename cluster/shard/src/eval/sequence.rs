//! Hands out the values of a sequence. Touches its key, and takes the latch only to move the stored bound
//! ([`crate::replica::sequences`]).

use super::increment::{decode, foreign_intent};
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use crate::replica::sequences::{RESERVED, StoredCounter};
use crate::sequencer::latches::LatchSpans;
use base::api::increment::Counter;
use base::api::sequence::{NextValues, SequenceOp, SequenceRequest, SequenceResponse};
use base::{BoxFuture, Key, KvError, KvResult, SpanSet, Timestamp};
use std::slice::from_ref;
use std::time::Duration;
use storage::mvcc;

/// How long a handover waits for the release. Nothing worse than gaps comes of giving up.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

/// Counters in one command.
const RELEASED_KEYS_MAX: usize = 1_024;

/// The value to write at a timestamp, if any.
type Update<'a> = dyn FnMut(&Key, StoredCounter, Timestamp) -> KvResult<Option<i64>> + Send + 'a;

pub(super) async fn run(call: &Call, request: SequenceRequest) -> KvResult<SequenceResponse> {
    let SequenceRequest { key, unused, op, .. } = request;
    let (sequences, stored) = (&call.replica.sequences, read(call, &key).await?);
    let grant = unused.and_then(|unused| sequences.lock().take_back(&key, unused));
    let (counter, reserved) = sequences.lock().read(&key, stored);

    let releases = match op {
        SequenceOp::Next(wanted) => return next(call, &key, stored, wanted).await,
        SequenceOp::Read => false,
        SequenceOp::Release => reserved > 0,
        SequenceOp::Trim => grant.is_some() && reserved > RESERVED,
    };
    if releases {
        release(call, from_ref(&key)).await?;
    }

    let counter = counter.map(|own| (own.value, own.is_called));
    Ok(SequenceResponse::State { counter, reserved: if releases { 0 } else { reserved }, grant })
}

async fn next(
    call: &Call,
    key: &Key,
    stored: StoredCounter,
    wanted: NextValues,
) -> KvResult<SequenceResponse> {
    let sequences = &call.replica.sequences;
    sequences.lock().note_uses(key, wanted.uses, call.now());
    let mut given = sequences.lock().next(key, stored, &wanted, (call.now(), None))?;

    if given.is_none() {
        let mut reserve =
            |key: &Key, stored: StoredCounter, at: Timestamp| -> KvResult<Option<i64>> {
                given = sequences.lock().next(key, stored, &wanted, (call.now(), Some(at)))?;
                Ok(given.and_then(|(_, bound)| bound))
            };
        write(call, from_ref(key), &mut reserve).await?;
    }
    given.map(|(response, _)| response).ok_or_else(|| KvError::Fatal("nothing was reserved".into()))
}

/// Stores where the counters in some spans stand, so that their next leader skips no value.
pub(super) async fn hand_over(call: &Call, spans: &SpanSet) {
    let keys = call.replica.sequences.lock().begin_handover(spans, call.now());
    for keys in keys.chunks(RELEASED_KEYS_MAX) {
        if !matches!(call.within(RELEASE_WAIT, Box::pin(release(call, keys))).await, Some(Ok(()))) {
            return;
        }
    }
}

async fn release(call: &Call, keys: &[Key]) -> KvResult<()> {
    let mut update = |key: &Key, stored: StoredCounter, at: Timestamp| -> KvResult<Option<i64>> {
        Ok(call.replica.sequences.lock().release(key, stored, at))
    };
    write(call, keys, &mut update).await
}

/// The counter as of some moment of the call.
async fn read(call: &Call, key: &Key) -> KvResult<StoredCounter> {
    let mut conflicts = Conflicts::default();
    loop {
        let view = call.pin(call.leading().await?).await?;
        view.check_keys([key])?;
        let Some(intent) = foreign_intent(call, &view, key)? else { return stored_in(&view, key) };
        drop(view);
        conflicts.settle(call, vec![(key.clone(), intent)], Purpose::Write).await?;
    }
}

fn stored_in(view: &View, key: &Key) -> KvResult<StoredCounter> {
    let newest = mvcc::newest(&view.snapshot, key)?;
    let counter = decode(newest.as_ref())?;
    Ok(StoredCounter { ts: newest.map(|version| version.ts).unwrap_or_default(), counter })
}

/// Updates sorted counters under their latches, with one command.
#[inline(never)]
fn write<'a>(
    call: &'a Call,
    keys: &'a [Key],
    update: &'a mut Update<'a>,
) -> BoxFuture<'a, KvResult<()>> {
    Box::pin(async move {
        let mut conflicts = Conflicts::default();
        loop {
            let (term, ts) = (call.leading().await?, call.draw_above(Timestamp::ZERO).await?);
            let latch = call.replica.sequencer.write(LatchSpans::keys(keys), ts).await;
            let view = call.pin(term).await?;
            view.check_keys(keys)?;

            let (mut intents, mut counters) = (Vec::new(), Vec::new());
            for key in keys {
                intents.extend(foreign_intent(call, &view, key)?.map(|own| (key.clone(), own)));
                counters.push(stored_in(&view, key)?);
            }
            if !intents.is_empty() {
                drop((latch, view));
                conflicts.settle(call, intents, Purpose::Write).await?;
                continue;
            }

            // Like every write, the new versions must lie above all reads and versions of their keys.
            let read = call.replica.sequencer.floor(keys, call.txn);
            let floor = counters.iter().map(|own| own.ts).fold(read, Timestamp::max);
            let at = if ts > floor { ts } else { call.draw_above(floor).await? };

            let mut effects = None;
            for (key, stored) in keys.iter().zip(counters) {
                let Some(value) = update(key, stored, at)? else { continue };
                let counter = Counter { value, is_called: true }.encode();
                let effects = effects.get_or_insert_with(|| Effects::with_capacity(keys.len()));
                effects.put_version(key, at, Some(&counter), None);
            }
            let Some(effects) = effects else { return Ok(()) };
            let plan = Plan { effects, max_ts: at, ..Plan::default() };
            return replicate(&call.replica, &view, latch, plan).await;
        }
    })
}
