//! Reads at the statement's snapshot: chooses the snapshot, and reads single keys.

use crate::local::LOCAL_KEYS_MAX;
use crate::meta_client::mismatch;
use crate::optimistic::ReadTimes;
use crate::reply::Reply;
use crate::scatter::{Routed, Scattered};
use crate::sender::{Attempt, SendOptions};
use crate::txn::{Isolation, Txn};
use crate::view::View;
use base::api::get::{GetRequest, GetResponse};
use base::api::{RangeOp, RangeResponse, ReadAt};
use base::codec::Blob;
use base::{BoxFuture, FingerMap, Key, KvResult, Span, Timestamp, TxnId, sort_by_keys};
use bytes::Bytes;
use std::borrow::Cow;
use std::slice::from_ref;

/// The snapshot of one read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadPlan {
    pub(crate) at: ReadAt,
}

impl ReadPlan {
    /// The snapshot for one attempt. A replica that does not lead needs to know that it answers as
    /// a follower.
    pub(crate) fn at(self, attempt: Attempt) -> ReadAt {
        match (self.at, attempt) {
            (ReadAt::Snapshot(ts), Attempt::Follower) => ReadAt::Follower(ts),
            (at, _) => at,
        }
    }
}

impl Txn {
    /// The snapshot that reads use. Draws one if there is none yet.
    pub async fn snapshot(&mut self) -> KvResult<Timestamp> {
        match &self.view {
            View::Drawn(snapshot) => Ok(snapshot.ts),
            View::Open | View::Optimistic(_) => self.draw_view().await,
        }
    }

    /// The same if it needs no waiting.
    pub(crate) fn try_snapshot(&mut self) -> Option<Timestamp> {
        if let View::Open = self.view {
            self.view = View::Drawn(self.pin(self.core.oracle.try_now()?));
            self.note_observation();
        }
        self.view.ts()
    }

    /// The first statement of a transaction with one snapshot begins: the snapshot is of this moment,
    /// even if the statement reads nothing.
    pub async fn fix_snapshot(&mut self) -> KvResult<()> {
        let is_fixed = self.isolation == Isolation::ReadCommitted || self.is_alone;
        if !is_fixed && matches!(self.view, View::Open) {
            self.draw_view().await?;
        }
        Ok(())
    }

    /// Returns the values under keys, in the same order. The transaction sees its own buffered
    /// writes, except hidden ones.
    #[inline(never)]
    pub fn get<'a>(&'a mut self, keys: &'a [Key]) -> BoxFuture<'a, KvResult<Vec<Option<Bytes>>>> {
        Box::pin(async move {
            let mut values = Vec::new();
            self.get_into(keys, &mut values).await?;
            Ok(values)
        })
    }

    /// The same for one key.
    pub fn get_one<'a>(&'a mut self, key: &'a Key) -> Reply<'a, Option<Bytes>> {
        let mut values = [None];
        if self.try_get(from_ref(key), &mut values).is_some() {
            return Reply::ready(Ok(values[0].take()));
        }
        Reply::later(async move {
            self.request_keys(from_ref(key), &mut values).await?;
            Ok(values[0].take())
        })
    }

