//! Reads and row locks that this process answers at once: from the write buffer, the copy of a table, or one range that it
//! leads or holds a read lease of (`docs/design/transactions.md#local-reads`).
//!
//! **`None` means that the caller has to send a request.** What was done up to then, the request would do too.

use crate::footprint::Footprint;
use crate::grants::Answer;
use crate::router::Route;
use crate::scan::{PAGE_BYTES, part_read, rest_behind};
use crate::shortcuts::Shortcut;
use crate::txn::Txn;
use crate::view::View;
use base::api::ReadAt;
use base::api::local::{LocalCall, LocalOp, LockMode};
use base::api::lock::{LockStrength, LockedValue};
use base::{Key, RowBuffer, Span, Timestamp};
use bytes::Bytes;
use smallvec::SmallVec;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

/// More keys are worth sorting first.
pub(crate) const LOCAL_KEYS_MAX: usize = 64;

/// Something for each key of a short statement.
pub(crate) type Few<T> = SmallVec<T, 4>;

impl Txn {
    /// True if a scan is likely to begin without a request to another node.
    pub fn is_local(&self, span: &Span, reverse: bool) -> bool {
        !self.has_spilled()
            && (self.has_cached_copy(span) || self.local_start(span, reverse).is_some())
    }

    /// See [`Txn::get`].
    pub(crate) fn try_get(&mut self, keys: &[Key], values: &mut [Option<Bytes>]) -> Option<()> {
        if !self.may_read_locally() || keys.len() > LOCAL_KEYS_MAX {
            return None;
        }
        let mut places: SmallVec<usize, 16> = SmallVec::new();
        for (place, key) in keys.iter().enumerate() {
            match self.buffer.seen(key, self.visibility()) {
                Some(change) => values[place] = change.value().cloned(),
                None => places.push(place),
            }
        }
        if places.len() == keys.len() {
            return self.try_get_committed(keys, values);
        }

        let missing: Few<Key> = places.iter().map(|place| keys[*place].clone()).collect();
        let mut found: Few<Option<Bytes>> = smallvec::from_elem(None, missing.len());
        self.try_get_committed(&missing, &mut found)?;
        places.into_iter().zip(found).for_each(|(place, value)| values[place] = value);
        Some(())
    }

    pub(crate) fn try_get_committed(
        &mut self,
        keys: &[Key],
        values: &mut [Option<Bytes>],
    ) -> Option<()> {
        let Some((first, last)) = keys.iter().min().zip(keys.iter().max()) else { return Some(()) };

        // No row's key is the bound of a table or an index, so the last key may stand for the end.
        if let Some(copy) = self.try_local_copy(&Span::new(first.clone(), last.clone()))? {
            keys.iter().zip(values).for_each(|(key, value)| *value = copy.get(key));
            self.note_keys(if copy.is_shared { keys } else { &[] });
            return Some(());
        }

        let route = self.common_route(keys).filter(|route| self.serves_reads(route, first))?;
        let at = self.try_read_at(&route, keys.len())?;
        let ts = self.call_local(&route, LocalOp::Get { keys, at, values })?;
        self.try_accept(ts)?;
        self.note_keys(keys);
        self.note_optimistic_keys(keys);
        Some(())
    }

    /// See [`Txn::scan_rows`].
    pub(crate) fn try_scan(
        &mut self,
        span: &Span,
        reverse: bool,
        limit_rows: u64,
        rows: &mut RowBuffer,
    ) -> Option<Option<Span>> {
        if !self.may_read_locally()
            || self.buffer.range(span, self.visibility()).next().is_some()
            || self.core.env.clock.is_time_slice_over()
        {
            return None;
        }

        if let Some(copy) = self.try_local_copy(span)? {
            let (mut stored, mut resume) = (copy.within(span).iter(), None);
            while let Some((key, value)) = if reverse { stored.next_back() } else { stored.next() }
            {
                rows.push(key, value);
                if rows.len() as u64 == limit_rows || rows.bytes() as u64 >= PAGE_BYTES {
                    resume = stored.next().map(|_| rest_behind(span, reverse, key));
                    break;
                }
            }
            if copy.is_shared {
                self.note_read(&part_read(span, reverse, resume.as_ref()));
            }
            return Some(resume);
        }

        let route = self.local_start(span, reverse)?;
        let (at, limit_bytes, mut resume) = (self.try_read_at(&route, 1)?, PAGE_BYTES, None);
        let ts = self.call_local(
            &route,
            LocalOp::Scan { span, reverse, at, limit_rows, limit_bytes, rows, resume: &mut resume },
        )?;
        self.try_accept(ts)?;

        let resume = resume.filter(|rest| !rest.is_empty());
        let read = part_read(span, reverse, resume.as_ref());
        self.note_read(&read);
        self.note_optimistic([read]);
        Some(resume)
    }

