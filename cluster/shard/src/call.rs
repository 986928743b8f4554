//! One request to a replica, and the state of the data on which it is evaluated.

use crate::env::StoreConfig;
use crate::replica::Replica;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, MonoTime, RangeDescriptor, Span, Timestamp, TxnId};
use futures::future::{Either, select};
use std::sync::Arc;
use std::time::Duration;
use storage::{Engine, Snapshot};

/// A request with its replica and its deadline.
pub(crate) struct Call {
    pub(crate) replica: Arc<Replica>,
    /// The epoch it was routed by.
    pub(crate) epoch: u64,
    /// The transaction that sent the request, if any.
    pub(crate) txn: Option<TxnId>,
    /// All waits of the request end at this time.
    pub(crate) deadline: MonoTime,
    /// The longest wait for one holder of one key.
    pub(crate) lock_timeout: Option<Duration>,
    /// It is a step of a merge, for which a frozen range still answers.
    pub(crate) is_merging: bool,
    /// It is a commit that its coordinator can repeat after it has taken a missing lock.
    pub(crate) is_repeatable_commit: bool,
}

/// A pinned state of the range's data. On a leader it was the newest one when it was pinned.
pub(crate) struct View {
    pub(crate) snapshot: Snapshot,
    /// The descriptor of this state or a later one. Its epoch is that of the request, so the bounds
    /// are the same.
    pub(crate) descriptor: Arc<RangeDescriptor>,
    /// The term in which it was pinned, 0 on followers.
    pub(crate) term: u64,
    /// True if it is certain that this state holds no intents.
    pub(crate) is_free_of_intents: bool,
    /// It is not pinned: see [`Call::try_live`].
    is_live: bool,
}

impl Call {
    /// For work of the replica itself, under its present descriptor.
    pub(crate) fn own(replica: &Arc<Replica>) -> Call {
        let epoch = replica.replication.descriptor().epoch;
        Call::new(Arc::clone(replica), epoch, None)
    }

    /// A request without a deadline.
    pub(crate) fn new(replica: Arc<Replica>, epoch: u64, txn: Option<TxnId>) -> Call {
        Call {
            replica,
            epoch,
            txn,
            deadline: MonoTime(u64::MAX),
            lock_timeout: None,
            is_merging: false,
            is_repeatable_commit: false,
        }
    }

    /// The same request, for several steps that together are one wait for a lock.
    pub(crate) fn for_one_wait(&self) -> Call {
        let end = self.lock_timeout.map_or(self.deadline, |limit| self.now() + limit);
        let (replica, deadline) = (Arc::clone(&self.replica), self.deadline.min(end));
        Call { replica, deadline, lock_timeout: None, ..*self }
    }

    /// The settings of the store.
    pub(crate) fn config(&self) -> &StoreConfig {
        &self.replica.env.config
    }

    pub(crate) fn now(&self) -> MonoTime {
        self.replica.env.clock.now()
    }

    /// The transaction of the request. An error for a request that needs one and has none.
    pub(crate) fn require_txn(&self) -> KvResult<TxnId> {
        self.txn.ok_or_else(|| KvError::Fatal("request needs a transaction".into()))
    }

    /// Returns the term in which this replica serves as the leader. Waits while a new leader
    /// prepares to serve.
    pub(crate) async fn leading(&self) -> KvResult<u64> {
        loop {
            if let Some(term) = self.replica.leadership.serving() {
                return Ok(term);
            }

            // Register for changes first and then look again: otherwise a change in between would
            // be missed.
            let changed = self.replica.leadership.changed();
            if self.replica.leadership.serving().is_some() {
                continue;
            }

            if !self.leads_by_name() {
                return Err(self.replica.replication.lead(self.now()).err().unwrap_or_else(|| {
                    KvError::Unavailable(format!("{} is between two leaders", self.replica.range))
                }));
            }

            let patience = self.config().patience;
            if self.within(patience, changed).await.is_none() {
                let reason = format!("{} has no leader that is ready", self.replica.range);
                return Err(KvError::Unavailable(reason));
            }
        }
    }

    /// True if this replica believes that it leads. It may still lack a lease.
    pub(crate) fn leads_by_name(&self) -> bool {
        self.replica.replication.leader().is_some_and(|l| l.node == self.replica.env.node)
    }

