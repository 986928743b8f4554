//! A node's latest DDL statements. As events of meta they would slow a migration down, and push out those of an outage.

use bincode::{Decode, Encode};
use catalog::Oid;
use parking_lot::Mutex;
use std::collections::VecDeque;

const ENTRIES_MAX: usize = 200;

/// A statement that has ended.
#[derive(Clone, Debug, Encode, Decode)]
pub struct DdlEntry {
    /// Milliseconds since 1970.
    pub time: u64,
    pub role: Oid,
    pub database: Oid,
    /// Without constants.
    pub text: String,
    pub millis: f64,
    /// Its SQLSTATE.
    pub failure: Option<String>,
    /// Its transaction went on, and may have been rolled back.
    pub is_in_transaction: bool,
}

#[derive(Default)]
pub(crate) struct DdlLog(Mutex<VecDeque<DdlEntry>>);

impl DdlLog {
    pub(crate) fn push(&self, entry: DdlEntry) {
        let mut entries = self.0.lock();
        entries.truncate(ENTRIES_MAX - 1);
        entries.push_front(entry);
    }

    /// The newest first.
    pub(super) fn entries(&self) -> Vec<DdlEntry> {
        self.0.lock().iter().cloned().collect()
    }
}
