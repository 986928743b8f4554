//! Compiled regular expressions, which each thread keeps.

use super::engine::Engine;
use super::regex_flags::Flags;
use std::cell::RefCell;
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use types::SqlResult;
use types::cache::{Cache, LockedCache};
use types::memory::{Meter, share};

/// Compiled patterns that each thread keeps: a query uses few of them, many times.
const PATTERNS_MAX: usize = 64;
/// They take at most the memory budget divided by this.
const BUDGET_SHARE: usize = 8;
/// Whether a longer text is ASCII may take longer to find out than whether it matches.
const CHECKED_BYTES_MAX: usize = 4 << 10;
/// A pattern is used so many times before it is accelerated and cached.
const RARE_USES: u8 = 4;
/// A text of this length repays the accelerator at once.
const LONG_BYTES: usize = 256 << 10;

thread_local! {
    static COMPILED: LockedCache<String, Vec<(Flags, Arc<Engine>)>> = Cache::new(share(BUDGET_SHARE), PATTERNS_MAX).locked();
    /// The hashes of recent patterns that were not cached, with the number of their uses.
    static USES: RefCell<[(u64, u8); PATTERNS_MAX]> = const { RefCell::new([(0, 0); PATTERNS_MAX]) };
}

pub(super) fn has_match(pattern: &str, flags: Flags, text: &str) -> SqlResult<bool> {
    compile(pattern, flags, text)?.is_match(text)
}

/// Counts a use. Patterns that take turns with more others than the cache holds stay rare.
fn is_rare(pattern: &str) -> bool {
    let mut hasher = DefaultHasher::new();
    hasher.write(pattern.as_bytes());
    let hash = hasher.finish();

    USES.with_borrow_mut(|recent| {
        let at = recent.iter().position(|own| own.0 == hash).unwrap_or_else(|| {
            recent.rotate_right(1);
            recent[0] = (hash, 0);
            0
        });
        recent[at].1 = recent[at].1.saturating_add(1);
        recent[at].1 <= RARE_USES
    })
}

fn for_text(flags: Flags, pattern: &str, text: &str) -> Flags {
    let is_ascii = text.len() <= CHECKED_BYTES_MAX && text.is_ascii();

    // Within ASCII all collations agree, and only the usual one has an accelerator.
    let is_c = flags.is_c && !(is_ascii && pattern.is_ascii());
    Flags { ascii: is_ascii || is_c, is_c, ..flags }
}

/// A pattern for searches in this text.
pub(super) fn compile(pattern: &str, flags: Flags, text: &str) -> SqlResult<Arc<Engine>> {
    let flags = for_text(flags, pattern, text);
    if let Some(regex) = cached(pattern, flags) {
        return Ok(regex);
    }
    if text.len() < LONG_BYTES && is_rare(pattern) {
        return Engine::new(pattern, flags, false).map(Arc::new);
    }

    let meter = Meter::start();
    let regex = Arc::new(Engine::new(pattern, flags, true)?);
    COMPILED.with(|cache| {
        let mut cache = cache.lock();
        let mut variants = cache.get(pattern).map(std::mem::take).unwrap_or_default();
        variants.push((flags, regex.clone()));
        let bytes = pattern.len() + meter.bytes() * variants.len();
        cache.insert(pattern.to_owned(), variants, bytes);
    });
    Ok(regex)
}

fn cached(pattern: &str, flags: Flags) -> Option<Arc<Engine>> {
    COMPILED.with(|cache| {
        cache
            .lock()
            .get(pattern)?
            .iter()
            .find(|(own, _)| *own == flags)
            .map(|(_, regex)| regex.clone())
    })
}
