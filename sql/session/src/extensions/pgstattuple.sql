-- Rows lie in no pages, so what describes pages is NULL. The rows are read with the caller's privileges.
CREATE FUNCTION pgstattuple(reloid regclass, OUT table_len bigint, OUT tuple_count bigint, OUT tuple_len bigint, OUT tuple_percent float8,
  OUT dead_tuple_count bigint, OUT dead_tuple_len bigint, OUT dead_tuple_percent float8, OUT free_space bigint, OUT free_percent float8)
STRICT LANGUAGE plpgsql SET row_security = off AS $$
DECLARE
  relation record;
BEGIN
  SELECT relname, relkind INTO relation FROM pg_catalog.pg_class WHERE oid = reloid;
  IF NOT FOUND OR relation.relkind NOT IN ('r', 'm', 'S') THEN
    RAISE feature_not_supported
      USING MESSAGE = pg_catalog.format('cannot get tuple-level statistics for relation "%s"', coalesce(relation.relname::text, reloid::text));
  END IF;

  EXECUTE pg_catalog.format('SELECT pg_catalog.count(*), coalesce(pg_catalog.sum(pg_catalog.pg_column_size(ROW(t.*))), 0) FROM ONLY %s t', reloid)
    INTO tuple_count, tuple_len;
  table_len := pg_catalog.pg_relation_size(reloid);
  tuple_percent := pg_catalog.round(100.0 * tuple_len / greatest(table_len, tuple_len, 1), 2);
END $$;

CREATE FUNCTION pgstattuple(relname text, OUT table_len bigint, OUT tuple_count bigint, OUT tuple_len bigint, OUT tuple_percent float8,
  OUT dead_tuple_count bigint, OUT dead_tuple_len bigint, OUT dead_tuple_percent float8, OUT free_space bigint, OUT free_percent float8)
STRICT BEGIN ATOMIC SELECT * FROM pgstattuple(relname::regclass); END;

CREATE FUNCTION pgstattuple_approx(reloid regclass, OUT table_len bigint, OUT scanned_percent float8, OUT approx_tuple_count bigint,
  OUT approx_tuple_len bigint, OUT approx_tuple_percent float8, OUT dead_tuple_count bigint, OUT dead_tuple_len bigint,
  OUT dead_tuple_percent float8, OUT approx_free_space bigint, OUT approx_free_percent float8)
STRICT BEGIN ATOMIC
  SELECT table_len, 100::float8, tuple_count, tuple_len, tuple_percent, dead_tuple_count, dead_tuple_len, dead_tuple_percent, free_space, free_percent
  FROM pgstattuple(reloid);
END;

CREATE FUNCTION pgstatindex(relname regclass, OUT version integer, OUT tree_level integer, OUT index_size bigint, OUT root_block_no bigint,
  OUT internal_pages bigint, OUT leaf_pages bigint, OUT empty_pages bigint, OUT deleted_pages bigint, OUT avg_leaf_density float8,
  OUT leaf_fragmentation float8)
STRICT LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_am a ON a.oid = relam WHERE c.oid = $1 AND relkind = 'i' AND amname = 'btree') THEN
    RAISE wrong_object_type USING MESSAGE = pg_catalog.format('relation "%s" is not a btree index', $1);
  END IF;
  index_size := pg_catalog.pg_relation_size($1);
END $$;

CREATE FUNCTION pgstatindex(relname text, OUT version integer, OUT tree_level integer, OUT index_size bigint, OUT root_block_no bigint,
  OUT internal_pages bigint, OUT leaf_pages bigint, OUT empty_pages bigint, OUT deleted_pages bigint, OUT avg_leaf_density float8,
  OUT leaf_fragmentation float8)
STRICT BEGIN ATOMIC SELECT * FROM pgstatindex(relname::regclass); END;

-- Entries are written at once, so no list is pending.
CREATE FUNCTION pgstatginindex(relname regclass, OUT version integer, OUT pending_pages integer, OUT pending_tuples bigint)
STRICT LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_am a ON a.oid = relam WHERE c.oid = $1 AND relkind = 'i' AND amname = 'gin') THEN
    RAISE wrong_object_type USING MESSAGE = pg_catalog.format('relation "%s" is not a GIN index', $1);
  END IF;
  pending_pages := 0;
  pending_tuples := 0;
END $$;

CREATE FUNCTION pgstathashindex(relname regclass, OUT version integer, OUT bucket_pages bigint, OUT overflow_pages bigint,
  OUT bitmap_pages bigint, OUT unused_pages bigint, OUT live_items bigint, OUT dead_items bigint, OUT free_percent float8)
STRICT LANGUAGE plpgsql AS $$
BEGIN
  RAISE feature_not_supported USING MESSAGE = 'pgstathashindex is not supported',
    DETAIL = 'Hash indexes have no pages.', HINT = 'Use pg_relation_size.';
END $$;

CREATE FUNCTION pg_relpages(relname regclass) RETURNS bigint STRICT RETURN (pg_catalog.pg_relation_size(relname) + 8191) / 8192;
CREATE FUNCTION pg_relpages(relname text) RETURNS bigint STRICT RETURN pg_relpages(relname::regclass);