    /// Pins the newest state as the leader of `term`. The lease and the descriptor are checked
    /// after the state is pinned. If they are valid then, they were valid when it was pinned.
    pub(crate) async fn pin(&self, term: u64) -> KvResult<View> {
        if let Some(pinned) = self.try_pin(term) {
            return pinned;
        }

        // This replica leads without a valid lease. Let a quorum confirm it, and then pin a new
        // state.
        let confirmed = self.replica.replication.read_index().await?;
        let is_free_of_intents = self.replica.intents.is_zero(term);
        let snapshot = self.replica.env.engine.snapshot();
        if confirmed != term {
            return Err(self.replica.not_leader());
        }
        self.view(snapshot, term, is_free_of_intents)
    }

    /// Like [`Call::pin`], but without waiting. `None` if a quorum must be asked.
    pub(crate) fn try_pin(&self, term: u64) -> Option<KvResult<View>> {
        self.try_view(term, Engine::snapshot)
    }

    /// Like [`Call::try_pin`], but later writes may show ([`Engine::live`]). **A key's intent has to be read before its
    /// versions, and the result counts only if [`Call::is_current`] holds afterwards.**
    pub(crate) fn try_live(&self, term: u64) -> Option<KvResult<View>> {
        Some(self.try_view(term, Engine::live)?.map(|view| View { is_live: true, ..view }))
    }

    /// The same, or a pinned state if a quorum must be asked.
    pub(crate) async fn live(&self, term: u64) -> KvResult<View> {
        match self.try_live(term) {
            Some(view) => view,
            None => self.pin(term).await,
        }
    }

    /// False if a live view may have shown the removal of the range's data.
    pub(crate) fn is_current(&self, view: &View) -> bool {
        let leads =
            || self.replica.replication.lead(self.now()).is_ok_and(|term| term == view.term);
        !view.is_live
            || (leads() || Bug::LeaderLeaseIgnored.is_planted()) && self.descriptor().is_ok()
    }

    fn try_view(&self, term: u64, open: fn(&Engine) -> Snapshot) -> Option<KvResult<View>> {
        let replica = &self.replica;
        // Look at the count before pinning. If it is zero then, the pinned state can hold no
        // intents.
        let is_free_of_intents = replica.intents.is_zero(term);
        let snapshot = open(&replica.env.engine);
        if !is_free_of_intents && replica.intents.is_unknown(term) {
            replica.recount_soon();
        }

        match replica.replication.lead(self.now()) {
            Ok(leading) if leading == term => Some(self.view(snapshot, term, is_free_of_intents)),
            Ok(_) => Some(Err(replica.not_leader())),
            Err(_) if Bug::LeaderLeaseIgnored.is_planted() => {
                Some(self.view(snapshot, term, is_free_of_intents))
            }
            Err(_) if self.leads_by_name() => None,
            Err(error) => Some(Err(error)),
        }
    }

    /// Pins the state that this replica has applied, even if it does not lead.
    pub(crate) fn pin_applied(&self) -> KvResult<View> {
        self.view(self.replica.env.engine.snapshot(), 0, false)
    }

    /// The same as a live view, for a lease holder.
    pub(crate) fn live_applied(&self, is_free_of_intents: bool) -> KvResult<View> {
        Ok(View {
            is_live: true,
            ..self.view(self.replica.env.engine.live(), 0, is_free_of_intents)?
        })
    }

    /// True if it is certain that the view's range holds no intents now.
    pub(crate) fn is_free_of_intents(&self, view: &View) -> bool {
        let leased = || self.replica.admit_leased(Default::default(), Timestamp::ZERO);
        match view.term {
            0 => leased().is_some_and(|read| read.is_free_of_intents),
            term => self.replica.intents.is_zero(term),
        }
    }

    /// Adds the descriptor to a pinned state.
    fn view(&self, snapshot: Snapshot, term: u64, is_free_of_intents: bool) -> KvResult<View> {
        let descriptor = self.descriptor()?;
        Ok(View { snapshot, descriptor, term, is_free_of_intents, is_live: false })
    }