    /// Like [`Txn::send_lock`], with the answers in the order of the keys.
    pub(crate) fn try_lock(&mut self, keys: &[Key], mode: LockMode) -> Option<Few<LockedValue>> {
        if self.has_spilled() || keys.len() > LOCAL_KEYS_MAX {
            return None;
        }
        let mut values: Few<LockedValue> = smallvec::from_elem(LockedValue::Skipped, keys.len());
        if keys.is_empty() {
            return Some(values);
        }

        let id = self.try_id()?;
        self.count_as_running(id);
        self.note_wanted(keys);
        if mode.strength != LockStrength::KeyShared {
            self.enter_tables(keys.iter()).is_empty().then_some(())?;
            return self.try_lock_in_range(keys, mode, &mut values).map(|()| values);
        }

        let mut missing: Few<Key> = Few::new();
        for (key, value) in keys.iter().zip(&mut values) {
            match self.lock_in_copy(id, key) {
                Some(locked) => *value = locked,
                None => missing.push(key.clone()),
            }
        }
        if !missing.is_empty() {
            let mut found: Few<LockedValue> =
                smallvec::from_elem(LockedValue::Skipped, missing.len());
            self.try_lock_in_range(&missing, mode, &mut found)?;
            let places = values.iter_mut().filter(|value| matches!(value, LockedValue::Skipped));
            places.zip(found).for_each(|(place, value)| *place = value);
        }
        Some(values)
    }

    /// The same for keys of one range, after the transaction has entered their tables.
    pub(crate) fn try_lock_in_range(
        &mut self,
        keys: &[Key],
        mode: LockMode,
        values: &mut [LockedValue],
    ) -> Option<()> {
        let route = self.common_route(keys).filter(|route| self.leads(route))?;
        let (id, mut is_proposed, mark) = (self.id?, false, self.core.keeper.reports.mark());
        let mode = LockMode { last_release: self.core.keeper.releases.load(SeqCst), ..mode };
        let since = self.call_local(
            &route,
            LocalOp::Lock { keys, mode, values, is_proposed: &mut is_proposed },
        )?;

        let answer = Answer { keys, values, strength: mode.strength, since, is_proposed };
        self.core.keeper.accept(id, mark, &answer).then_some(())?;
        self.note_range(id, &route.descriptor.spans);
        self.note_locks(keys, values, mode.strength, since, is_proposed);
        Some(())
    }

    /// False if reads may have to wait for what the transaction has begun.
    pub(crate) fn may_read_locally(&self) -> bool {
        self.unconfirmed.is_empty() && self.shadowed.is_empty() && !self.has_spilled()
    }

    /// The snapshot for reading so many keys or spans in one range.
    fn try_read_at(&mut self, route: &Route, count: usize) -> Option<ReadAt> {
        let at = match &self.view {
            View::Optimistic(snapshot) => snapshot.peek_read(count, true)?,
            _ => ReadAt::Snapshot(self.try_snapshot()?),
        };
        if self.leads(route) { Some(at) } else { crate::leased::leased(at) }
    }

    /// The range of all these keys.
    fn common_route(&self, keys: &[Key]) -> Option<Arc<Route>> {
        let (first, others) = keys.split_first()?;
        let route = self.core.router.cached(first)?;
        route.descriptor.spans.contains_all(others).then_some(route)
    }

    /// The range in which a scan begins, if this node serves its reads.
    fn local_start(&self, span: &Span, reverse: bool) -> Option<Arc<Route>> {
        let router = &self.core.router;
        let route =
            if reverse { router.cached_before(&span.end) } else { router.cached(&span.start) };
        route.filter(|route| self.serves_reads(route, &span.start))
    }

    fn serves_reads(&self, route: &Route, key: &Key) -> bool {
        self.leads(route) || self.allows(Shortcut::ReadLease) && self.core.holds_lease(route, key)
    }

    fn leads(&self, route: &Route) -> bool {
        route.leader == Some(self.core.env.transport.local_node())
    }

    /// Makes a call, and counts it like a request.
    fn call_local(&mut self, route: &Route, op: LocalOp<'_>) -> Option<Timestamp> {
        self.allows(Shortcut::LocalCall).then_some(())?;
        let (range, node) = (route.descriptor.range, self.core.env.transport.local_node());
        let mut call = LocalCall { range, epoch: route.descriptor.epoch, txn: self.id, op };
        let ts = self.core.env.transport.call_local(&mut call)?;

        self.core.cache.usage.note_local(&call.op);
        Footprint::note_local(&call.op);
        match call.op {
            LocalOp::Lock { .. } => self.touched.add(range, node),
            _ => self.count_read(range, node),
        }
        Some(ts)
    }
}
