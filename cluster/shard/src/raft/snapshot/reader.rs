//! Reads the parts of an outgoing snapshot on another thread.
//!
//! One part may take seconds: the iterator passes all deleted keys in between, for example the
//! intents of a large load. The Raft loop serves all ranges of the node, and must not wait for that.

use crate::raft::outbox::RaftNotify;
use parking_lot::Mutex;
use std::sync::Arc;
use storage::StorageResult;

/// The source of the parts. Each is encoded when it is needed.
pub(crate) type Parts = Box<dyn Iterator<Item = StorageResult<Vec<u8>>> + Send>;

/// Reads one part ahead.
pub(crate) struct Reader {
    /// Empty while the other thread reads.
    read: Arc<Mutex<Option<Read>>>,
    notify: RaftNotify,
}

/// The result of one read.
enum Read {
    /// A part, and the source of the following ones.
    Part(StorageResult<Vec<u8>>, Parts),
    End,
}

impl Reader {
    /// Begins to read the next part. Notifies the Raft loop when it is there.
    pub(crate) fn begin(mut parts: Parts, notify: &RaftNotify) -> Reader {
        let reader = Reader { read: Arc::default(), notify: notify.clone() };
        let (read, wake) = (reader.read.clone(), notify.raft.clone());

        (notify.background)(Box::new(move || {
            let next = parts.next().map_or(Read::End, |part| Read::Part(part, parts));
            *read.lock() = Some(next);
            wake();
        }));
        reader
    }

    /// True if the next part, or the end, is there.
    pub(super) fn is_ready(&self) -> bool {
        self.read.lock().is_some()
    }

    /// Takes the part of a reader that is ready, and begins to read the next one. `None` at the end.
    pub(super) fn take(&mut self) -> StorageResult<Option<Vec<u8>>> {
        let read = self.read.lock().take();

        // If a missing part counted as the end, the receiver would install half of the range.
        match read.expect("the caller has asked whether the reader is ready") {
            Read::Part(part, rest) => {
                *self = Reader::begin(rest, &self.notify);
                part.map(Some)
            }
            Read::End => Ok(None),
        }
    }
}
