//! Storage on disk: one store per process, with four keyspaces and one log.
//!
//! ```text
//!   mvcc   raft_log   chunks   identity        give the bytes a meaning
//!      └──────┴─────────┴─────────┘
//!   Engine · Snapshot · Iter · WriteBatch       read and write bytes, through `cache` and `intent_buffer`
//!      ┌──────────────┴──────────────┐
//!   RocksDB                       memory        two engines, one contract
//! ```
//!
//! RocksDB needs the feature `rocksdb`, which `server` turns on. Without it [`Engine::open`] fails.
//!
//! * **A batch is atomic over all keyspaces.** Batches become durable in the order in which they
//!   were written: a crash may lose the last ones, but never one from the middle.
//! * **An error of an iterator is never taken for the end of the data**: every step returns a
//!   `Result`.
//! * **A damaged file fails the reads that need it, and nothing else.** [`Engine::damage`] tells
//!   of it, and a [`Patch`] repairs it. A store whose log or manifest lacks a synced change does not open.
//! * **Storage knows neither Raft nor transactions nor a clock.** It stores logs, versions, intents
//!   and records for the crates that do.
//! * After [`StorageError::SyncFailed`] the process must end. It is unknown what the disk holds, and
//!   a second sync could report success although data is lost.

mod batch;
pub mod blocks;
mod cache;
pub mod checksum;
pub mod chunks;
mod counts;
mod cursor;
mod damage;
mod dead_spans;
#[cfg(feature = "rocksdb")]
mod directory;
mod engine;
mod error;
mod holes;
mod identity;
mod intent_buffer;
mod iter;
mod keyspace;
mod memory;
pub mod mvcc;
mod options;
pub mod raft_log;
mod repair;
#[cfg_attr(not(feature = "rocksdb"), path = "no_rocks.rs")]
mod rocks;
mod snapshot;
mod sorted_files;
pub mod spool;

pub use batch::{BatchOp, WriteBatch};
pub use counts::ReadCounts;
pub use damage::{Damage, table_file_in};
#[cfg(feature = "rocksdb")]
pub use directory::{format_of, raise_format};
pub use engine::Engine;
pub use error::{StorageError, StorageResult};
pub use identity::Identity;
pub use iter::Iter;
pub use keyspace::Keyspace;
pub use memory::MemDisk;
pub use options::{DiskUsage, Durability, EngineOptions, Room};
pub use repair::{DamagedFile, Patch};
pub use snapshot::Snapshot;
pub use sorted_files::SortedFiles;

/// A key or bound. Most need no allocation.
type KeyBuf = smallvec::SmallVec<u8, 64>;

/// With fewer free inodes a disk is low, and with half as many full.
pub const SPARE_FILES: u64 = 128;
