\i setup.sql
\i tables.sql
SELECT slot_name FROM pg_create_logical_replication_slot('s', 'test_decoding');
SELECT plugin, slot_type, database FROM pg_replication_slots;
\c - - - :second
\i changes.sql
\c - - - :third
SELECT peek();
CALL consume();

-- Each change has the definitions of its moment.
BEGIN;
CREATE TABLE late AS SELECT 1 a;
SAVEPOINT undone;
INSERT INTO late VALUES (-1);
ROLLBACK TO undone;
ALTER TABLE late ADD b mood DEFAULT 'sad';
UPDATE late SET a = 2;
ALTER TABLE late ALTER a TYPE text;
ALTER TABLE late RENAME TO later;
COPY later (a) FROM STDIN;
3
\.
COMMIT;
DROP TABLE later;
BEGIN;
INSERT INTO whole VALUES (1);
ROLLBACK;
SELECT peek('include-xids', 'off', 'skip-empty-xacts', 'on');
SELECT peek('include-timestamp', 'on', 'only-local', 'on', 'stream-changes', 'on', 'include-rewrites', 'off') OFFSET 4;
CALL consume();

-- The stream has the id that the transaction was told, and whole transactions are read.
BEGIN;
SELECT pg_current_xact_id()::xid AS told \gset
INSERT INTO whole VALUES (1);
COMMIT;
INSERT INTO whole VALUES (2), (3);
INSERT INTO whole VALUES (4);
SELECT count(DISTINCT xid::text) FROM pg_logical_slot_peek_changes('s', NULL, NULL);
SELECT xid = :'told' FROM pg_logical_slot_get_changes('s', NULL, 1);
SELECT convert_from(data, 'UTF8') FROM pg_logical_slot_get_binary_changes('s', NULL, 2, 'include-xids', '0', 'force-binary', '1');
SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL, 'include-xids', '0');

-- The reader's settings shape names and values.
INSERT INTO kinds (h, r, v) VALUES ('a', '2020-01-02 03:04:05+00', 'sad');
SET search_path = '';
SET datestyle = 'German';
SET bytea_output = 'escape';
SELECT public.peek('include-timestamp', 'on');
RESET ALL;

\set VERBOSITY sqlstate
SELECT peek('include-xids', 'perhaps');
SELECT peek('force-binary', 'on');
SELECT pg_create_logical_replication_slot('t', 'none');
\set VERBOSITY default
SELECT peek('include-xids', 'perhaps');
SELECT peek('frobnicate', 'on');
SELECT peek('force-binary', 'on');
SELECT pg_drop_replication_slot('s');
