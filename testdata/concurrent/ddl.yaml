# DDL beside readers, writers and other DDL. rows.yaml explains the fields.

# The tables are made anew for each history, so they are not split.
has_ddl: true

# Each schema has `parent` and `child`. `part` is a partition, a child or a stranger, and `spare` could become one.
schemas:
  plain:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int, n int); CREATE TABLE part (LIKE parent);
      CREATE TABLE child (id int PRIMARY KEY, ref int, n int)
    rows: &rows |
      CREATE TABLE spare (id int NOT NULL, code int, n int); CREATE TABLE note (n int); CREATE INDEX by_code ON parent (code);
      CREATE SEQUENCE counter; CREATE TYPE mood AS ENUM ('low', 'high'); CREATE VIEW shown AS SELECT id, code FROM spare;
      CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(n) FROM parent); END';
      CREATE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
      CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO note VALUES (7); RETURN NULL; END';
      CREATE POLICY small ON parent USING (id < 50); GRANT USAGE ON SCHEMA app TO pg_monitor; GRANT SELECT ON parent TO pg_monitor;
      INSERT INTO parent VALUES (1, 1, 10), (2, 2, 20); INSERT INTO child VALUES (1, 1, 0); INSERT INTO spare VALUES (200, 200, 5)
  referenced:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, n int); CREATE TABLE part () INHERITS (parent);
      CREATE TABLE child (id int PRIMARY KEY, ref int CONSTRAINT refers REFERENCES parent ON DELETE CASCADE, n int)
    rows: *rows
  partitioned:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int, n int) PARTITION BY RANGE (id);
      CREATE TABLE part PARTITION OF parent FOR VALUES FROM (0) TO (100);
      CREATE TABLE child (id int PRIMARY KEY, ref int, n int)
    rows: *rows
  referring:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int, n int); CREATE TABLE part (LIKE parent);
      CREATE TABLE child (id int PRIMARY KEY, ref int CONSTRAINT refers REFERENCES parent, n int) PARTITION BY RANGE (id);
      CREATE TABLE early PARTITION OF child FOR VALUES FROM (0) TO (5); CREATE TABLE late PARTITION OF child FOR VALUES FROM (5) TO (100);
      CREATE TABLE rest PARTITION OF child DEFAULT
    rows: *rows

session: SET search_path = app; SET jit = off; SET deadlock_timeout = '20ms'; SET client_min_messages = error
reset: DROP SCHEMA IF EXISTS app, other, moved CASCADE; CREATE SCHEMA app; CREATE SCHEMA other
# An error is a result too. The writes show whether constraints and triggers work.
final_rows: |
  SELECT 'parent', * FROM parent; SELECT 'child', * FROM child; SELECT 'part', * FROM part; SELECT 'spare', * FROM spare;
  SELECT 'archive', * FROM archive; SELECT 'copy', * FROM copy; SELECT 'made', * FROM other.made; SELECT 'shown', * FROM shown;
  SELECT 'summed', * FROM summed; SELECT 'by code', id FROM parent WHERE code = 1;
  SELECT c.relnamespace::regnamespace, c.relname, c.relkind, c.relispartition, c.relrowsecurity, a.attname, a.atttypid::regtype, a.attnotnull
    FROM pg_class c LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND c.relkind NOT IN ('i', 'I', 'S')
    WHERE c.relnamespace IN (SELECT oid FROM pg_namespace WHERE nspname IN ('app', 'other', 'moved'));
  SELECT conrelid::regclass, contype, confrelid::regclass, convalidated FROM pg_constraint
    WHERE connamespace IN (SELECT oid FROM pg_namespace WHERE nspname IN ('app', 'other', 'moved'));
  INSERT INTO child VALUES (98, 2) RETURNING 'refers', id; INSERT INTO child VALUES (99, 200) RETURNING 'refers', id;
  INSERT INTO parent (id) VALUES (99) RETURNING 'default', *; DELETE FROM parent WHERE id IN (2, 200) RETURNING 'deleted', id;
  SELECT 'note', * FROM note; SELECT 'next', nextval('counter')
corruption: SELECT problem FROM sharddb.check()
cluster_setup: SELECT sharddb.set_setting('gc.retention_ms', '10s')
stall_seconds: 30

