//! Transaction coordinator and router: what a SQL process uses to reach the ranges.
//!
//! ```text
//!  sql ── Txn ──┬─ write buffer, locks, view               (one transaction)
//!               ├─ Oracle, TxnIds, MetaClient ── meta leader  (one process)
//!               └─ Router, send, scatter ── range leaders     (one process)
//! ```
//!
//! A [`Txn`] reads at snapshots, buffers its writes and sends them all at COMMIT; `base::api` holds
//! the protocol on one page. What this crate adds to it are the retries: a request that certainly
//! did nothing is sent again to the present leader, a request of unknown fate is sent again in a
//! way that cannot apply twice, and only when neither gives an answer within the deadline does the
//! caller see [`base::KvError::Unavailable`] or [`base::KvError::Ambiguous`].
//!
//! **No wait in here is without a deadline, and no correctness rests on a cache**: the RangeMap is
//! a hint, locks are a courtesy, every condition travels with the write it guards.

mod backoff;
mod buffer;
mod cache;
mod change_log;
mod client;
mod commit;
mod config;
mod costs;
mod footprint;
mod foreign_locks;
mod forwarding;
mod free_keys;
mod gateways;
mod grants;
mod ids;
mod keeper;
mod large_values;
mod lease;
mod leased;
mod local;
mod lock;
mod lock_candidate;
mod lock_changed;
mod lock_first;
mod lock_order;
mod lock_parents;
mod lock_point;
mod lock_rows;
mod locks;
mod look_back;
mod merge;
mod meta_client;
mod move_watch;
mod moves;
mod nested;
mod optimistic;
mod oracle;
mod parallel;
mod predicate_locks;
mod private;
mod probe;
mod range_map;
mod read;
mod read_log;
mod read_set;
mod refresh;
mod release;
mod reply;
mod router;
mod row_locks;
mod run_to_end;
mod scan;
mod scan_types;
mod scatter;
mod sender;
mod shadowed;
mod shortcuts;
mod snapshots;
mod span_copy;
mod spawned;
mod steps;
mod stretches;
mod ticket;
mod txn;
mod view;
mod view_scope;
mod watch;

pub use cache::{
    CacheCatalog, CacheCounts, CacheManager, CacheProfile, CachedTable, LeasePeers, LeaseRequest,
};
pub use client::regions::PlacedStorage;
pub use client::row_feed::{ChangedRow, RowFeed};
pub use client::sample::BlockSampler;
pub use client::{Feed, TxnClient, TxnEnv};
pub use commit::{DirectWrites, PreparedTxn, WriteProgress, WriteScan};
pub use config::TxnConfig;
pub use costs::Costs;
pub use footprint::{Access, Footprint};
pub use forwarding::{RowFate, RowMove};
pub use gateways::on_behalf_of;
pub use large_values::PreviousRow;
pub use lock_candidate::LockCandidate;
pub use lock_changed::ChangedRows;
pub use look_back::CursorView;
pub use move_watch::MoveWatch;
pub use moves::MoveError;
pub use parallel::{Division, SharedSnapshot};
pub use predicate_locks::{ForeignPredicate, PredicateRequest, Predicates};
pub use reply::Reply;
pub use router::{Route, Router};
pub use row_locks::{LockAnswers, LockMark, LockMethod, RowLockRequest, SameKeys};
pub use scan_types::{TxnScan, TxnScanPage};
pub use shortcuts::{Shortcut, Shortcuts};
pub use snapshots::PinnedSnapshot;
pub use spawned::Spawned;
pub use txn::{Isolation, SavepointId, TouchLog, Txn, TxnLocked, TxnMemory, WriteGuard};
pub use view_scope::ViewScope;
pub use watch::TxnWatch;
