//! The vocabulary that every other crate shares: ids, keys, timestamps, range descriptors, the
//! request API between transaction coordinators and ranges, the traits through which the outside
//! world (clock, network) enters, and the error kinds that cross crate borders.
//!
//! **Nothing in here does IO, reads a clock or draws a random number.**

pub mod api;
pub mod change_log;
pub mod chunks;
mod clock;
pub mod codec;
pub mod colocation;
mod descriptor;
mod error;
mod finger_map;
mod ids;
mod key;
pub mod layout;
pub mod limits;
pub mod meta_api;
pub mod oracle_time;
pub mod peer_api;
pub mod placement;
mod pushdown;
pub mod range_listing;
mod read_counts;
pub mod regions;
mod rows;
pub mod safe_points;
pub mod session_wait;
mod span;
mod span_set;
mod striped;
mod timestamp;
pub mod transaction_id;
mod transport;
pub mod units;
mod version;
pub mod zoo;

pub use clock::{Clock, MonoTime, timeout, yield_if_due};
pub use descriptor::{
    Fingerprint, MergePhase, Merging, NodeDescriptor, RangeDescriptor, RemovedNode,
    ReplicaDescriptor, ReplicaKind,
};
pub use error::{KvError, KvResult};
pub use finger_map::FingerMap;
pub use ids::{ClusterId, NodeId, RangeId, ReplicaId, TxnId};
pub use key::{Key, sort_by_keys};
pub use primitives::{cache, memory, varint};
pub use pushdown::{BlockBuilder, ColumnBlock, FragmentRun, Pushdown, RowFlow};
pub use read_counts::ReadCounts;
pub use rows::{OwnBytes, RowBuffer, RowEntries, StoredRows};
pub use span::Span;
pub use span_set::SpanSet;
pub use striped::{Striped, thread_number};
pub use timestamp::Timestamp;
pub use transport::{BoxFuture, ReadLeases, Transport};
pub use version::{Version, Versions};
