//! Replaces the data of a range by that of a large snapshot.
//!
//! That takes several steps, and in between the applier continues with all other ranges. **From the synced marker until the
//! batch that removes it, the replica serves nothing and its tasks wait.** After a crash the steps are repeated before
//! anything else happens. So the snapshot becomes visible whole.

use crate::raft::apply::Applier;
use crate::raft::error::RaftError;
use crate::raft::events::{ApplyEvent, ApplyTask, InstallSnapshot};
use crate::raft::local::{self, ReplicaState};
use crate::raft::snapshot::{content, staged};
use crate::raft::stats::StatsBoard;
use base::zoo::Bug;
use base::{MonoTime, RangeId, Span, SpanSet};
use futures::channel::oneshot;
use storage::spool::Spool;
use storage::{Durability, Engine, Keyspace, StorageError, StorageResult, WriteBatch, mvcc};

/// Files that lie over deleted rows would be compacted into them. So a snapshot of more segments than these first
/// compacts the spans with so many dead bytes.
const FEW_SEGMENTS: u64 = 4;
const DEAD_BYTES_MIN: u64 = 1 << 20;

/// The replacement of one range's data, while it is running.
pub(crate) struct Exchange {
    pub(crate) install: InstallSnapshot,
    /// See [`replaced_spans`]. No other replica may write there meanwhile.
    pub(crate) spans: SpanSet,
    /// The next segment.
    part: u64,
    /// That segment is being installed on another thread.
    running: Option<oneshot::Receiver<StorageResult<u64>>>,
    /// Tasks that have arrived for the range meanwhile, in order.
    pub(crate) waiting: Vec<ApplyTask>,
}

/// Those of the old and of the new state. Keys that the snapshot does not have must not survive there.
pub(super) fn replaced_spans(engine: &Engine, install: &InstallSnapshot) -> StorageResult<SpanSet> {
    let old = local::replica(&engine.snapshot(), install.range)?.and_then(|old| old.known);
    Ok(old
        .map(|old| old.descriptor.spans)
        .unwrap_or_default()
        .union(&install.known.descriptor.spans))
}

impl Exchange {
    fn new(engine: &Engine, install: InstallSnapshot) -> StorageResult<Exchange> {
        let spans = replaced_spans(engine, &install)?;
        Ok(Exchange { install, spans, part: 0, running: None, waiting: Vec::new() })
    }

    fn parts_left(&self) -> u64 {
        self.install.parts - self.part
    }

    /// The work of installing the next segment. It answers the number of ingested files.
    fn segment_job(
        &self,
        engine: &Engine,
        compacts: bool,
    ) -> Box<dyn FnOnce() -> StorageResult<u64> + Send> {
        let spool = Spool::new(engine, self.install.range, self.install.stage);
        let (engine, segment, spans) =
            (engine.clone(), self.part, self.install.known.descriptor.spans.clone());

        Box::new(move || {
            if segment == 0 {
                spool.prepare_store()?;
                for span in spans.iter().filter(|_| compacts) {
                    if engine.bytes_in_files(Keyspace::Data, &span.start, &span.end)
                        >= DEAD_BYTES_MIN
                    {
                        engine.compact(Keyspace::Data, &span.start, &span.end);
                    }
                }
            }
            spool.install(segment, &spans)
        })
    }

    /// The same batch removes the marker, so a crash after it repeats nothing.
    fn put_end(&self, batch: &mut WriteBatch) {
        put_records(batch, &self.install);
        content::delete_marker(batch, self.install.range);
    }
}

impl Applier {
    pub(super) fn begin_exchange(&mut self, install: InstallSnapshot) -> Result<(), RaftError> {
        let (range, exchange) = (install.range, Exchange::new(&self.engine, install)?);

        // An absorbed replica ends in the same batch: with the old state it would be needed, and with the new one it would
        // be in the way.
        content::put_marker(&mut self.batch, &exchange.install);
        self.absorb_for(&exchange.install);
        self.must_sync = true;

        // Ingestion consumes the files, so the spans are cleared only once. A needless tombstone would keep them from
        // the store's last level.
        let is_empty = |span: &Span| {
            self.engine.iter(Keyspace::Data, &span.start, &span.end).seek_to_first() == Ok(false)
        };
        match !self.states.contains_key(&range) && exchange.spans.iter().all(is_empty) {
            true => exchange.spans.iter().for_each(|span| mvcc::clear_locks(&mut self.batch, span)),
            false => clear_spans(&mut self.batch, &exchange.spans),
        }

        if let Some(state) = self.states.remove(&range) {
            state.retire();
        }
        self.exchanges.insert(range, exchange);
        self.flush()
    }