    /// The range's descriptor. An error if the request was routed by another one.
    pub(crate) fn descriptor(&self) -> KvResult<Arc<RangeDescriptor>> {
        let descriptor = self.replica.replication.descriptor();
        if descriptor.epoch != self.epoch {
            return Err(KvError::StaleEpoch { current: Box::new((*descriptor).clone()) });
        }
        if descriptor.is_frozen() && !self.is_merging && !Bug::FrozenRangeServes.is_planted() {
            return Err(KvError::Unavailable(format!("{} is being merged", descriptor.range)));
        }
        Ok(descriptor)
    }

    /// Waits for an event, at most for `limit` and until the deadline.
    pub(crate) async fn within<F: Future + Unpin>(
        &self,
        limit: Duration,
        event: F,
    ) -> Option<F::Output> {
        let limit = limit.min(self.deadline.since(self.now()));
        match select(event, self.replica.env.clock.sleep(limit)).await {
            Either::Left((output, _)) => Some(output),
            Either::Right(_) => None,
        }
    }

    /// Fails if the deadline has passed. The request has done nothing yet.
    pub(crate) fn check_deadline(&self) -> KvResult<()> {
        if self.now() < self.deadline { Ok(()) } else { Err(KvError::Cancelled) }
    }

    /// Draws a timestamp above `floor`. One draw is enough, because `floor` was drawn earlier.
    pub(crate) async fn draw_above(&self, floor: Timestamp) -> KvResult<Timestamp> {
        let ts = self.replica.env.oracle.now().await?;
        if ts > floor {
            return Ok(ts);
        }
        Err(KvError::Fatal(format!("the oracle gave {ts}, which is not above {floor}")))
    }
}

impl View {
    /// Refuses keys that the range does not hold.
    pub(crate) fn check_keys<'a>(&self, keys: impl IntoIterator<Item = &'a Key>) -> KvResult<()> {
        check_keys(&self.descriptor, keys)
    }
}

/// Refuses keys that the range does not hold: the sender has used wrong bounds.
pub(crate) fn check_keys<'a>(
    descriptor: &RangeDescriptor,
    keys: impl IntoIterator<Item = &'a Key>,
) -> KvResult<()> {
    if descriptor.spans.contains_all(keys) {
        return Ok(());
    }
    Err(stale(descriptor))
}

fn stale(descriptor: &RangeDescriptor) -> KvError {
    KvError::StaleEpoch { current: Box::new(descriptor.clone()) }
}

/// The parts of a span that the range holds. An error if there is none.
pub(crate) fn own_parts<'a>(
    descriptor: &'a RangeDescriptor,
    span: &'a Span,
) -> KvResult<impl Iterator<Item = Span> + 'a> {
    if !span.is_empty() && !descriptor.spans.overlaps(span) {
        return Err(stale(descriptor));
    }
    Ok(descriptor.spans.parts_of(span))
}

/// The first of those parts, or the last for a request that goes backwards. An error if the request begins in a gap.
pub(crate) fn near_part(
    descriptor: &RangeDescriptor,
    span: &Span,
    reverse: bool,
) -> KvResult<Span> {
    if span.is_empty() {
        return Ok(span.clone());
    }
    let spans = &descriptor.spans;
    let own = match reverse {
        false => spans.span_of((&span.start).max(spans.start())),
        true => spans.last().and_then(|last| spans.span_before((&span.end).min(&last.end))),
    };
    own.filter(|own| own.overlaps(span))
        .map(|own| own.intersect(span))
        .ok_or_else(|| stale(descriptor))
}

/// Cuts sorted spans off at the first key that the range does not hold, and returns that key too. An error if they
/// begin with it.
pub(crate) fn leading_parts(
    descriptor: &RangeDescriptor,
    mut spans: Vec<Span>,
) -> KvResult<(Vec<Span>, Option<Key>)> {
    let is_foreign = |span: &Span| !span.is_empty() && !descriptor.spans.covers(span);
    let Some(at) = spans.iter().position(is_foreign) else { return Ok((spans, None)) };
    let start = spans[at].start.clone();
    spans.truncate(at);

    match descriptor.spans.span_of(&start) {
        Some(own) => {
            spans.push(Span::new(start, own.end.clone()));
            Ok((spans, Some(own.end.clone())))
        }
        None if at == 0 => Err(stale(descriptor)),
        None => Ok((spans, Some(start))),
    }
}