statements:
  read_rows: SELECT * FROM parent
  read_sum: SELECT sum(n) FROM parent
  read_by_key: SELECT n FROM parent WHERE id = 1
  read_by_index: SELECT id FROM parent WHERE code = 1
  read_part: SELECT * FROM part
  read_join: SELECT p.n, c.id FROM parent p JOIN child c ON c.ref = p.id
  read_view: SELECT * FROM shown
  read_function: SELECT total(), twice(4)
  read_as_guest: SET LOCAL ROLE pg_monitor; SELECT id FROM parent; SET LOCAL ROLE NONE

  write_insert: INSERT INTO parent (id, n) VALUES ($new, -1)
  write_insert_high: INSERT INTO parent (id, n) VALUES (300 + $new, 1)
  write_into_part: INSERT INTO part (id, n) VALUES (50 + $new, -1)
  write_update: UPDATE parent SET n = n + 1, code = 2 * code WHERE id = 1 RETURNING n
  write_delete: DELETE FROM parent WHERE id = 2
  write_lock: SELECT * FROM parent WHERE id = 1 FOR UPDATE
  write_child: INSERT INTO child VALUES ($new, 2, 0)
  write_child_high: INSERT INTO child VALUES (300 + $new, 2, 0)
  write_orphan: INSERT INTO child VALUES ($new, 77, 0)
  write_spare: INSERT INTO spare VALUES ($new, $new, 1)
  write_nextval: SELECT nextval('counter')
  store_sum: INSERT INTO note SELECT sum(n) FROM parent RETURNING n

  ddl_add_column: ALTER TABLE parent ADD extra int DEFAULT 7
  ddl_drop_column: ALTER TABLE parent DROP code
  ddl_rename_column: ALTER TABLE parent RENAME n TO m
  ddl_rewrite: ALTER TABLE parent ALTER n TYPE bigint USING n * 100
  ddl_set_default: ALTER TABLE parent ALTER n SET DEFAULT nextval('counter')
  ddl_set_not_null: ALTER TABLE parent ALTER code SET NOT NULL
  ddl_add_check: ALTER TABLE parent ADD CHECK (n > 0)
  ddl_add_unique: ALTER TABLE parent ADD UNIQUE (code)
  ddl_drop_key: ALTER TABLE parent DROP CONSTRAINT parent_pkey
  ddl_add_reference: ALTER TABLE child ADD FOREIGN KEY (ref) REFERENCES parent
  ddl_drop_reference: ALTER TABLE child DROP CONSTRAINT refers
  ddl_create_referrer: CREATE TABLE copy (ref int REFERENCES parent); INSERT INTO copy VALUES (2)
  ddl_create_index: CREATE INDEX by_n ON parent (n)
  ddl_drop_index: DROP INDEX by_code
  ddl_reindex: REINDEX TABLE child
  ddl_truncate: TRUNCATE parent
  ddl_truncate_cascade: TRUNCATE parent CASCADE
  ddl_truncate_part: TRUNCATE part
  ddl_drop: DROP TABLE parent
  ddl_drop_cascade: DROP TABLE parent CASCADE
  ddl_drop_part: DROP TABLE part
  ddl_drop_spare: DROP TABLE spare CASCADE
  ddl_rename: ALTER TABLE parent RENAME TO archive
  ddl_set_schema: ALTER TABLE parent SET SCHEMA other
  ddl_create_like: CREATE TABLE copy (LIKE parent INCLUDING ALL)
  ddl_create_as: CREATE TABLE other.made AS SELECT * FROM parent
  ddl_drop_schema: DROP SCHEMA other
  ddl_drop_schema_cascade: DROP SCHEMA other CASCADE
  ddl_create_view: CREATE VIEW summed AS SELECT sum(n), max(code) FROM parent
  ddl_materialize: CREATE MATERIALIZED VIEW summed AS SELECT sum(n) FROM parent
  ddl_replace_view: CREATE OR REPLACE VIEW shown AS SELECT id, code FROM parent
  ddl_drop_view: DROP VIEW shown
  ddl_create_trigger: CREATE TRIGGER noting AFTER INSERT OR UPDATE ON parent FOR EACH ROW EXECUTE FUNCTION noted()
  ddl_replace_function: CREATE OR REPLACE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 3 * $1'
  ddl_enable_policies: ALTER TABLE parent ENABLE ROW LEVEL SECURITY
  ddl_alter_policy: ALTER POLICY small ON parent USING (code < 2)
  ddl_revoke: REVOKE SELECT ON parent FROM pg_monitor
  ddl_restart_sequence: ALTER SEQUENCE counter RESTART WITH 100
  ddl_drop_sequence: DROP SEQUENCE counter
  ddl_inherit: ALTER TABLE spare INHERIT parent
  ddl_disinherit: ALTER TABLE part NO INHERIT parent
  ddl_create_partition: CREATE TABLE copy PARTITION OF parent FOR VALUES FROM (300) TO (400)
  ddl_attach: ALTER TABLE parent ATTACH PARTITION spare FOR VALUES FROM (200) TO (300)
  ddl_detach: ALTER TABLE parent DETACH PARTITION part
  ddl_alter_spare: ALTER TABLE spare ADD extra int
  ddl_create_child_partition: CREATE TABLE copy PARTITION OF child FOR VALUES FROM (300) TO (400)
  ddl_detach_child: ALTER TABLE child DETACH PARTITION early
  ddl_drop_child_partition: DROP TABLE early

  # Usual migrations, each one transaction.
  migrate_column: ALTER TABLE parent ADD wide bigint NOT NULL DEFAULT 0; UPDATE parent SET wide = n; ALTER TABLE parent DROP n; ALTER TABLE parent RENAME wide TO n
  migrate_rotate: ALTER TABLE parent RENAME TO archive; CREATE TABLE parent (LIKE archive); INSERT INTO parent VALUES (3, 1, 3)
  migrate_swap: ALTER TABLE parent RENAME TO archive; ALTER TABLE spare RENAME TO parent; ALTER TABLE archive RENAME TO spare
  migrate_reload: TRUNCATE parent CASCADE; INSERT INTO parent VALUES (1, 2, 25), (2, 1, 5)
  migrate_partition: CREATE TABLE copy PARTITION OF parent FOR VALUES FROM (300) TO (400); UPDATE parent SET id = 301 WHERE id = 1
  migrate_policy: ALTER TABLE parent ENABLE ROW LEVEL SECURITY; INSERT INTO parent VALUES (60, 60, 0)
  migrate_view: CREATE OR REPLACE VIEW shown AS SELECT id, n AS code FROM spare; UPDATE spare SET n = code, code = n

  table_lock_share: LOCK parent IN SHARE MODE
  table_lock_exclusive: LOCK parent IN EXCLUSIVE MODE
  table_lock: LOCK parent