    /// The same in place of what the list holds.
    pub fn get_into<'a>(
        &'a mut self,
        keys: &'a [Key],
        values: &'a mut Vec<Option<Bytes>>,
    ) -> Reply<'a, ()> {
        values.clear();
        values.resize(keys.len(), None);
        match self.try_get(keys, values) {
            Some(()) => Reply::ready(Ok(())),
            None => self.request_keys(keys, values),
        }
    }

    #[inline(never)]
    fn request_keys<'a>(
        &'a mut self,
        keys: &'a [Key],
        values: &'a mut [Option<Bytes>],
    ) -> Reply<'a, ()> {
        Reply::later(async move {
            self.confirm().await?;
            self.refuse_shadowed(&|key| keys.contains(key)).await?;
            let mut places = Vec::with_capacity(keys.len());

            // The ranges do not know the transaction's own writes yet.
            for (place, key) in keys.iter().enumerate() {
                match self.buffer.seen(key, self.visibility()) {
                    Some(change) => values[place] = change.value().cloned(),
                    None => places.push((key, place)),
                }
            }

            // Ranges get sorted keys. The places lead the values back.
            sort_by_keys(&mut places, |(key, _)| key);
            let is_as_given = places.iter().map(|(_, place)| *place).eq(0..keys.len());
            let sorted: Cow<'_, [Key]> = match is_as_given {
                true => Cow::Borrowed(keys),
                false => places.iter().map(|(key, _)| Key::clone(key)).collect(),
            };
            let found = self.get_sorted(&sorted).await?;
            places.into_iter().zip(found).for_each(|((_, place), value)| values[place] = value);
            Ok(())
        })
    }

    /// Chooses the snapshot for reading `count` keys or spans within a span.
    pub(crate) async fn plan_read(&mut self, span: &Span, count: usize) -> KvResult<ReadPlan> {
        let is_in_one_range =
            self.is_optimistic() && (count == 1 || self.is_in_one_range(span).await?);
        self.choose_snapshot(span, count, is_in_one_range).await
    }

    /// The same for these keys or spans. What lies between them may belong to other ranges.
    pub(crate) async fn plan_batch<T: Routed>(
        &mut self,
        hull: &Span,
        items: &[T],
    ) -> KvResult<ReadPlan> {
        let is_in_one_range = self.is_optimistic() && self.core.are_in_one_range(items).await?;
        self.choose_snapshot(hull, items.len(), is_in_one_range).await
    }

    async fn choose_snapshot(
        &mut self,
        span: &Span,
        count: usize,
        is_in_one_range: bool,
    ) -> KvResult<ReadPlan> {
        if self.has_spilled() {
            Box::pin(self.settle_within(span)).await?;
        }
        if let View::Optimistic(snapshot) = &mut self.view {
            snapshot.note_place(|| self.core.reads_locally(&span.start));
        }

        // A follower without a lease serves only drawn snapshots.
        if let View::Optimistic(snapshot) = &mut self.view
            && (!self.follower_reads || self.core.reads_locally(&span.start))
            && let Some(at) = snapshot.next_read(count, is_in_one_range)
        {
            return Ok(ReadPlan { at });
        }
        let ts = self.snapshot().await?;
        Ok(ReadPlan { at: self.read_at(ts) })
    }

    /// The rows under sorted keys as their leaders have them at a timestamp, with the intents of `txn`. Nothing is noted.
    pub(crate) async fn get_stored(
        &self,
        keys: Vec<Key>,
        ts: Timestamp,
        txn: Option<TxnId>,
    ) -> KvResult<FingerMap<Key, Blob>> {
        let make = |keys: &[Key], _: Attempt| {
            RangeOp::Get(GetRequest { keys: keys.to_vec(), at: ReadAt::Snapshot(ts) })
        };
        let sending = SendOptions::new(txn, self.core.env.config.outage);

        let mut rows = FingerMap::default();
        for (part, sent) in self.core.scatter(keys, sending, make).await.complete()? {
            let values = &expect_get(&sent.response, part.len())?.values;
            rows.extend(
                part.into_iter().zip(values).filter_map(|(key, value)| Some((key, value.clone()?))),
            );
        }
        Ok(rows)
    }

    /// Draws a snapshot from the oracle. `WriteConflict` if it contradicts optimistic reads.
    pub(crate) async fn draw_view(&mut self) -> KvResult<Timestamp> {
        let ts = self.core.oracle.now().await?;
        let pinned = self.pin(ts);
        if self.is_optimistic() {
            self.advance(ts).await?;
        }
        self.view = View::Drawn(pinned);
        self.note_observation();
        Ok(ts)
    }

    /// True if one range holds the whole span.
    pub(crate) async fn is_in_one_range(&self, span: &Span) -> KvResult<bool> {
        let route = self.core.router.lookup(&span.start).await?;
        Ok(route.descriptor.spans.covers(span))
    }

    /// Reads sorted keys from their ranges.
    async fn get_sorted(&mut self, keys: &[Key]) -> KvResult<Vec<Option<Bytes>>> {
        let (Some(first), Some(last)) = (keys.first(), keys.last()) else { return Ok(Vec::new()) };

        // Few keys have had their try.
        let mut values = vec![None; keys.len()];
        let is_untried = keys.len() > LOCAL_KEYS_MAX && self.may_read_locally();
        if is_untried && self.try_get_committed(keys, &mut values).is_some() {
            return Ok(values);
        }

        let span = &Span::new(first.clone(), last.after());
        if let Some(copy) = self.local_copy(span).await? {
            if copy.is_shared {
                self.note_keys(keys);
            }
            return Ok(keys.iter().map(|key| copy.get(key)).collect());
        }

        self.note_keys(keys);
        let parts = loop {
            let plan = self.plan_batch(span, keys).await?;
            let parts = self.send_gets(keys.to_vec(), plan).await.complete()?;
            let mut times = ReadTimes::default();
            for (part, sent) in &parts {
                times = times.with(expect_get(&sent.response, part.len())?.read_ts);
            }
            if self.accept(times).await? {
                break parts;
            }
        };

        for (part, sent) in parts {
            self.count_read(sent.range, sent.node);
            let response = expect_get(&sent.response, part.len())?;

            // The keys of different parts interleave, and one may be asked for several times.
            let mut at = 0;
            for (key, value) in part.iter().zip(&response.values) {
                if keys.get(at) != Some(key) {
                    at += keys[at..].partition_point(|other| other < key);
                }
                while keys.get(at) == Some(key) {
                    values[at] = value.as_ref().map(|value| value.0.clone());
                    at += 1;
                }
            }
        }
        self.note_optimistic_keys(keys);
        Ok(values)
    }

    /// Sends the keys to their ranges.
    async fn send_gets(&self, keys: Vec<Key>, plan: ReadPlan) -> Scattered<Key> {
        let make = |keys: &[Key], attempt: Attempt| {
            RangeOp::Get(GetRequest { keys: keys.to_vec(), at: plan.at(attempt) })
        };
        self.core.scatter(keys, self.reading(), make).await
    }
}

fn expect_get(response: &RangeResponse, keys: usize) -> KvResult<&GetResponse> {
    match response {
        RangeResponse::Get(response) if response.values.len() == keys => Ok(response),
        _ => Err(mismatch("a read of keys")),
    }
}
