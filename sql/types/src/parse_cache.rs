//! What texts mean that come again and again, such as the template of `to_char` for each row.

use primitives::cache::{Cache, LockedCache};
use primitives::memory::Meter;
use std::sync::Arc;

/// Texts that are kept at most: a query uses few of them, many times.
const LEN_MAX: usize = 32;

/// Bytes of these texts and their meanings.
const BYTES_MAX: usize = 1 << 20;

/// The meanings of the texts that a thread has used last.
pub struct ParseCache<T>(LockedCache<String, Arc<T>>);

impl<T> ParseCache<T> {
    /// The meaning of a text; `read` finds it out at the first use.
    pub fn get<E>(&self, text: &str, read: impl FnOnce(&str) -> Result<T, E>) -> Result<Arc<T>, E> {
        if let Some(known) = self.0.lock().get(text) {
            return Ok(known.clone());
        }

        // Errors are not kept: they end the statement.
        let meter = Meter::start();
        let meaning = Arc::new(read(text)?);
        let bytes = text.len() + meter.bytes();
        if bytes <= BYTES_MAX / 2 {
            self.0.lock().insert(text.to_owned(), meaning.clone(), bytes);
        }
        Ok(meaning)
    }
}

impl<T: Send + Sync + 'static> Default for ParseCache<T> {
    fn default() -> Self {
        ParseCache(Cache::new(BYTES_MAX, LEN_MAX).locked())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use primitives::memory::Reclaim;

    #[test]
    fn a_text_is_read_again_only_if_it_is_long_or_was_reclaimed() {
        let cache: ParseCache<u8> = ParseCache::default();
        let get = |text: &str, fresh: u8| *cache.get(text, |_| Ok::<_, ()>(fresh)).unwrap();
        let long = "a".repeat(BYTES_MAX);
        assert_eq!([get("a", 1), get(&long, 2), get(&long, 3), get("a", 4)], [1, 2, 3, 1]);

        cache.0.reclaim();
        assert_eq!(get("a", 5), 5);
    }
}
