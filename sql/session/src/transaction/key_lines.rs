//! The lines of COPY's data from which unique keys have come. Keys are checked many at a time, long after their
//! rows were read, and the error tells only the key.

use base::{Key, KvError};
use executor::InsertObserver;
use rustc_hash::FxBuildHasher;
use std::collections::VecDeque;
use std::hash::BuildHasher;

/// Keys that are remembered: more than can wait for their check. Only a key that stands twice in the data may be found
/// out later than that.
const KEYS_MAX: usize = 1 << 20;

/// The latest keys of one COPY.
pub(crate) struct KeyLines {
    table: String,
    /// The line of the row at hand.
    pub(crate) line: u64,
    /// The hash of each key, and its line.
    keys: VecDeque<(u64, u64)>,
}

impl KeyLines {
    pub(crate) fn new(table: &str) -> KeyLines {
        KeyLines { table: table.to_owned(), line: 0, keys: VecDeque::new() }
    }

    /// `COPY t, line 7`, if the error is about one of the keys.
    pub(crate) fn context(&self, error: &KvError) -> Option<String> {
        let KvError::KeyExists { key } = error else { return None };
        let wanted = hash(key);

        // Of two rows with one key the second is refused.
        let (_, line) = self.keys.iter().filter(|(hash, _)| *hash == wanted).take(2).last()?;
        Some(place(&self.table, *line))
    }
}

impl InsertObserver for KeyLines {
    fn note(&mut self, key: &Key) {
        if self.keys.len() == KEYS_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back((hash(key), self.line));
    }
}

fn hash(key: &Key) -> u64 {
    FxBuildHasher.hash_one(&key[..])
}

/// `COPY t, line 7`: how the context of an error begins.
pub(crate) fn place(table: &str, line: u64) -> String {
    format!("COPY {table}, line {line}")
}
