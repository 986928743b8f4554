DROP VIEW pg_stat_statements;
DROP FUNCTION pg_stat_statements_reset(oid, oid, bigint);

CREATE VIEW pg_stat_statements AS SELECT
  role_id AS userid, database_id AS dbid, true AS toplevel, query_id AS queryid, query, 0::int8 AS plans,
  0::float8 AS total_plan_time, 0::float8 AS min_plan_time, 0::float8 AS max_plan_time, 0::float8 AS mean_plan_time, 0::float8 AS stddev_plan_time,
  calls, total_ms AS total_exec_time, min_ms AS min_exec_time, max_ms AS max_exec_time, mean_ms AS mean_exec_time,
  stddev_ms AS stddev_exec_time, rows,
  NULL::int8 AS shared_blks_hit, NULL::int8 AS shared_blks_read, NULL::int8 AS shared_blks_dirtied, NULL::int8 AS shared_blks_written,
  NULL::int8 AS local_blks_hit, NULL::int8 AS local_blks_read, NULL::int8 AS local_blks_dirtied, NULL::int8 AS local_blks_written,
  NULL::int8 AS temp_blks_read, NULL::int8 AS temp_blks_written,
  NULL::float8 AS shared_blk_read_time, NULL::float8 AS shared_blk_write_time, NULL::float8 AS local_blk_read_time, NULL::float8 AS local_blk_write_time,
  NULL::float8 AS temp_blk_read_time, NULL::float8 AS temp_blk_write_time,
  NULL::int8 AS wal_records, NULL::int8 AS wal_fpi, NULL::numeric AS wal_bytes, NULL::int8 AS wal_buffers_full,
  0::int8 AS jit_functions, 0::float8 AS jit_generation_time, 0::int8 AS jit_inlining_count, 0::float8 AS jit_inlining_time,
  0::int8 AS jit_optimization_count, 0::float8 AS jit_optimization_time, 0::int8 AS jit_emission_count, 0::float8 AS jit_emission_time,
  0::int8 AS jit_deform_count, 0::float8 AS jit_deform_time, NULL::int8 AS parallel_workers_to_launch, NULL::int8 AS parallel_workers_launched,
  NULL::timestamptz AS stats_since, NULL::timestamptz AS minmax_stats_since
FROM sharddb.statements;
GRANT SELECT ON pg_stat_statements TO PUBLIC;

CREATE FUNCTION pg_stat_statements_reset(userid oid DEFAULT 0, dbid oid DEFAULT 0, queryid bigint DEFAULT 0, minmax_only boolean DEFAULT false)
RETURNS timestamptz STRICT LANGUAGE plpgsql AS $$
BEGIN
  IF minmax_only THEN
    RAISE feature_not_supported USING MESSAGE = 'minmax_only is not supported';
  END IF;
  PERFORM sharddb.reset_statements(userid, dbid, queryid);
  RETURN pg_catalog.clock_timestamp();
END $$;
