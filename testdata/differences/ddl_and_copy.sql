-- | ALTER COLUMN … TYPE between `integer` and `oid` | changes only the catalog | writes the rows anew: a stored value carries its kind and width, by which shards read it without the catalog. Wider limits, wider integers outside the primary key, `varchar` to `text`, `timestamp` to `timestamptz` in UTC, and domains without constraints change only the catalog |
-- Class: internal
CREATE TABLE t (a int); INSERT INTO t VALUES (1);
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t ALTER a TYPE oid;
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | ADD PRIMARY KEY USING INDEX | changes only the catalog | the same, so rows stay stored and split by their hidden row id, and a lookup by the key reads the index first. ADD PRIMARY KEY with columns stores them by the key; so does USING INDEX in a transaction that has made or rewritten the table |
-- Class: internal
CREATE TABLE t (id int NOT NULL); INSERT INTO t VALUES (2), (1);
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t ADD PRIMARY KEY (id);
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | dropping a primary key by which rows are stored | changes only the catalog | [the same](design/catalog.md#dropped-primary-keys), unless it has hash buckets, `citext` or a composite value. Until the table is next rewritten, an UPDATE of its columns still locks like one of a key, and dropping one of an enum's, an extension's or another user-defined type rewrites the table |
-- Class: internal
CREATE EXTENSION citext; CREATE TABLE t (id citext PRIMARY KEY); INSERT INTO t VALUES ('a');
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t DROP CONSTRAINT t_pkey;
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | ADD CONSTRAINT … USING INDEX … DEFERRABLE | changes only the catalog | builds the index anew, since the entries of a unique index have no room for duplicates; is refused (0A000) if a foreign key refers to these columns |
-- Class: stricter
CREATE TABLE parent (id int); CREATE UNIQUE INDEX i ON parent (id); CREATE TABLE child (id int REFERENCES parent (id));
ALTER TABLE parent ADD UNIQUE USING INDEX i DEFERRABLE;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | CREATE OR REPLACE FUNCTION with VARIADIC added or removed, under an operator, cast or aggregate; that or another name for the only result column, under a definition from before cluster version 8 | is done | is refused (0A000). A query with a column alias, as in `f() AS f(id)`, does not rely on the name |
-- Class: stricter
CREATE FUNCTION f(a int[]) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE OPERATOR ### (RIGHTARG = int[], FUNCTION = f);
CREATE OR REPLACE FUNCTION f(VARIADIC a int[]) RETURNS int LANGUAGE sql AS 'SELECT 1';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a rename while checks are pending, of a table with children, a partition, or a table with a deferrable key or trigger or a temporal key | is done | is refused (55006) |
-- Class: stricter
CREATE TABLE t (a int UNIQUE DEFERRABLE INITIALLY DEFERRED);
BEGIN; INSERT INTO t VALUES (1), (1);
ALTER TABLE t RENAME a TO b;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  55006
ROLLBACK;

-- | ALTER TABLE, TRUNCATE or DROP in a function or loop, while the calling query only reads the table | is refused (55006) | is done; the query goes on with the old rows |
-- Class: lenient
CREATE TABLE t AS SELECT 1 AS a;
DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM t LOOP TRUNCATE t; END LOOP; END $$;
--   PostgreSQL: ERROR:  55006
--   ShardDB:    (no output)

-- | a write to a table by a function that its rewrite calls | is lost | is refused (55006) |
-- Class: stricter
CREATE TABLE t AS SELECT 1 AS a;
CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (2, 2); RETURN 1; END';
ALTER TABLE t ADD b int DEFAULT f();
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  55006

-- | a COMMUTATOR or NEGATOR that does not exist yet | becomes a shell | is linked only if it names this operator in turn |
-- Class: internal
CREATE OPERATOR <<< (function = int4lt, leftarg = int, rightarg = int, commutator = >>>);
SELECT count(*) FROM pg_operator WHERE oprname = '>>>';
--   PostgreSQL: 1
--   ShardDB:    0

-- | an unlogged sequence | is not written to the WAL, so a crash resets it | is replicated like any other, and is shown as unlogged only if its table is |
-- Class: internal
CREATE UNLOGGED SEQUENCE s;
SELECT relpersistence FROM pg_class WHERE relname = 's';
--   PostgreSQL: u
--   ShardDB:    p

-- | CREATE OR REPLACE VIEW with a query that reads the view itself | is done; the view fails when it is read | is refused (42P17) |
-- Class: stricter
CREATE VIEW v AS SELECT 1 AS a;
CREATE OR REPLACE VIEW v AS SELECT a FROM v;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42P17

-- | CREATE CONVERSION; CREATE OPERATOR FAMILY; ALTER OPERATOR CLASS and FAMILY … SET SCHEMA | work | are refused (0A000) |
-- Class: stricter
CREATE CONVERSION own FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
CREATE OPERATOR FAMILY own USING btree;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | GRANT and REVOKE ON ALL FUNCTIONS IN SCHEMA pg_catalog | include built-in functions | are refused (0A000); name each function |
-- Class: stricter
BEGIN;
REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA pg_catalog FROM PUBLIC;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
ROLLBACK;

-- | DROP NOT NULL and DROP CONSTRAINT with ONLY, on a table with partitions; DROP EXPRESSION on a table with grandchildren | are refused in 15 | are done |
-- Class: lenient
CREATE TABLE t (a int NOT NULL) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT;
ALTER TABLE ONLY t ALTER a DROP NOT NULL;
--   PostgreSQL: ERROR:  42P16
--   ShardDB:    (no output)

-- | an identity column of a partitioned table, in an INSERT into a partition | in 15, has no default there, so the row is refused (23502) | draws from the table's sequence, as in 17 |
-- Class: lenient
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, k int) PARTITION BY LIST (k); CREATE TABLE part PARTITION OF t DEFAULT;
INSERT INTO part (k) VALUES (1) RETURNING id;
--   PostgreSQL: ERROR:  23502
--   ShardDB:    1

