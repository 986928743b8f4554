//! Reads at the statement's snapshot: chooses the snapshot, and reads single keys.

use crate::client::TxnClient;
use crate::meta_client::mismatch;
use crate::read_set::ReadSet;
use crate::refresh;
use crate::scatter::Scattered;
use crate::sender::{Attempt, Sent};
use crate::txn::{Isolation, Txn};
use crate::view::View;
use base::api::get::{GetRequest, GetResponse};
use base::api::{RangeOp, RangeResponse, ReadAt};
use base::{BoxFuture, Key, KvError, KvResult, Span, Timestamp};
use bytes::Bytes;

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
            View::Open => self.draw_view().await,
            View::Picked { .. } => self.move_view_up().await,
        }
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
            self.confirm().await?;
            let mut values: Vec<Option<Bytes>> = vec![None; keys.len()];
            let mut missing: Vec<(Key, usize)> = Vec::with_capacity(keys.len());

            // The ranges do not know the transaction's own writes yet.
            for (i, key) in keys.iter().enumerate() {
                match self.buffer.seen(key, self.visibility()) {
                    Some(change) => values[i] = change.value().cloned(),
                    None => missing.push((key.clone(), i)),
                }
            }

            // Ranges get sorted keys. The numbers lead the values back to their places.
            missing.sort();
            let sorted: Vec<Key> = missing.iter().map(|(key, _)| key.clone()).collect();
            if let (Some(first), Some(last)) = (sorted.first(), sorted.last()) {
                let span = Span::new(first.clone(), last.after());
                let mut found = self.get_sorted(sorted, &span).await?.into_iter();
                for (_, i) in &missing {
                    values[*i] = found.next().flatten();
                }
            }
            Ok(values)
        })
    }

    /// Reads one key at once, like [`TxnClient::read_now`], for a statement that begins with this.
    /// It sees the transaction's own changes. `None` says nothing about the key.
    pub fn read_now(&self, key: &Key) -> Option<Option<Bytes>> {
        // The other levels read an older snapshot. And changes that were sent to their ranges before
        // COMMIT are no longer in the buffer.
        if self.isolation != Isolation::ReadCommitted
            || self.has_spilled()
            || !self.unconfirmed.is_empty()
        {
            return None;
        }
        match self.buffer.get(key) {
            Some(slot) => Some(slot.change.value().cloned()),
            None => TxnClient { core: self.core.clone() }.read_now(key),
        }
    }

    /// Chooses the snapshot for reading a span: the present one if it covers the span, or else a
    /// new one.
    pub(crate) async fn plan_read(&mut self, span: &Span) -> KvResult<ReadPlan> {
        if self.has_spilled() {
            Box::pin(self.settle_within(span)).await?;
        }
        self.view.keep(&self.core.snapshots);
        let at = match (&self.view, self.view.covering(span)) {
            (_, Some(at)) => at,
            // The leader of a single range can choose the snapshot, which saves a question to the oracle.
            (View::Open, None) if self.may_pick() && self.is_in_one_range(span).await? => {
                ReadAt::Leader
            }
            // The snapshot that one leader has chosen is not valid in other ranges.
            (View::Picked { .. }, None) => ReadAt::Snapshot(self.move_view_up().await?),
            _ => ReadAt::Snapshot(self.draw_view().await?),
        };
        Ok(ReadPlan { at })
    }

    /// Records the snapshot that the leader of a range has picked.
    pub(crate) fn set_picked(&mut self, ts: Timestamp, sent: &Sent, read: &Span) {
        let (within, reads) = (sent.span.clone(), ReadSet::default());
        self.view = View::Picked { ts, within, reads, kept: None };
        self.view.note(read);
    }

    /// Records that a span was read.
    pub(crate) fn note_read(&mut self, span: &Span) {
        self.view.note(span);
        if self.isolation == Isolation::Serializable && !self.reads_newest() {
            self.reads.add(span);
        }
    }

    /// Records that spans were read, all of which lie within `all`.
    pub(crate) fn note_spans(&mut self, spans: &[Span], all: &Span) {
        self.view.note(all);
        if self.isolation == Isolation::Serializable && !self.reads_newest() {
            spans.iter().for_each(|span| self.reads.add(span));
        }
    }

    /// Records that keys were read, but only for the check of SERIALIZABLE at COMMIT.
    pub(crate) fn note_keys(&mut self, keys: &[Key]) {
        if self.isolation == Isolation::Serializable && !self.reads_newest() {
            keys.iter().for_each(|key| self.reads.add(&Span::point(key.clone())));
        }
    }

    /// Draws a snapshot from the oracle.
    pub(crate) async fn draw_view(&mut self) -> KvResult<Timestamp> {
        let ts = self.core.oracle.now().await?;
        self.view = View::Drawn(self.core.snapshots.pin(ts));
        Ok(ts)
    }

    /// Replaces the snapshot that one range's leader has picked by a drawn one, which is valid in
    /// all ranges. Fails with `WriteConflict` if something that was already read has changed in
    /// between.
    #[inline(never)]
    pub(crate) fn move_view_up(&mut self) -> BoxFuture<'_, KvResult<Timestamp>> {
        Box::pin(async move {
            self.reads_widely = true;
            let to = self.core.oracle.now().await?;
            if let View::Picked { ts, reads, .. } = &self.view {
                let moved = refresh::run(&self.core, self.reading(), reads.spans(), *ts, to).await;
                moved.map_err(Txn::outrun)?;
            }
            self.view = View::Drawn(self.core.snapshots.pin(to));
            Ok(to)
        })
    }

    /// The same. The answer is false if something has changed.
    pub(crate) async fn try_move_view_up(&mut self) -> KvResult<bool> {
        match self.move_view_up().await {
            Ok(_) => Ok(true),
            Err(KvError::WriteConflict { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The leader of an idle range may pick an old snapshot, and garbage collection may pass it
    /// before it is moved up. Then the statement only has to run again.
    fn outrun(error: KvError) -> KvError {
        match error {
            KvError::SnapshotTooOld { read_ts, .. } => {
                KvError::WriteConflict { key: Key::default(), newer: read_ts }
            }
            other => other,
        }
    }

    /// True if a range's leader may pick the snapshot.
    fn may_pick(&self) -> bool {
        self.is_alone && !self.reads_widely && !self.follower_reads
    }

    /// True if one range holds the whole span.
    async fn is_in_one_range(&self, span: &Span) -> KvResult<bool> {
        let route = self.core.router.lookup(&span.start).await?;
        Ok(route.descriptor.span.covers(span))
    }

    /// Reads sorted keys, all within `span`, from their ranges.
    async fn get_sorted(&mut self, keys: Vec<Key>, span: &Span) -> KvResult<Vec<Option<Bytes>>> {
        let plan = self.plan_read(span).await?;
        let mut parts = self.send_gets(keys.clone(), plan).await.complete()?;
        if plan.at == ReadAt::Leader && parts.len() > 1 {
            // The range was split during the request. Its halves may have picked different
            // snapshots, so read again at a drawn one.
            let ts = self.draw_view().await?;
            let plan = ReadPlan { at: ReadAt::Snapshot(ts) };
            parts = self.send_gets(keys, plan).await.complete()?;
        }

        // Parts that had to be sent again come after later ones, so restore the order of the keys.
        parts.sort_by(|(a, _), (b, _)| a.first().cmp(&b.first()));
        let mut values = Vec::with_capacity(parts.iter().map(|(part, _)| part.len()).sum());

        for (part, sent) in parts {
            self.touched.add(sent.range, sent.node);
            let response = expect_get(&sent.response, part.len())?;
            values.extend(response.values.iter().map(|value| value.as_ref().map(|v| v.0.clone())));
            if matches!(self.view, View::Open) {
                self.set_picked(response.read_ts, &sent, span);
            }
            self.note_keys(&part);
        }
        self.view.note(span);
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
