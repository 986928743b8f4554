//! The cluster's own relations.

mod background_loops;
mod bottleneck;
mod cached_tables;
mod colocation;
mod ddl_log;
mod events;
mod jobs;
mod nodes;
mod processes;
mod range_requests;
mod ranges;
mod round_trips;
mod samples;
mod settings;
mod statement_windows;
mod statements;
mod waits;

pub use ranges::describe_key;

use super::source::Source;

/// Their shapes: see [`super::shape`].
pub(super) const SHAPES: &str = "\
sharddb nodes 13101 v 0 0 node_id:20 rpc_address:25 sql_address:25 http_address:25 roles:25 is_live:16 \
replicas:20 leaders:20 bytes:20 leads_meta:16 zone:25 is_draining:16 is_damaged:16 disk_state:25 \
lagging_replicas:20 may_stop:16 region:25
sharddb round_trips 13126 v 0 0 node_id:20 other_node_id:20 ms:701
sharddb ranges 13102 v 0 0 range_id:20 start_key:25 end_key:25 database_name:25 table_name:25 \
index_name:25 leader:20 replicas:1016 learners:1016 epoch:20 bytes:20 non_voters:1016 storage_id:20 \
tablespace_name:25 survives:25 last_storage_id:20
sharddb bottleneck 13125 v 0 0 resource:25 node_id:20 range_id:20 detail:25 hint:25
sharddb settings 13103 v 0 0 name:25 value:25 default_value:25 is_set:16
sharddb events 13104 v 0 0 event_id:20 time:1184 range_id:20 action:25 reason:25 error:25 kind:25
sharddb jobs 13105 v 0 0 job_id:20 kind:25 description:25 state:25 node_id:20 progress:701 bytes_done:20 \
as_of:1184 created:1184 finished:1184 error:25 restorable_from:1184 next_run:1184
sharddb statements 13106 v 0 0 role_id:26 database_id:26 query_id:20 query:25 sample:25 calls:20 rows:20 total_ms:701 \
min_ms:701 max_ms:701 mean_ms:701 stddev_ms:701 evictions:20 mean_round_trips:701 commits:20 distributed_share:701 \
local_reads:20 remote_reads:20 local_read_share:701 local_calls:20
sharddb statement_windows 13115 v 0 0 minutes:20 role_id:26 database_id:26 query_id:20 query:25 sample:25 calls:20 rows:20 \
total_ms:701 median_ms:701 p95_ms:701 p99_ms:701 max_ms:701 retries:20 failures:20 sqlstates:1009 sqlstate_counts:1016 \
local_reads:20 remote_reads:20 local_read_share:701 local_calls:20
sharddb processes 13116 v 0 0 node_id:20 version:25 started:1184 free_bytes:20
sharddb ddl_log 13117 v 0 0 node_id:20 time:1184 role_id:26 database_id:26 query:25 duration_ms:701 sqlstate:25 in_transaction:16
sharddb samples 13107 v 0 0 node_id:20 time:1184 seconds:701 statements:20 errors:20 median_ms:701 p99_ms:701 \
processor_seconds:701 connections:20 memory_bytes:20 disk_bytes:20 free_bytes:20 \
local_reads:20 remote_reads:20 local_read_share:701
sharddb range_requests 13108 v 0 0 range_id:20 node_id:20 reads:20 writes:20
sharddb waits 13109 v 0 0 pid:23 node_id:20 blocked_by:1007
sharddb cached_tables 13114 v 0 0 node_id:20 database_name:25 schema_name:25 table_name:25 since:1184 bytes:20 hits:20
sharddb colocation 13112 v 0 0 schema_name:25 table_name:25 index_name:25 group_name:25 key:25 reason:25 affinity_set:25
sharddb background_loops 13110 v 0 0 node_id:20 name:25 last_success:1184 last_error_time:1184 last_error:25 panics:20";

/// The relations that have rows.
pub(super) const SOURCES: &[&dyn Source] = &[
    &background_loops::SOURCE,
    &bottleneck::SOURCE,
    &cached_tables::SOURCE,
    &colocation::SOURCE,
    &ddl_log::SOURCE,
    &events::SOURCE,
    &jobs::SOURCE,
    &nodes::SOURCE,
    &processes::SOURCE,
    &ranges::SOURCE,
    &round_trips::SOURCE,
    &settings::SOURCE,
    &statements::SOURCE,
    &statement_windows::SOURCE,
    &samples::SOURCE,
    &range_requests::SOURCE,
    &waits::SOURCE,
];
