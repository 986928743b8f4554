//! Replaces the data of a range by that of a snapshot.
//!
//! A small snapshot needs one batch. A large one takes several, and in between the applier
//! continues with all other ranges; only tasks for this range wait. A record on disk says that the
//! replacement is running. After a crash it is repeated from the stored parts, before anything else
//! happens.

use crate::raft::apply::Applier;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, ApplyTask, InstallSnapshot, LoopInput};
use crate::raft::local::{self, ReplicaState};
use crate::raft::snapshot::install::read_part;
use base::{MonoTime, RangeId, Span};
use storage::{Durability, Engine, WriteBatch, chunks, mvcc};

/// The replacement of one range's data, while it is running.
pub(crate) struct Exchange {
    install: InstallSnapshot,
    /// The spans that are cleared: those of the old and of the new state. After a crash they are
    /// cleared again, so no other replica may write there meanwhile.
    pub(crate) spans: Vec<Span>,
    /// The next part to write.
    part: u64,
    /// Tasks that have arrived for the range meanwhile, in order.
    pub(crate) waiting: Vec<ApplyTask>,
}

impl Exchange {
    pub(crate) fn new(engine: &Engine, install: InstallSnapshot) -> Result<Exchange, RaftError> {
        let old = local::replica(&engine.snapshot(), install.range)?;
        let mut spans = vec![install.known.descriptor.span.clone()];
        if let Some(ReplicaState { known: Some(old), .. }) = old {
            spans.push(old.descriptor.span);
        }
        Ok(Exchange { install, spans, part: 0, waiting: Vec::new() })
    }

    /// Adds the next parts to a batch, until it has `bytes_max` bytes. Returns true if this batch
    /// completes the replacement.
    pub(crate) fn fill(
        &mut self,
        engine: &Engine,
        batch: &mut WriteBatch,
        bytes_max: u64,
    ) -> Result<bool, RaftError> {
        // Keys that the snapshot does not have must not survive.
        if self.part == 0 {
            self.spans.iter().for_each(|span| mvcc::clear(batch, span));
        }

        while self.part < self.install.parts {
            let bytes = read_part(engine, &self.install, self.part)?;
            self.part += 1;

            // The last part has no data: it only ends the snapshot.
            if !bytes.is_empty() {
                chunks::ingest(batch, &self.install.known.descriptor.span, &bytes)?;
            }
            if batch.bytes() as u64 > bytes_max {
                return Ok(false);
            }
        }

        // The same batch ends the replacement, so a crash after it does not repeat anything.
        put_records(batch, &self.install);
        Ok(true)
    }
}

impl Applier {
    /// Starts a replacement with several batches. The replica serves no requests until it is done.
    pub(crate) fn begin_exchange(&mut self, exchange: Exchange) -> Result<(), RaftError> {
        let mut batch = WriteBatch::new();

        // After a crash, this record makes the next start repeat the replacement.
        local::put_installing(&mut batch, &exchange.install);

        if !self.engine.write_if_room(&batch, Durability::Synced)? {
            // The disk is full. The old data is still complete, so refusing the snapshot does no harm.
            return self.leave_installed(exchange.install, true);
        }

        let range = exchange.install.range;

        // Until the end, the disk holds a mixture of old and new data that no request may see.
        if let Some(state) = self.states.remove(&range) {
            state.retire();
        }
        self.exchanges.insert(range, exchange);
        Ok(())
    }

    /// Writes one batch of a running replacement, if one is due. Returns true if something was
    /// written.
    pub(crate) fn go_on_exchanging(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let Some((range, mut exchange)) = self.next_exchange(now) else { return Ok(false) };
        let begun = exchange.part;
        let mut batch = WriteBatch::new();
        let is_last = exchange.fill(&self.engine, &mut batch, self.install_batch_bytes)?;

        let is_written = self.engine.write_if_room(&batch, Durability::Buffered)?;
        self.set_out_of_space(!is_written);
        if !is_written {
            // The disk is full. The next turn tries the same parts again.
            exchange.part = begun;
            self.exchanges.insert(range, exchange);
            return Ok(false);
        }

        if is_last {
            let Exchange { install, waiting, .. } = exchange;
            self.end_exchange(install)?;

            // The tasks that have waited come before all newer ones.
            self.tasks.put_back(waiting);
        } else {
            self.exchanges.insert(range, exchange);
        }
        Ok(true)
    }

    /// Takes out the replacement that writes a batch now, if any does.
    fn next_exchange(&mut self, now: MonoTime) -> Option<(RangeId, Exchange)> {
        if self.exchanges.is_empty() || !self.pace.take_turn(now) {
            return None;
        }

        // The senders would take a long silence for a failure.
        let ranges = self.exchanges.keys();
        self.events.extend(ranges.map(|&range| LoopInput::Done(ApplyEvent::Installing { range })));

        // A store that falls behind with its flushes slows down the writes of all ranges.
        if self.engine.is_behind() {
            return None;
        }

        // A small range does not wait for a large one.
        let parts_left = |exchange: &Exchange| exchange.install.parts - exchange.part;
        let (&range, _) = self.exchanges.iter().min_by_key(|(_, exchange)| parts_left(exchange))?;
        self.exchanges.remove_entry(&range)
    }
}

/// Repeats replacements that were interrupted by the end of the process.
pub(crate) fn finish_exchanges(engine: &Engine, batch_bytes: u64) -> Result<(), RaftError> {
    for install in local::installing(engine)? {
        let mut exchange = Exchange::new(engine, install)?;
        let mut is_done = false;
        while !is_done {
            let mut batch = WriteBatch::new();
            is_done = exchange.fill(engine, &mut batch, batch_bytes)?;
            engine.write(batch, Durability::Buffered)?;
        }
    }
    Ok(())
}

/// Writes the new state of the replica, and removes the parts and the mark.
pub(crate) fn put_records(batch: &mut WriteBatch, install: &InstallSnapshot) {
    let range = install.range;
    local::put_applied(batch, range, &install.applied);
    let record = ReplicaState { replica: install.replica, known: Some(install.known.clone()) };
    local::put_replica(batch, range, &record);
    local::clear_installing(batch, range);
    local::clear_staged(batch, range, install.stage, install.parts);
}