# `b*` sends its query again and again, while the other statement of the step runs.
schedules:
  single:
    slots: ['.*']
    levels: [committed]
    steps: [a BEGIN, a $1, a COMMIT]
    sample: 0

  # DDL behind an open transaction, and the other way round.
  behind:
    slots: [&ddl '(ddl|migrate).*', *ddl]
    levels: [committed]
    steps: [a BEGIN, a $1, b $2, a COMMIT]
    limit: 6000
    sample: 30
  used:
    slots: ['(ddl|migrate|table).*', '(read|write).*']
    levels: &all [committed, repeatable, serializable]
    steps: [ab BEGIN, a $1, b $2, a COMMIT, b $2, b COMMIT]
    limit: 3000
    sample: 10
  written:
    slots: [&writing 'write.*', *ddl, *writing]
    levels: [committed]
    steps: [a BEGIN, a $1, b $2, a $3, a COMMIT]
    limit: 3000
    sample: 10
  undone:
    slots: ['(ddl|migrate|table).*', *writing]
    levels: [committed]
    steps: [a BEGIN, a SAVEPOINT s, a $1, a ROLLBACK TO s, b $2, a COMMIT]
    limit: 500
    sample: 3
  aborted:
    slots: [*ddl, '(ddl|migrate|write).*']
    levels: [committed]
    steps: [a BEGIN, a $1, b $2, a ROLLBACK]
    limit: 500
    sample: 3
  between:
    slots: [*writing, *ddl, '(ddl|migrate|read|write).*']
    levels: [committed]
    steps: [a BEGIN, a $1, b $2, c $3, a COMMIT]
    limit: 1500
    sample: 3

  # DDL behind a reader, and beside a snapshot that has not yet met the table.
  reader:
    slots: [&reading 'read.*', *ddl]
    levels: *all
    steps: [a BEGIN, a $1, b $2, a $1, a COMMIT]
    limit: 3000
    sample: 20
  outdated:
    slots: [*reading, *ddl, '(write|store).*']
    levels: *all
    steps: [a BEGIN, a $1, b $2, a $3, a COMMIT]
    limit: 2000
    sample: 5
  unread:
    slots: [*ddl, '(read|write|store).*']
    levels: [repeatable, serializable]
    steps: [a BEGIN; TABLE note, b $1, a $2, a COMMIT]
    limit: 2000
    sample: 5
  cursor:
    slots: ['read_(rows|sum|by_index|join|view|function)', *ddl]
    levels: [committed, repeatable]
    steps: [a BEGIN, a DECLARE c CURSOR FOR $1, b $2, a FETCH ALL c, a COMMIT]
    limit: 500
    sample: 3
  # A STABLE function locks its tables after the snapshot is drawn, so PostgreSQL itself gives it no serial order.
  polled:
    slots: ['migrate.*|ddl_(rewrite|attach|detach|inherit|replace_view|truncate_cascade)', 'read_(rows|sum|by_.*|part|join|view|as_guest)']
    levels: [committed]
    steps: [a BEGIN, a $1, b* $2 & a COMMIT]
    sample: 8

