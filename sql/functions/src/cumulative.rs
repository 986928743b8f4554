//! The functions behind PostgreSQL's views of statistics, such as `pg_stat_get_tuples_inserted(oid)`.
//!
//! There the views are made of the functions. Here each function reads a cell of a view, so both always agree.

/// A view whose cells functions return.
pub struct StatisticsView {
    pub name: &'static str,
    /// The column that the argument of a function is looked up in; `None` if the view has one row.
    pub key: Option<&'static str>,
    /// Functions without their [`PREFIX`], and their columns.
    cells: &'static [(&'static str, &'static str)],
}

const PREFIX: &str = "pg_stat_get_";

#[rustfmt::skip]
const VIEWS: &[StatisticsView] = &[
    StatisticsView { name: "pg_stat_all_tables", key: Some("relid"), cells: &[
        ("numscans", "seq_scan"), ("lastscan", "last_seq_scan"), ("tuples_returned", "seq_tup_read"),
        ("tuples_inserted", "n_tup_ins"), ("tuples_updated", "n_tup_upd"), ("tuples_deleted", "n_tup_del"),
        ("tuples_hot_updated", "n_tup_hot_upd"), ("tuples_newpage_updated", "n_tup_newpage_upd"),
        ("live_tuples", "n_live_tup"), ("dead_tuples", "n_dead_tup"),
        ("mod_since_analyze", "n_mod_since_analyze"), ("ins_since_vacuum", "n_ins_since_vacuum"),
        ("last_vacuum_time", "last_vacuum"), ("last_autovacuum_time", "last_autovacuum"),
        ("last_analyze_time", "last_analyze"), ("last_autoanalyze_time", "last_autoanalyze"),
        ("vacuum_count", "vacuum_count"), ("autovacuum_count", "autovacuum_count"),
        ("analyze_count", "analyze_count"), ("autoanalyze_count", "autoanalyze_count"),
        ("total_vacuum_time", "total_vacuum_time"), ("total_autovacuum_time", "total_autovacuum_time"),
        ("total_analyze_time", "total_analyze_time"), ("total_autoanalyze_time", "total_autoanalyze_time"),
    ] },
    StatisticsView { name: "pg_stat_all_indexes", key: Some("indexrelid"), cells: &[
        ("numscans", "idx_scan"), ("lastscan", "last_idx_scan"), ("tuples_returned", "idx_tup_read"),
        ("tuples_fetched", "idx_tup_fetch"),
    ] },
    StatisticsView { name: "pg_statio_all_tables", key: Some("relid"), cells: &[
        ("blocks_fetched", "heap_blks_read"), ("blocks_hit", "heap_blks_hit"),
    ] },
    StatisticsView { name: "pg_stat_user_functions", key: Some("funcid"), cells: &[
        ("function_calls", "calls"), ("function_total_time", "total_time"), ("function_self_time", "self_time"),
    ] },
    StatisticsView { name: "pg_stat_database", key: Some("datid"), cells: &[
        ("db_numbackends", "numbackends"), ("db_xact_commit", "xact_commit"), ("db_xact_rollback", "xact_rollback"),
        ("db_blocks_fetched", "blks_read"), ("db_blocks_hit", "blks_hit"),
        ("db_tuples_returned", "tup_returned"), ("db_tuples_fetched", "tup_fetched"), ("db_tuples_inserted", "tup_inserted"),
        ("db_tuples_updated", "tup_updated"), ("db_tuples_deleted", "tup_deleted"),
        ("db_conflict_all", "conflicts"), ("db_temp_files", "temp_files"), ("db_temp_bytes", "temp_bytes"),
        ("db_deadlocks", "deadlocks"), ("db_checksum_failures", "checksum_failures"),
        ("db_checksum_last_failure", "checksum_last_failure"),
        ("db_blk_read_time", "blk_read_time"), ("db_blk_write_time", "blk_write_time"),
        ("db_session_time", "session_time"), ("db_active_time", "active_time"),
        ("db_idle_in_transaction_time", "idle_in_transaction_time"), ("db_sessions", "sessions"),
        ("db_sessions_abandoned", "sessions_abandoned"), ("db_sessions_fatal", "sessions_fatal"),
        ("db_sessions_killed", "sessions_killed"), ("db_stat_reset_time", "stats_reset"),
        ("db_parallel_workers_to_launch", "parallel_workers_to_launch"),
        ("db_parallel_workers_launched", "parallel_workers_launched"),
    ] },
    StatisticsView { name: "pg_stat_database_conflicts", key: Some("datid"), cells: &[
        ("db_conflict_tablespace", "confl_tablespace"), ("db_conflict_lock", "confl_lock"),
        ("db_conflict_snapshot", "confl_snapshot"), ("db_conflict_bufferpin", "confl_bufferpin"),
        ("db_conflict_startup_deadlock", "confl_deadlock"), ("db_conflict_logicalslot", "confl_active_logicalslot"),
    ] },
    // The number of a backend is its process id.
    StatisticsView { name: "pg_stat_activity", key: Some("pid"), cells: &[
        ("backend_pid", "pid"), ("backend_dbid", "datid"), ("backend_userid", "usesysid"), ("backend_activity", "query"),
        ("backend_wait_event_type", "wait_event_type"), ("backend_wait_event", "wait_event"),
        ("backend_activity_start", "query_start"), ("backend_xact_start", "xact_start"), ("backend_start", "backend_start"),
        ("backend_client_addr", "client_addr"), ("backend_client_port", "client_port"),
    ] },
    StatisticsView { name: "pg_stat_bgwriter", key: None, cells: &[
        ("bgwriter_timed_checkpoints", "checkpoints_timed"), ("bgwriter_requested_checkpoints", "checkpoints_req"),
        ("checkpoint_write_time", "checkpoint_write_time"), ("checkpoint_sync_time", "checkpoint_sync_time"),
        ("bgwriter_buf_written_checkpoints", "buffers_checkpoint"), ("bgwriter_buf_written_clean", "buffers_clean"),
        ("bgwriter_maxwritten_clean", "maxwritten_clean"), ("buf_written_backend", "buffers_backend"),
        ("buf_fsync_backend", "buffers_backend_fsync"), ("buf_alloc", "buffers_alloc"),
        ("bgwriter_stat_reset_time", "stats_reset"),
    ] },
    StatisticsView { name: "pg_stat_checkpointer", key: None, cells: &[
        ("checkpointer_num_timed", "num_timed"), ("checkpointer_num_requested", "num_requested"),
        ("checkpointer_num_performed", "num_done"), ("checkpointer_restartpoints_timed", "restartpoints_timed"),
        ("checkpointer_restartpoints_requested", "restartpoints_req"),
        ("checkpointer_restartpoints_performed", "restartpoints_done"),
        ("checkpointer_write_time", "write_time"), ("checkpointer_sync_time", "sync_time"),
        ("checkpointer_buffers_written", "buffers_written"), ("checkpointer_slru_written", "slru_written"),
        ("checkpointer_stat_reset_time", "stats_reset"),
    ] },
];

/// The views and columns in which a function looks, until it finds a row. None for other functions.
pub fn cells_of(function: &str) -> impl Iterator<Item = (&'static StatisticsView, &'static str)> {
    let name = function.strip_prefix(PREFIX);
    let views = if name.is_some() { VIEWS } else { &[] };
    views.iter().filter_map(move |view| {
        let (_, column) = view.cells.iter().find(|(own, _)| Some(*own) == name)?;
        Some((view, *column))
    })
}
