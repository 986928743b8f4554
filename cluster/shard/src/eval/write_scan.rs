//! WriteScan: a page of a writing fragment. Reads like a scan, and then touches the rows that the fragment has chosen like a
//! spill (`docs/design/queries.md#writing-fragments`).
//!
//! **Whether a row is written depends only on the snapshot, and on whether the row has changed since.** Its intent keeps it
//! unchanged. So every copy of a request reports the same of it, and none writes what an answer has left to the session.
//! **It never waits for a row lock.**

use super::committed::CommittedIntents;
use super::latched::Latched;
use super::read::check_safe_point;
use super::{scan, write};
use crate::admission::admit_writes;
use crate::call::{Call, View};
use crate::command::effects::Effects;
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use base::api::scan::ScanRequest;
use base::api::write_scan::{RowWrite, WriteScanRequest, WriteScanResponse};
use base::api::{ReadAt, Write, WriteCondition, WriteOp};
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Span, Timestamp};
use bytes::Bytes;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use storage::mvcc::{self, Deletion, Intent, RawOp, ScanMode};

/// What an intent takes in a command besides its keys and values.
const INTENT_BYTES: usize = 48;

/// Beside short commits a page ends here, which is at about 500 small rows.
const SHORT_PAGE_BYTES: u64 = 16 << 10;

pub(super) async fn run(
    call: &Call,
    request: Box<WriteScanRequest>,
) -> KvResult<Box<WriteScanResponse>> {
    let ReadAt::Before { ts: snapshot, sequence: horizon, .. } = request.scan.at else {
        return Err(KvError::Fatal("a writing fragment must not read its own writes".into()));
    };
    let mut limit_bytes = call.config().command_bytes_max as u64 / 2;
    if call.replica.env.admission.expects_commits(call.now()) {
        limit_bytes = limit_bytes.min(SHORT_PAGE_BYTES);
    }
    let read = scan::run(call, ScanRequest { limit_bytes, ..request.scan.clone() }).await?;

    let (rows_read, resume, cuts) = (read.rows_read, read.resume, read.cuts);
    let answer = WriteScanResponse { rows_read, resume, cuts, ..Default::default() };
    let (writes, entries) = (Vec::new(), Vec::new());
    let mut page = Page { call, request: &request, snapshot, horizon, writes, entries, answer };
    match read.output {
        Some(output) => page.parse(output.0)?,
        None => page.end_at(request.scan.span.start.clone(), true),
    }

    write::check_disk(call, &page.writes)?;
    let _turn = admit_writes(call, &page.writes).await;
    while !page.writes.is_empty() && !page.try_write().await? {
        call.check_deadline().map_err(|_| KvError::Unavailable("intents keep changing".into()))?;
    }

    page.note_emptied()?;
    call.replica.env.fragment_rows.fetch_add(page.answer.rows_written, Ordering::Relaxed);
    Ok(Box::new(page.answer))
}

struct Page<'a> {
    call: &'a Call,
    request: &'a WriteScanRequest,
    snapshot: Timestamp,
    /// The read has not seen the transaction's writes from this sequence number on.
    horizon: u64,
    writes: Vec<Write>,
    /// Those of each write.
    entries: Vec<Bytes>,
    answer: WriteScanResponse,
}

