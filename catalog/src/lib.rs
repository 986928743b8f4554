//! The catalog: databases, schemas, tables, indexes, sequences, views and roles as versioned
//! descriptors in ordinary MVCC rows, so that DDL is transactional like any other write.
//!
//! ```text
//!  table 1  descriptors  oid -> Descriptor
//!  table 2  names        (kind, parent, name) -> oid     unique through Txn::insert
//!  table 3  state        one row: the catalog is set up
//!  table 4  counters of sequences        table 5  counters of hidden row ids
//!  table 6  fences                       table 7  keys to be deleted
//!  table 8  counters of index numbers    table 9  changes: which objects a transaction has changed
//!  table 10 statistics of tables         table 11 advisory locks
//!  table 12 notifications                table 13 large objects
//!  table 14 jobs                         table 15 replication slots
//! ```
//!
//! A process keeps the newest committed catalog in memory ([`CatalogSnapshot`]); a transaction that
//! runs DDL keeps its changes beside it ([`CatalogChanges`]) and sees both.
//!
//! Descriptors and the snapshot are types of the crate `schema`, which is re-exported here.
//!
//! **No statement reads a descriptor from the key space**: they all see the snapshot.

pub mod advisory;
mod bootstrap;
mod catalog;
pub mod change_counts;
pub mod changes;
mod comment_notes;
mod counters;
mod error;
mod fair_mutex;
pub mod fence;
pub mod garbage;
pub mod large_objects;
pub mod notifications;
mod ordered_sequences;
mod pending;
pub mod standby;
pub mod statistics;
pub mod store;
mod sweeper;
mod templates;
mod wait_queue;

pub use bootstrap::public_schema;
pub use catalog::{
    Catalog, CatalogBroadcast, Claim, DRAIN_TIMEOUT, Drain, Excerpt, FenceRequest, Pin,
    UnloggedFence, has_history, with_present_privileges,
};
pub use counters::{BULK_VALUES, Counters, next_index_number};
pub use error::CatalogError;
pub use garbage::Garbage;
pub use ordered_sequences::{OrderedSequences, SequenceValues, ValueDemand};
pub use pending::{CatalogChanges, PendingStatistics};
pub use schema::*;
pub use sweeper::Sweeper;
pub use templates::{is_builtin_public, is_builtin_template};
pub use wait_queue::{Poller, Pollers, Wakeup};

/// How many OIDs a node fetches at once.
pub const OID_BLOCK: u64 = 64;
