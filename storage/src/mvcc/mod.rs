//! Versions, intents and transaction records: what the bytes in [`crate::Keyspace::Data`]
//! and [`crate::Keyspace::Locks`] mean.
//!
//! ```text
//! Data    key ++ !ts (u64 BE)                 version byte, flags, [requested ts], value
//! Locks   01 ++ key                           Intent
//!         02 ++ anchor key ++ txn (u128 BE)   TxnRecord
//!         03 ++ key ++ txn (u128 BE)          Intent that only checks the key
//!         04 ++ ticket key                    StoredTicket
//! ```
//!
//! The inverted timestamp puts the newest version of a key first, so a read at a snapshot is one
//! seek to `key ++ !snapshot`. Keys are prefix-free (see [`base::Key`]), so appending to a key never
//! moves it past another key, and a key's versions stand together. Everything that belongs to a
//! span lies in the stretches that [`range_parts`] names.
//!
//! All functions read a [`crate::Snapshot`] or add to a [`WriteBatch`]; none decides anything.

mod alike;
mod check_intents;
mod count;
mod cuts;
pub mod gc;
mod history;
mod intent_lock;
mod layout;
mod locks;
mod many;
mod near;
mod plain;
mod point;
mod quantiles;
mod raw_intent;
mod scan;
mod sink;
mod skip;
pub mod tickets;
mod version;
mod visit;

pub use crate::dead_spans::{
    Deletion, commit_deleted, note_deleted, note_pending, without_deleted,
};
pub(crate) use alike::Alike;
pub use alike::IntentRun;
pub use check_intents::{check_intent, check_intents, few_check_intents};
pub use count::count;
pub use cuts::cuts;
pub use history::History;
pub use intent_lock::IntentLock;
pub(crate) use layout::{
    INTENT, INTENT_TAGS, TIMESTAMP_LEN, intent_key, is_tombstone, is_within, split_version_key,
};
pub use layout::{range_parts, row_in, row_of, row_of_intent};
pub use locks::{
    Intent, TxnRecord, bare_intents, count_intents, intent, intents, put_intent, put_record,
    record, records, remove_intent, remove_record,
};
pub use many::{KeyUse, intents_of, newest_of, visit_intents_of, visit_versions_of};
pub use near::near;
pub(crate) use plain::Newest;
pub use point::{Reader, any_newer, copy_shared, get, newest, versions};
pub use quantiles::{Quantile, Quantiles, midpoint};
pub use raw_intent::{RawIntent, RawOp};
pub use scan::Scan;
pub use sink::{RowSink, Visitor};
pub(crate) use version::RawVersion;
pub use version::{Entry, Version, put_version, remove_version, version_in};
pub use visit::{IntentSink, ScanMode, feed_intents, visit_intents};

use crate::Keyspace;
use crate::WriteBatch;
use base::Span;

/// Removes the intents of a span. Each such removal costs all readers a little, so it should cover many.
pub fn remove_intents(batch: &mut WriteBatch, span: &Span) {
    let (lower, upper) = layout::lock_bounds(layout::INTENT, span);
    batch.delete_range(Keyspace::Locks, &lower, &upper);
}

/// Removes the intents and records of a span.
pub fn clear_locks(batch: &mut WriteBatch, span: &Span) {
    let parts = range_parts(span).into_iter().filter(|(keyspace, ..)| *keyspace == Keyspace::Locks);
    parts.for_each(|(keyspace, lower, upper)| batch.delete_range(keyspace, &lower, &upper));
}

/// Removes everything of a span: versions, intents, records. For replicas that are destroyed or
/// about to be replaced by a snapshot.
pub fn clear(batch: &mut WriteBatch, span: &Span) {
    for (keyspace, lower, upper) in range_parts(span) {
        batch.delete_range(keyspace, &lower, &upper);
    }
}
