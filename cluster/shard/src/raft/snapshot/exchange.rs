//! Replaces the data of a range by that of a snapshot.
//!
//! A small snapshot needs one batch. A large one takes several, and in between the applier
//! continues with all other ranges; only tasks for this range wait. A record on disk says that the
//! replacement is running. After a crash it is repeated from the stored parts, before anything else
//! happens.
//!
//! A new replica gets its versions as files, which the store takes as they are. Where the store refuses them, because it
//! still remembers keys of the range, the replacement begins again with batches.

use crate::raft::apply::Applier;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, ApplyTask, InstallSnapshot};
use crate::raft::local::{self, ReplicaState};
use crate::raft::snapshot::install::read_part;
use base::zoo::Bug;
use base::{MonoTime, RangeId, SpanSet};
use storage::StorageError;
use storage::{BatchOp, Keyspace, SortedFiles, StorageResult};
use storage::{Durability, Engine, WriteBatch, chunks, mvcc};

/// Each span takes a file of its own, and a sync. Spans that are smaller on average are written as batches.
const FILES_PER_BATCH: u64 = 4;

/// The replacement of one range's data, while it is running.
pub(crate) struct Exchange {
    install: InstallSnapshot,
    /// The spans that are cleared: those of the old and of the new state. After a crash they are
    /// cleared again, so no other replica may write there meanwhile.
    pub(crate) spans: SpanSet,
    /// The next part to write.
    part: u64,
    /// Takes the versions, unless they go into the batches.
    files: Option<SortedFiles>,
    /// Tasks that have arrived for the range meanwhile, in order.
    pub(crate) waiting: Vec<ApplyTask>,
}

impl Exchange {
    pub(crate) fn new(engine: &Engine, install: InstallSnapshot) -> Result<Exchange, RaftError> {
        let old = local::replica(&engine.snapshot(), install.range)?;
        let mut spans = install.known.descriptor.spans.clone();
        if let Some(ReplicaState { known: Some(old), .. }) = old {
            spans = spans.union(&old.descriptor.spans);
        }
        Ok(Exchange { install, spans, part: 0, files: None, waiting: Vec::new() })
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
            match self.files {
                Some(_) => self.spans.iter().for_each(|span| mvcc::clear_locks(batch, span)),
                None => clear_spans(batch, &self.spans),
            }
        }

        let mut written = 0;
        while self.part < self.install.parts {
            let bytes = read_part(engine, &self.install, self.part)?;
            self.part += 1;
            written += bytes.len() as u64;

            // The last part has no data: it only ends the snapshot.
            let mut pairs = WriteBatch::new();
            if !bytes.is_empty() {
                chunks::ingest(&mut pairs, &self.install.known.descriptor.spans, &bytes)?;
            }
            if let Err(error) = self.add(&pairs, batch) {
                return Ok(self.begin_again(&error));
            }
            if written > bytes_max {
                return Ok(false);
            }
        }
        if let Some(Err(error)) = self.files.take().map(|files| engine.ingest(files)) {
            return Ok(self.begin_again(&error));
        }

        // The same batch ends the replacement, so a crash after it does not repeat anything.
        put_records(batch, &self.install);
        Ok(true)
    }

    /// Adds pairs to the files or to the batch.
    fn add(&mut self, pairs: &WriteBatch, batch: &mut WriteBatch) -> StorageResult<()> {
        let Some(files) = &mut self.files else {
            batch.append(pairs);
            return Ok(());
        };
        for (keyspace, op) in pairs.iter() {
            match (keyspace, op) {
                (Keyspace::Data, BatchOp::Put(key, value)) => files.put(key, value)?,
                (_, BatchOp::Put(key, value)) => batch.put(keyspace, key, value),
                _ => unreachable!("a snapshot deletes nothing"),
            }
        }
        Ok(())
    }

    /// Goes back to the first part, without files. Returns false: the replacement is not complete.
    fn begin_again(&mut self, why: &StorageError) -> bool {
        tracing::debug!(range = %self.install.range, %why, "a snapshot is written as batches");
        (self.part, self.files) = (0, None);
        false
    }
}

impl Applier {
    /// Starts a replacement with several batches. The replica serves no requests until it is done.
    pub(crate) fn begin_exchange(&mut self, mut exchange: Exchange) -> Result<(), RaftError> {
        let range = exchange.install.range;
        let batches = exchange.install.bytes / self.install_batch_bytes.max(1);
        if !self.states.contains_key(&range)
            && exchange.spans.len() as u64 <= FILES_PER_BATCH * batches
        {
            // Without files it only takes longer.
            exchange.files = self.engine.sorted_files(&exchange.spans).ok().flatten();
        }

        // After a crash, this record makes the next start repeat the replacement. An absorbed replica ends in the same
        // batch: with the old state it would be needed, and with the new one it would be in the way.
        local::put_installing(&mut self.batch, &exchange.install);
        self.absorb_for(&exchange.install);
        self.must_sync = true;

        // Until the end, the disk holds a mixture of old and new data that no request may see.
        if let Some(state) = self.states.remove(&range) {
            state.retire();
        }
        self.exchanges.insert(range, exchange);
        self.flush()
    }

    /// Writes one batch of a running replacement, if one is due. Returns true if something was
    /// written.
    pub(crate) fn go_on_exchanging(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let Some((range, mut exchange)) = self.next_exchange(now) else { return Ok(false) };
        let (begun, had_files) = (exchange.part, exchange.files.is_some());
        let mut batch = WriteBatch::new();
        let is_last = exchange.fill(&self.engine, &mut batch, self.install_batch_bytes)?;

        let is_written = self.engine.write_if_room(&batch, Durability::Buffered)?;
        self.set_out_of_space(!is_written);
        if !is_written {
            // The disk is full. The next turn tries the same parts again; files cannot take them twice.
            (exchange.part, exchange.files) = (if had_files { 0 } else { begun }, None);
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
        self.events.extend(ranges.map(|&range| ApplyEvent::Installing { range }));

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

/// Removes the versions, intents and records of a replica.
pub(crate) fn clear_spans(batch: &mut WriteBatch, spans: &SpanSet) {
    if Bug::GapsCleared.is_planted() {
        mvcc::clear(batch, &spans.hull());
    }
    spans.iter().for_each(|span| mvcc::clear(batch, span));
}
