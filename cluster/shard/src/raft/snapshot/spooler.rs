//! Writes the parts of an incoming snapshot to table files, on another thread.

use crate::raft::outbox::RaftNotify;
use bytes::Bytes;
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::sync::Arc;
use storage::spool::{Spool, SpoolWriter};
use storage::{StorageError, StorageResult};

/// How far a spool is written.
#[derive(Clone, Copy, Default)]
pub(super) struct SpoolProgress {
    pub(super) parts: u64,
    pub(super) segments: u64,
}

/// Runs one job at a time.
pub(super) struct Spooler {
    spool: Spool,
    /// Empty once the spool is discarded.
    writer: Arc<Mutex<Option<SpoolWriter>>>,
    running: Option<oneshot::Receiver<StorageResult<SpoolProgress>>>,
    pub(super) progress: SpoolProgress,
}

impl Spooler {
    pub(super) fn new(spool: Spool, writer: SpoolWriter) -> Spooler {
        let progress = SpoolProgress { parts: writer.chunks(), segments: writer.segments() };
        Spooler { spool, writer: Arc::new(Mutex::new(Some(writer))), running: None, progress }
    }

    /// Takes the result of the last job, and begins one for the queue, which ends before the part `end`.
    pub(super) fn poll(
        &mut self,
        queue: &mut Vec<Bytes>,
        end: u64,
        notify: &RaftNotify,
    ) -> StorageResult<()> {
        if let Some(running) = &mut self.running {
            let result = running.try_recv().map_err(|error| StorageError::Io(error.to_string()))?;
            let Some(progress) = result else { return Ok(()) };
            (self.running, self.progress) = (None, progress?);
        }
        if queue.is_empty() {
            return Ok(());
        }

        let (parts, writer, wake) =
            (std::mem::take(queue), self.writer.clone(), notify.raft.clone());
        let (done, running) = oneshot::channel();
        self.running = Some(running);
        (notify.background)(Box::new(move || {
            if let Some(writer) = &mut *writer.lock() {
                // The last part has no data. It is acknowledged when all others are durable.
                let write = |part: &Bytes| {
                    if part.is_empty() { writer.checkpoint() } else { writer.add(part) }
                };
                let result = parts.iter().try_for_each(write);
                let _ = done.send(
                    result.map(|()| SpoolProgress { parts: end, segments: writer.segments() }),
                );
            }
            wake();
        }));
        Ok(())
    }

    pub(super) fn discard(self, notify: &RaftNotify) {
        let Spooler { spool, writer, .. } = self;
        (notify.background)(Box::new(move || {
            *writer.lock() = None;
            spool.remove();
        }));
    }
}
