//! Keys whose entries the store has lost, or cannot trust (`docs/design/storage.md#damage`).
//!
//! **A read that meets a hole fails.** Writes go on. A hole is recorded before the store lacks anything there, and
//! ends in the batch that fills it.

use crate::{Keyspace, StorageError, StorageResult, WriteBatch};
use base::codec::{from_message, to_message};
use base::{Key, Span, SpanSet};
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The key of the [`HoleSet`] in [`Keyspace::Local`].
pub(crate) const RECORD: &[u8] = b"\x00holes";

/// All holes at one moment. This is a stored form.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct HoleSet {
    /// In the order of [`Keyspace::ALL`].
    spans: [SpanSet; 4],
    /// That of the oldest.
    pub(crate) cause: String,
}

impl HoleSet {
    pub(crate) fn decode(record: Option<&[u8]>) -> StorageResult<HoleSet> {
        Ok(record.map(from_message).transpose()?.unwrap_or_default())
    }

    pub(crate) fn put(&self, batch: &mut WriteBatch) {
        match self.is_empty() {
            true => batch.delete(Keyspace::Local, RECORD),
            false => batch.put(Keyspace::Local, RECORD, &to_message(self)),
        }
    }

    pub(crate) fn of(&self, keyspace: Keyspace) -> &SpanSet {
        &self.spans[keyspace as usize - 1]
    }

    pub(crate) fn add(&mut self, keyspace: Keyspace, spans: &SpanSet, cause: &str) {
        if self.is_empty() {
            cause.clone_into(&mut self.cause);
        }
        self.spans[keyspace as usize - 1] = self.of(keyspace).union(spans);
    }

    pub(crate) fn remove(&mut self, keyspace: Keyspace, span: &Span) {
        self.spans[keyspace as usize - 1] = self.of(keyspace).subtract(&span.clone().into());
    }

    fn is_empty(&self) -> bool {
        self.spans.iter().all(|spans| spans.is_empty())
    }
}

/// The holes of an open store.
#[derive(Default)]
pub(crate) struct Holes {
    is_any: AtomicBool,
    set: Mutex<Option<Arc<HoleSet>>>,
    /// Held while the record is changed.
    pub(crate) changing: Mutex<()>,
}

impl Holes {
    #[inline]
    pub(crate) fn is_any(&self) -> bool {
        self.is_any.load(Ordering::Acquire)
    }

    #[inline]
    pub(crate) fn current(&self) -> Option<Arc<HoleSet>> {
        if self.is_any() { self.set.lock().clone() } else { None }
    }

    pub(crate) fn publish(&self, new: HoleSet) {
        let mut set = self.set.lock();
        *set = (!new.is_empty()).then(|| Arc::new(new));
        self.is_any.store(set.is_some(), Ordering::Release);
    }

    /// Fails if the keys of a read meet a hole, of now or of the time `before` it.
    #[inline]
    pub(crate) fn check(
        &self,
        before: Option<&HoleSet>,
        keyspace: Keyspace,
        bounds: impl Fn() -> Span,
    ) -> StorageResult<()> {
        if before.is_none() && !self.is_any() {
            return Ok(());
        }
        let (now, span) = (self.current(), bounds());
        let mut sets = before.into_iter().chain(now.as_deref());
        match sets.find(|set| !span.is_empty() && set.of(keyspace).overlaps(&span)) {
            Some(set) => Err(StorageError::Corrupt(set.cause.clone())),
            None => Ok(()),
        }
    }
}

/// The span of one stored key, without the longer ones that begin with it.
pub(crate) fn entry(key: &[u8]) -> Span {
    Span::new(Key::copy_from(key), [key, &[0]].concat().into())
}

#[cfg(test)]
mod tests {
    #[test]
    fn kept_bytes_are_read() {
        testkit::kept_bytes! { "holes": super::HoleSet }
    }
}