    /// Takes one step of a running replacement, if one is due. Returns true if it has.
    pub(crate) fn go_on_exchanging(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        let Some((range, mut exchange)) = self.next_exchange(now)? else { return Ok(false) };
        if exchange.parts_left() == 0 {
            // The spool is removed once this is written.
            exchange.put_end(&mut self.batch);
            self.must_sync = true;
            self.end_exchange(exchange.install)?;

            // The tasks that have waited come before all newer ones.
            self.tasks.put_back(exchange.waiting);
            return Ok(true);
        }

        let job = exchange.segment_job(&self.engine, exchange.install.parts > FEW_SEGMENTS);
        let (done, running) = oneshot::channel();
        exchange.running = Some(running);
        (self.background)(Box::new(move || drop(done.send(job()))));
        self.exchanges.insert(range, exchange);
        self.flush().map(|()| true)
    }

    /// Takes out the replacement that takes a step now, if any does.
    fn next_exchange(&mut self, now: MonoTime) -> StorageResult<Option<(RangeId, Exchange)>> {
        if self.exchanges.is_empty() || !self.pace.take_turn(now) {
            return Ok(None);
        }

        for (&range, exchange) in &mut self.exchanges {
            // The senders would take a long silence for a failure.
            self.events.push(ApplyEvent::Installing { range });
            match exchange.running.as_mut().map(oneshot::Receiver::try_recv) {
                None | Some(Ok(None)) => continue,
                Some(Ok(Some(Err(StorageError::DiskFull))) | Err(oneshot::Canceled)) => {}
                Some(Ok(Some(files))) => {
                    StatsBoard::add(&self.core.stats.snapshot_files_ingested, files?);
                    exchange.part += 1;
                }
            }
            exchange.running = None;
        }

        // A store that falls behind slows down the writes of all ranges.
        if self.engine.is_behind() || self.engine.has_compaction_backlog() {
            return Ok(None);
        }

        // A small range does not wait for a large one.
        let idle = self.exchanges.iter().filter(|(_, exchange)| exchange.running.is_none());
        let next = idle.min_by_key(|(_, exchange)| exchange.parts_left()).map(|(range, _)| *range);
        Ok(next.and_then(|range| self.exchanges.remove_entry(&range)))
    }
}

/// Completes the replacements that were interrupted by the end of the process.
pub(crate) fn finish_exchanges(engine: &Engine) -> StorageResult<()> {
    for install in content::interrupted(engine)? {
        let mut exchange = Exchange::new(engine, install)?;
        while exchange.parts_left() > 0 && !Bug::InstallNotResumed.is_planted() {
            exchange.segment_job(engine, false)()?;
            exchange.part += 1;
        }

        let mut batch = WriteBatch::new();
        exchange.put_end(&mut batch);
        engine.write(batch, Durability::Synced)?;
        Spool::new(engine, exchange.install.range, exchange.install.stage).remove();
    }
    staged::finish(engine)
}

/// Writes the new state of the replica.
pub(crate) fn put_records(batch: &mut WriteBatch, install: &InstallSnapshot) {
    let range = install.range;
    local::put_applied(batch, range, &install.applied);
    for (table, at) in install.table_safe_points.0.iter() {
        local::put_table_safe_point(batch, range, table, Some(at));
    }
    let record = ReplicaState { replica: install.replica, known: Some(install.known.clone()) };
    local::put_replica(batch, range, &record);
}

/// Removes the versions, intents and records of a replica.
pub(crate) fn clear_spans(batch: &mut WriteBatch, spans: &SpanSet) {
    if Bug::GapsCleared.is_planted() {
        mvcc::clear(batch, &spans.hull());
    }
    spans.iter().for_each(|span| mvcc::clear(batch, span));
}
