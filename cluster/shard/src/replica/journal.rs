//! The keys that a leader has written lately, so that a feed costs in proportion to the writes and not to the data.
//!
//! **Every key with a version above `floor` is in the journal.** Keys are noted before their versions become visible,
//! and whatever is not noted or is forgotten raises the floor. Nothing is noted while no feed asks.

use crate::command::effects::Effects;
use base::{Key, MonoTime, Span, Timestamp};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// For so long keys are kept, and are noted after a feed has asked.
const KEPT: Duration = Duration::from_secs(30);

/// Most bytes of one journal, and of all those of a node.
const BYTES_MAX: usize = 8 << 20;
const NODE_BYTES_MAX: usize = 64 << 20;

/// What a key costs in memory besides its bytes.
const KEY_OVERHEAD: usize = 48;

/// The journal of one replica.
pub(crate) struct Journal {
    state: Mutex<State>,
    node_bytes: Arc<AtomicUsize>,
}

#[derive(Default)]
struct State {
    floor: Timestamp,
    asked: Option<MonoTime>,
    /// The oldest first.
    entries: VecDeque<Entry>,
    bytes: usize,
}

/// The keys of one command.
struct Entry {
    noted: MonoTime,
    max_ts: Timestamp,
    keys: Vec<Key>,
    bytes: usize,
}

impl Journal {
    /// `node_bytes` counts the bytes of all journals.
    pub(crate) fn new(node_bytes: Arc<AtomicUsize>) -> Journal {
        Journal { state: Mutex::default(), node_bytes }
    }

    /// Notes the versions of a command that is about to be proposed.
    pub(crate) fn note(&self, effects: &Effects, max_ts: Timestamp, now: impl Fn() -> MonoTime) {
        let mut state = self.state.lock();
        if state.asked.is_none() {
            state.floor = state.floor.max(max_ts);
            return;
        }

        // A key of the command would keep all of its memory.
        let keys: Vec<Key> = effects.version_keys().map(Key::copy_from).collect();
        if !keys.is_empty() {
            let (noted, bytes) = (now(), keys.iter().map(|key| key.len() + KEY_OVERHEAD).sum());
            state.bytes += bytes;
            self.node_bytes.fetch_add(bytes, Ordering::Relaxed);
            state.entries.push_back(Entry { noted, max_ts, keys, bytes });
            self.forget_old(&mut state, noted);
        }
    }

    /// Other replicas have written versions up to this timestamp.
    pub(crate) fn raise_floor(&self, ts: Timestamp) {
        let mut state = self.state.lock();
        state.floor = state.floor.max(ts);
    }

    /// The keys in a span that may have a version above `after`, ascending; `None` if that is not known. Call this
    /// after the data is pinned.
    pub(crate) fn keys(&self, span: &Span, after: Timestamp, now: MonoTime) -> Option<Vec<Key>> {
        let mut state = self.state.lock();
        state.asked = Some(now);
        if after < state.floor {
            return None;
        }

        let entries = state.entries.iter().filter(|entry| entry.max_ts > after);
        let keys = entries.flat_map(|entry| &entry.keys).filter(|key| span.contains(key));
        let mut keys: Vec<Key> = keys.cloned().collect();
        drop(state);
        keys.sort_unstable();
        keys.dedup();
        Some(keys)
    }

    /// Gives back the memory of a range that is no longer written.
    pub(crate) fn trim(&self, now: MonoTime) {
        self.forget_old(&mut self.state.lock(), now);
    }

    fn forget_old(&self, state: &mut State, now: MonoTime) {
        state.asked.take_if(|asked| now.since(*asked) > KEPT);
        while let Some(oldest) = state.entries.front()
            && (now.since(oldest.noted) > KEPT
                || state.bytes > BYTES_MAX
                || self.node_bytes.load(Ordering::Relaxed) > NODE_BYTES_MAX)
        {
            state.floor = state.floor.max(oldest.max_ts);
            state.bytes -= oldest.bytes;
            self.node_bytes.fetch_sub(oldest.bytes, Ordering::Relaxed);
            state.entries.pop_front();
        }
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        self.node_bytes.fetch_sub(self.state.get_mut().bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn second(number: u64) -> MonoTime {
        MonoTime(number * 1_000_000_000)
    }

    #[test]
    fn what_is_not_noted_or_forgotten_is_unknown() {
        let bytes = Arc::new(AtomicUsize::new(0));
        let journal = Journal::new(bytes.clone());
        let key = |number: u8| Key::from(vec![number]);
        let write = |number, ts, at| {
            let mut effects = Effects::default();
            effects.put_version(&key(number), Timestamp(ts), None, None);
            journal.note(&effects, Timestamp(ts), || second(at));
        };
        let keys = |after, at| journal.keys(&Span::all(), Timestamp(after), second(at));

        write(1, 10, 0);
        assert_eq!((keys(9, 1), keys(10, 1)), (None, Some(vec![])));
        write(3, 20, 2);
        write(2, 30, 20);
        assert_eq!((keys(10, 21), keys(20, 21)), (Some(vec![key(2), key(3)]), Some(vec![key(2)])));

        journal.trim(second(40));
        assert_eq!((keys(19, 40), keys(20, 40)), (None, Some(vec![key(2)])));
        drop(journal);
        assert_eq!(bytes.load(Ordering::Relaxed), 0);
    }
}
