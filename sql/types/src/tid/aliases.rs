//! Numbers that stand for keys which are too long for a page and a line.
//!
//! An alias has the node's id and a count of its process, so no two sessions have the same one. It lasts at least until
//! its transaction ends.

use super::QUARTER_BITS;
use crate::Drafts;
use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

/// The other bits are for the node.
const COUNT_BITS: u32 = 36;

/// So much of the newest aliases is kept for later transactions.
const KEPT_BYTES: usize = 4 << 20;

/// What an alias takes besides its key.
const ALIAS_BYTES: usize = 100;

/// It begins at a hash of the time, so that aliases from before a restart stay unknown.
static COUNT: OnceLock<AtomicU64> = OnceLock::new();

/// The aliases of a session.
#[derive(Default)]
pub struct TidAliases {
    node: OnceLock<u64>,
    is_used: AtomicBool,
    was_refused: AtomicBool,
    /// See [`TextAliasScope`].
    are_in_texts: AtomicBool,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The oldest first.
    aliases: VecDeque<u64>,
    keys: HashMap<u64, Arc<[u8]>>,
    by_key: HashMap<Arc<[u8]>, u64>,
    bytes: usize,
}

impl TidAliases {
    /// Without this call keys get no aliases.
    pub fn enable(&self, node: u64, millis: u64) {
        COUNT.get_or_init(|| {
            AtomicU64::new(millis.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - COUNT_BITS))
        });
        self.node.get_or_init(|| node % (1 << (QUARTER_BITS - COUNT_BITS)));
    }

    pub fn is_used(&self) -> bool {
        self.is_used.load(Relaxed)
    }

    /// True if, since the last call, a key has needed an alias while they were not enabled.
    pub fn take_refusal(&self) -> bool {
        self.was_refused.swap(false, Relaxed)
    }

    pub(super) fn alias(&self, key: &[u8], is_demanded: bool) -> Option<u64> {
        if !is_demanded && !self.are_in_texts.load(Relaxed) {
            return None;
        }
        let Some(&node) = self.node.get() else {
            self.was_refused.store(true, Relaxed);
            return None;
        };
        let (count, mut known) = (COUNT.get()?, self.known());
        if let Some(alias) = known.by_key.get(key) {
            return Some(*alias);
        }

        // The count wraps.
        let next = || (node << COUNT_BITS) | (count.fetch_add(1, Relaxed) % (1 << COUNT_BITS));
        let alias = std::iter::repeat_with(next).find(|alias| !known.keys.contains_key(alias))?;
        let key: Arc<[u8]> = key.into();
        known.bytes += key.len() + ALIAS_BYTES;
        known.aliases.push_back(alias);
        known.keys.insert(alias, key.clone());
        known.by_key.insert(key, alias);
        self.is_used.store(true, Relaxed);
        Some(alias)
    }

    pub(super) fn key(&self, alias: u64) -> Option<Vec<u8>> {
        self.known().keys.get(&alias).map(|key| key.to_vec())
    }

    /// Between transactions: forgets all but the newest.
    pub fn trim(&self) {
        let Some(mut known) = self.is_used().then(|| self.known()) else { return };
        while known.bytes > KEPT_BYTES
            && let Some(alias) = known.aliases.pop_front()
            && let Some(key) = known.keys.remove(&alias)
        {
            known.by_key.remove(&key);
            known.bytes -= key.len() + ALIAS_BYTES;
        }

        let room = 2 * KEPT_BYTES / ALIAS_BYTES;
        known.aliases.shrink_to(room);
        known.keys.shrink_to(room);
        known.by_key.shrink_to(room);
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// While it exists, the session's texts have aliases too.
pub struct TextAliasScope(Drafts);

impl TextAliasScope {
    pub fn new(session: &Drafts) -> TextAliasScope {
        session.tid_aliases().are_in_texts.store(true, Relaxed);
        TextAliasScope(session.clone())
    }
}

impl Drop for TextAliasScope {
    fn drop(&mut self) {
        self.0.tid_aliases().are_in_texts.store(false, Relaxed);
        self.0.tid_aliases().trim();
    }
}
