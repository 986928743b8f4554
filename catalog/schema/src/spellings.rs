//! The values of the last keys that were written under a nondeterministic collation. Such a key does not tell its
//! texts, and the error about a duplicate, which knows only the key, shows them.

use crate::descriptor::Oid;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use types::Datum;

const KEPT: usize = 1024;
const KEY_BYTES_MAX: usize = 512;

static RECENT: Mutex<VecDeque<(Oid, Vec<u8>, Vec<Datum>)>> = Mutex::new(VecDeque::new());

pub(crate) fn note(table: Oid, key: &[u8], values: Vec<Datum>) {
    // A long text may have a short key: some characters do not count.
    let is_long = |value: &Datum| matches!(value, Datum::Text(text) if text.len() > KEY_BYTES_MAX);
    if key.len() <= KEY_BYTES_MAX && !values.iter().any(is_long) {
        let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
        recent.truncate(KEPT - 1);
        recent.push_front((table, key.to_vec(), values));
    }
}

pub(crate) fn recall(table: Oid, key: &[u8]) -> Option<Vec<Datum>> {
    let recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    recent
        .iter()
        .find(|(own, known, _)| *own == table && known == key)
        .map(|(.., values)| values.clone())
}
