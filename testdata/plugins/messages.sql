\i setup.sql
CREATE TABLE t (a int PRIMARY KEY);
CREATE PUBLICATION p FOR TABLE t;
SELECT slot_name FROM pg_create_logical_replication_slot('s', 'test_decoding');
SELECT slot_name FROM pg_create_logical_replication_slot('json', 'wal2json');
SELECT slot_name FROM pg_create_logical_replication_slot('binary', 'pgoutput');

-- A transactional message keeps its place among the rows. Any other comes at once, and stays after a rollback.
\c - - - :second
BEGIN;
INSERT INTO t VALUES (1);
SELECT pg_logical_emit_message(true, 'in', 'é "between"') AS inside \gset
SELECT pg_logical_emit_message(false, 'out', 'ahead') AS outside \gset
SAVEPOINT undone;
SELECT pg_logical_emit_message(true, 'in', 'lost') IS NULL, pg_logical_emit_message(false, 'out', 'kept'::bytea) IS NULL;
ROLLBACK TO undone;
INSERT INTO t VALUES (2);
COMMIT;
BEGIN READ ONLY;
SELECT count(pg_logical_emit_message(true, 'alone', n::text)) FROM generate_series(1, 2) n;
COMMIT;
SELECT pg_logical_emit_message(true, '', '') IS NULL, pg_logical_emit_message(true, NULL, 'never') IS NULL;
SELECT pg_logical_emit_message(true, 'in', 'failed') IS NULL, 1 / (a - 1) FROM t;
DO $$ BEGIN
    BEGIN PERFORM pg_logical_emit_message(true, 'in', 'caught'); RAISE 'no'; EXCEPTION WHEN OTHERS THEN END;
    PERFORM pg_logical_emit_message(true, 'in', 'before'::bytea || '\x00' || 'behind');
END $$;
BEGIN;
DECLARE c CURSOR FOR SELECT pg_logical_emit_message(true, 'cursor', n::text) IS NULL FROM generate_series(1, 1) n;
FETCH c;
PREPARE TRANSACTION 'messages';
SELECT pg_logical_emit_message(false, 'out', 'overtakes') IS NULL;
COMMIT PREPARED 'messages';

-- Other databases keep theirs.
\c postgres
SELECT pg_logical_emit_message(false, 'out', 'elsewhere') IS NULL;
\c :script - - :third
SELECT encode(data, 'escape') FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'include-xids', 'off');
SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'skip-empty-xacts', 'on');
SELECT lsn = :'outside' FROM pg_logical_slot_peek_binary_changes('s', NULL, 1);
SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', :'outside', NULL);

SELECT data FROM pg_logical_slot_peek_changes('json', NULL, NULL);
SELECT data FROM pg_logical_slot_peek_changes('json', NULL, NULL, 'format-version', '2', 'filter-msg-prefixes', 'out, alone');
SELECT data FROM pg_logical_slot_peek_changes('json', NULL, 3, 'pretty-print', 'on', 'actions', '');
SELECT data FROM pg_logical_slot_peek_changes('json', NULL, NULL, 'write-in-chunks', 'on', 'add-msg-prefixes', 'alone');
SELECT replace(data, lsn::text, '<own lsn>') FROM pg_logical_slot_peek_changes('json', NULL, 1, 'format-version', '2',
    'include-xids', 'on', 'include-timestamp', 'on', 'include-origin', 'on', 'include-lsn', 'on');

-- A message of pgoutput has a flag, the position that its writer was told, its prefix and its content.
SELECT chr(get_byte(data, 0)), get_byte(data, 1), position = :'inside', position = :'outside', encode(substr(data, 11), 'escape')
FROM pg_logical_slot_peek_binary_changes('binary', NULL, NULL, 'proto_version', '1', 'publication_names', 'p', 'messages', 'on'),
    LATERAL (SELECT (encode(substr(data, 3, 4), 'hex') || '/' || encode(substr(data, 7, 4), 'hex'))::pg_lsn) told (position)
WHERE get_byte(data, 0) = ascii('M');
SELECT string_agg(chr(get_byte(data, 0)), '')
FROM pg_logical_slot_peek_binary_changes('binary', NULL, NULL, 'proto_version', '1', 'publication_names', 'p', 'messages', 'on');
SELECT string_agg(chr(get_byte(data, 0)), '')
FROM pg_logical_slot_peek_binary_changes('binary', NULL, NULL, 'proto_version', '1', 'publication_names', 'p');
SELECT count(*) FROM pg_logical_slot_peek_changes('binary', NULL, NULL, 'proto_version', '1', 'publication_names', 'p');

-- A message outside of a transaction is consumed alone, and one may be larger than a chunk of the log.
SELECT data FROM pg_logical_slot_get_changes('s', NULL, 1);
SELECT data FROM pg_logical_slot_get_changes('s', NULL, 1);
SELECT count(*) FROM pg_logical_slot_get_binary_changes('s', NULL, NULL);
SELECT pg_logical_emit_message(true, 'large', repeat('ab', 300000)) IS NULL;
SELECT length(data), md5(data) FROM pg_logical_slot_get_changes('s', NULL, NULL, 'include-xids', 'off');
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
