//! Tests with real processes: a cluster of `sharddb start` children on loopback.

#![expect(clippy::disallowed_methods, reason = "real processes run in real time")]

mod access_paths;
mod advisory_locks;
mod atomic_commit;
mod bad_start;
mod bench;
mod commands;
mod common;
mod compare;
mod compute;
mod concurrent_index;
mod damage;
mod ddl;
mod disk_full;
mod follower_reads;
mod foreign_keys;
mod gc;
mod gin;
mod http;
mod interleaved;
mod kept_directory;
mod ledger;
mod life;
mod lock_waits;
mod memory;
mod notifications;
mod outage;
mod passwords;
mod pauses;
mod pgbench;
mod portals;
mod postgres;
mod process;
mod protocol;
mod psql;
mod rows_read;
mod sequences;
mod sessions;
mod shutdown;
mod signatures;
mod slt;
mod split_move;
mod start;