regressions:
  - behind/plain/committed/ddl_create_view/ddl_drop
  - behind/plain/committed/migrate_rotate/ddl_truncate
  - behind/plain/committed/ddl_add_reference/ddl_truncate
  - behind/plain/committed/ddl_add_reference/ddl_drop_key
  - behind/plain/committed/ddl_create_as/ddl_drop_schema
  - behind/plain/committed/ddl_set_schema/ddl_set_schema
  - behind/partitioned/committed/ddl_materialize/ddl_drop_cascade
  - behind/partitioned/committed/ddl_attach/ddl_add_reference
  - behind/partitioned/committed/ddl_add_reference/ddl_drop_part
  - reader/plain/repeatable/read_sum/migrate_column
  - reader/plain/repeatable/read_by_index/ddl_drop_column
  - reader/plain/repeatable/read_view/ddl_drop_spare
  - reader/plain/serializable/read_view/ddl_replace_view
  - used/plain/repeatable/ddl_rename/read_rows
  - used/plain/repeatable/migrate_swap/write_delete
  - used/plain/committed/ddl_restart_sequence/write_nextval
  - outdated/plain/repeatable/read_rows/ddl_rename/store_sum
  - polled/plain/committed/ddl_rewrite/read_join
  - polled/partitioned/committed/migrate_policy/read_as_guest
  - polled/partitioned/committed/migrate_partition/read_rows
  - written/referring/committed/write_child/ddl_detach_child/write_update
  - written/referring/committed/write_child/ddl_create_child_partition/write_child_high
  - undone/plain/committed/ddl_add_column/write_update
  - behind/referenced/committed/ddl_create_referrer/ddl_set_schema
  - behind/referenced/committed/ddl_add_reference/ddl_truncate_part
  - written/referenced/committed/write_into_part/ddl_create_referrer/write_insert
  - written/referenced/committed/write_into_part/ddl_add_unique/write_lock
  - written/referenced/committed/write_into_part/ddl_drop_key/write_insert
  - outdated/plain/repeatable/read_view/migrate_swap/write_update

accepted:
  - manual: a write to a partition by its own name
    findings:
      - 'written/partitioned/\w+/write_into_part/.*: no deadlock -> 40P01'
  - manual: a function that is replaced during a transaction
    findings:
      - '.*/(read_function/ddl_replace_function\b.*|ddl_replace_function/read_function \w+) read_function: rows -> rows, in no serial order'
  - manual: a child that a table gains during a transaction
    findings:
      - '.*/(read_function/ddl_inherit|ddl_inherit/read_function) \w+ read_function: rows -> rows, in no serial order'
      - 'outdated/partitioned/.*/(ddl_create|migrate)_partition/write_insert_high \w+ write_insert_high: 23514 -> rows, in no serial order'
  - manual: INHERIT, or adding a key that will be refused, while another transaction writes to a child table
    findings:
      - '.*/ddl_(inherit|add_unique)\b.* (ddl_inherit: \w+|ddl_add_unique: 0A000) -> waits'
  - manual: GRANT or REVOKE on a table, or NO INHERIT from it, concurrently with other DDL on that table
    findings:
      - '(behind|aborted|between)/.*/ddl_(revoke|disinherit)\b.* (ddl|migrate)_\w+: \w+ -> waits(, then .*)?'
      - '(behind|between)/.*/ddl_revoke\b.* (ddl|migrate)_\w+: XX000 -> \w+'
  - manual: DROP of a function, type or sequence
    findings:
      - '.*/(ddl_drop_sequence/ddl_set_default|ddl_set_default/ddl_drop_sequence) \w+ ddl_\w+: none -> waits'
  - manual: the first use of a table that was rewritten since the snapshot
    findings:
      - '(used|unread|outdated)/\w+/(repeatable|serializable)/(\w+/)?(ddl_rewrite|migrate_column)/\w+ \w+ \w+: \w+ -> 40001'
      - 'cursor/\w+/\w+/read_function/(ddl_rewrite|migrate_column) \w+ FETCH: (rows -> )?40001'
  - manual: a statement at READ COMMITTED whose STABLE function reads a table that was rewritten since the statement began
    findings:
      - '(used|between)/\w+/committed/(\w+/)?(ddl_rewrite|migrate_column)/read_function \w+ read_function: rows -> rows'
  - manual: 40001 for the same histories or more
    findings:
      - '(unread|outdated)/\w+/serializable/(\w+/)?(migrate_(rotate|reload)|ddl_inherit)/store_sum \w+ COMMIT: none -> 40001, in no serial order'
  - manual: a DROP that must fail because of a dependent object, while other DDL runs on that object
    findings:
      - 'behind/.*/ddl_drop\w* \w+ ddl_drop\w*: 2BP01 -> waits'
  - manual: DDL that must fail in any case, while other DDL holds its lock
    findings:
      - '(behind|aborted|between)/.* (ddl|migrate)_\w+: waits -> (0A|2B|3F|42)\w{3}(, then (ddl|migrate)_\w+: \d\w{4} -> \d\w{4})?'