impl Page<'_> {
    fn parse(&mut self, mut output: Bytes) -> KvResult<()> {
        let condition = WriteCondition::NotNewerThan(self.snapshot);
        while !output.is_empty() {
            match RowWrite::take(&mut output).map_err(|error| KvError::Fatal(error.to_string()))? {
                RowWrite { key, op: Some(op), entries } => {
                    self.writes.push(Write { key, op, condition });
                    self.entries.push(entries);
                }
                RowWrite { key, op: None, .. } => self.end_at(key, false),
            }
        }
        Ok(())
    }

    /// Leaves the rows from a key on to the next page.
    fn end_at(&mut self, key: Key, is_blocked: bool) {
        let kept = self.writes.partition_point(|write| write.key < key);
        self.answer.rows_read -= (self.writes.len() - kept) as u64;
        self.writes.truncate(kept);
        self.answer.resume =
            Some(Span::new(Key::copy_from(&key), self.request.scan.span.end.clone()));
        self.answer.is_blocked = is_blocked;
    }

    /// Writes the intents and completes the answer. False if those of other transactions were in the way.
    async fn try_write(&mut self) -> KvResult<bool> {
        let (call, request) = (self.call, self.request);
        let (txn, term) = (request.anchor.txn, call.leading().await?);

        // The page's own draw lies above more reads than the statement's, and below all later spills too.
        let wanted = request.sequencing.sent;
        let latch = Latched::of(&self.writes, |_| false).acquire(call, wanted).await;
        let view = call.pin(term).await?;
        if call.replica.finished.contains(txn) {
            return Err(KvError::TxnAborted { txn });
        }
        call.replica.rollbacks.check(txn, request.sequencing.sent)?;
        let read = std::slice::from_ref(&request.scan.span);
        check_safe_point(call, crate::sequencer::latches::LatchSpans::spans(read), self.snapshot)?;

        let mut intents = write::intents(&view, &self.writes)?;
        self.end_at_obstacle(&intents);
        let committed = CommittedIntents::take(call, &self.writes, &mut intents, false);
        let locks = self.writes.iter().map(|write| (&write.key, request.strength));
        let foreign = write::conflicting(call, &view, locks, &intents)?;
        if !foreign.is_empty() {
            drop((latch, view));
            let alive = Conflicts::default().ask(call, foreign, Purpose::Write).await?;
            if let Some(key) = alive.into_iter().map(|alive| alive.key).min() {
                self.end_at(key, true);
            }
            return Ok(false);
        }

        let (fresh, floor) = self.evaluate(&view, &intents, &committed)?;
        if !fresh.is_empty() {
            let ts = if wanted > floor { wanted } else { call.draw_above(floor).await? };
            let plan = self.plan(&fresh, &intents, &committed, ts);
            replicate(&call.replica, &view, latch, plan).await?;
        }
        Ok(true)
    }

    /// Tells the store if the page has deleted all its rows, so that readers can jump over it after the commit.
    fn note_emptied(&self) -> KvResult<()> {
        let (request, answer) = (self.request, &self.answer);
        let is_delete = self.writes.first().is_some_and(|write| write.op == WriteOp::Delete);
        if !is_delete || answer.rows_written != answer.rows_read {
            return Ok(());
        }

        let Span { start, end } = &request.scan.span;
        let span = Span::new(
            start.clone(),
            answer.resume.as_ref().map_or(end, |rest| &rest.start).clone(),
        );
        let (snapshot, txn) = (self.call.replica.env.engine.snapshot(), request.anchor.txn);
        let other =
            mvcc::visit_intents(
                &snapshot,
                &span,
                ScanMode::Forward,
                &mut |_, intent| match intent.txn == txn && intent.op == RawOp::Delete {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(()),
                },
            )?;

        if other.is_none()
            && mvcc::any_newer(&snapshot, &span, self.snapshot, Timestamp::MAX)?.is_none()
        {
            let sequence = request.sequencing.stamp.sequence;
            mvcc::note_pending(&snapshot, &span, Deletion { txn, sequence });
        }
        Ok(())
    }

    /// Ends the page where the command is full, or at the first row lock of another transaction.
    fn end_at_obstacle(&mut self, intents: &[Option<Intent>]) {
        let (call, request, mut bytes) = (self.call, self.request, 0);
        let locks = call.replica.locks();
        let end = self.writes.iter().zip(intents).enumerate().find_map(|(at, (write, stored))| {
            bytes +=
                INTENT_BYTES + request.anchor.anchor.len() + write.key.len() + write.op.value_len();
            bytes += self.entries[at].len() + stored.as_ref().map_or(0, Intent::value_bytes);
            if at > 0 && bytes > 2 * call.config().command_bytes_max {
                return Some((write.key.clone(), false));
            }

            // Beside an own intent, the holder of the lock is about to wait for this transaction.
            let own = || stored.as_ref()?.part_of(request.anchor.txn);
            let is_locked = locks.is_foreign(&write.key, call.txn, request.strength)
                && own().is_none_or(|own| own.strength() < request.strength);
            is_locked.then(|| (write.key.clone(), true))
        });

        drop(locks);
        if let Some((key, is_blocked)) = end {
            self.end_at(key, is_blocked);
        }
    }

    /// Decides about each row. Returns the places of those whose intents change, and what these must lie above.
    fn evaluate(
        &mut self,
        view: &View,
        intents: &[Option<Intent>],
        committed: &CommittedIntents,
    ) -> KvResult<(Vec<usize>, Timestamp)> {
        let (call, request) = (self.call, self.request);
        let mut newest = write::newest(call, view, &self.writes, Timestamp::MAX)?;
        committed.overlay(&mut newest);

        let (mut fresh, mut entries) = (Vec::with_capacity(self.writes.len()), Vec::new());
        for (at, (write, newest)) in self.writes.iter_mut().zip(newest).enumerate() {
            let own = intents[at].as_ref().and_then(|stored| stored.part_of(request.anchor.txn));
            let own_write = own.as_ref().filter(|own| own.op != WriteOp::Check);
            let is_repeated = own_write.is_some_and(|own| own.ts >= request.ts);
            let is_unseen = own_write.is_some_and(|own| own.stamp().sequence >= self.horizon);
            let newer = newest.filter(|newest| {
                newest.ts > self.snapshot && !Bug::FragmentOverwritesChange.is_planted()
            });

            if write.op == WriteOp::Check || newer.is_some() || (is_unseen && !is_repeated) {
                write.op = WriteOp::Check;
                self.answer.left.push(Key::copy_from(&write.key));
                let is_locked = own.is_some_and(|own| own.strength() >= request.strength);
                fresh.extend((!is_locked && newer.is_none_or(|newer| newer.is_row)).then_some(at));
            } else if !(is_repeated && Bug::RepeatedFragmentSkipsRows.is_planted()) {
                self.answer.rows_written += 1;
                entries.extend_from_slice(&self.entries[at]);
                fresh.extend((!is_repeated).then_some(at));
            }
        }

        self.answer.entries = entries.into();
        let keys = fresh.iter().map(|at| &self.writes[*at].key);
        let floor = call.replica.sequencer.floor_below(request.sequencing.sent, keys, call.txn);
        Ok((fresh, floor.max(committed.floor())))
    }

    fn plan(
        &self,
        fresh: &[usize],
        intents: &[Option<Intent>],
        committed: &CommittedIntents,
        ts: Timestamp,
    ) -> Plan {
        let WriteScanRequest { anchor, strength, sequencing, .. } = self.request;
        let effects = Effects::with_capacity(fresh.len());
        let mut plan = Plan { effects, max_ts: ts, ..Plan::default() };
        committed.replace_by(self.call, &mut plan, fresh.len() == self.writes.len());

        for (write, stored) in fresh.iter().map(|at| (&self.writes[*at], intents[*at].as_ref())) {
            // A late copy may lock a row too, and must not make the session's write of it look repeated.
            let ts = if write.op == WriteOp::Check { self.request.ts } else { ts };
            let own = stored.and_then(|stored| stored.part_of(anchor.txn));
            let part = Intent::spilled(own, anchor.clone(), ts, &write.op, *strength, sequencing);
            match stored {
                Some(stored) => plan.effects.put_intent(&write.key, &stored.with(part)),
                None => {
                    plan.effects.put_intent(&write.key, &part);
                    plan.intents_added += 1;
                }
            }
        }
        plan
    }
}