-- | ALTER COLUMN … TYPE, and the indexes of partitions on that column | makes them anew, with chosen names and the parent's comment | keeps their names and comments |
-- Class: unspecified
CREATE TABLE t (k int, a int) PARTITION BY LIST (k); CREATE TABLE part PARTITION OF t DEFAULT; CREATE INDEX own_name ON part (a); CREATE INDEX ON t (a);
ALTER TABLE t ALTER a TYPE bigint;
SELECT indexname FROM pg_indexes WHERE tablename = 'part';
--   PostgreSQL: part_a_idx
--   ShardDB:    own_name

-- | ALTER COLUMN … TYPE to `citext` under a GiST exclusion constraint | is refused (42809) | is done |
-- Class: lenient
CREATE EXTENSION citext; CREATE EXTENSION btree_gist; CREATE TABLE t (a text, EXCLUDE USING gist (a WITH =));
ALTER TABLE t ALTER a TYPE citext;
--   PostgreSQL: ERROR:  42809
--   ShardDB:    (no output)

-- | ALTER COLUMN … TYPE to a `vector` without dimensions under an index | keeps the index | is refused (22023) |
-- Class: stricter
-- Not shown: it needs pgvector.

-- | a partition key over the whole row of its table | works | is refused |
-- Class: stricter
CREATE TABLE t (a int) PARTITION BY LIST ((t));
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42703

-- | writes to a foreign table, and changes of its columns while another table uses its row type | work | are refused (0A000) |
-- Class: stricter
-- Not shown: it needs another server.

-- | SET COMPRESSION, CLUSTER ON, `n_distinct` of a column | say how rows are kept or what ANALYZE finds | are shown and dumped, and change nothing |
-- Class: internal
CREATE TABLE t (a int); INSERT INTO t VALUES (1), (1), (1); ALTER TABLE t ALTER a SET (n_distinct = 77); ANALYZE t;
SELECT n_distinct = 77 FROM pg_stats WHERE tablename = 't';
--   PostgreSQL: t
--   ShardDB:    f

-- | COPY FROM with several duplicate keys | names the first one in the data, and its line | names one of them, and its line; no line if both rows with the key are more than a million keys before the end |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);
\set VERBOSITY default
\copy t FROM PROGRAM 'seq 2 -1 1'
--   PostgreSQL: ERROR:  duplicate key value violates unique constraint "t_pkey"
--   PostgreSQL: DETAIL:  Key (id)=(2) already exists.
--   PostgreSQL: CONTEXT:  COPY t, line 1
--   ShardDB:    ERROR:  duplicate key value violates unique constraint "t_pkey"
--   ShardDB:    DETAIL:  Key (id)=(1) already exists.
--   ShardDB:    CONTEXT:  COPY t, line 2

-- | several actions in one ALTER INDEX | work | are refused (42601); ALTER TABLE takes lists |
-- Class: stricter
CREATE TABLE t (a int); CREATE INDEX i ON t (a);
ALTER INDEX i SET (fillfactor = 50), RESET (deduplicate_items);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42601

-- | CREATE DATABASE from an empty `template1` | needs the same locale, and no other session in the template | takes any locale, and does not wait |
-- Class: lenient
CREATE DATABASE german LOCALE_PROVIDER icu ICU_LOCALE 'de';
--   PostgreSQL: ERROR:  22023
--   ShardDB:    (no output)

-- | COPY FROM into a view with an INSTEAD OF trigger | works | is refused (42809) |
-- Class: stricter
CREATE VIEW v AS SELECT 1 AS a; CREATE FUNCTION take() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;
CREATE TRIGGER take INSTEAD OF INSERT ON v FOR EACH ROW EXECUTE FUNCTION take();
\copy v FROM '/dev/null'
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42809

-- | a row that breaks both a unique constraint and a check option | 23505 | may be 44000 |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1); CREATE VIEW v AS SELECT * FROM t WHERE n IN (SELECT 1) WITH CHECK OPTION;
INSERT INTO v VALUES (1, 2);
--   PostgreSQL: ERROR:  23505
--   ShardDB:    ERROR:  44000

-- | COPY … FREEZE | takes a table that the transaction has made or emptied | is COPY |
-- Class: lenient
CREATE TABLE t (a int);
\copy t FROM '/dev/null' (FREEZE)
--   PostgreSQL: ERROR:  55000
--   ShardDB:    (no output)

-- | a row that MERGE moves to another partition | is in the transition tables of DELETE and INSERT, or in none | is in those of UPDATE, as after an UPDATE |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | EXPLAIN ANALYZE of CREATE TABLE AS | makes the table | is refused (0A000) |
-- Class: stricter
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) CREATE TABLE t AS SELECT 1;
--   PostgreSQL: Result (actual rows=1 loops=1)
--   ShardDB:    ERROR:  0A000

-- | a child's generated column after the parent's has gone with a column that the child keeps; after `ALTER TABLE ONLY parent DROP` also a check | still counts as inherited | is the child's own |
-- Class: unspecified
CREATE TABLE t (a int, b int GENERATED ALWAYS AS (a) STORED); CREATE TABLE child () INHERITS (t); SET client_min_messages = warning; ALTER TABLE ONLY t DROP a CASCADE;
SELECT attislocal FROM pg_attribute WHERE attrelid = 'child'::regclass AND attname = 'b';
--   PostgreSQL: f
--   ShardDB:    t
