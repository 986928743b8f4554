-- | ALTER COLUMN … TYPE between `integer` and `oid` | changes only the catalog | rewrites the table, because each stored value records its kind and width. These changes rewrite nothing: a higher limit of length or precision, a wider integer type outside the primary key, `varchar` to `text`, `timestamp` to `timestamptz` in UTC, and a domain without constraints |
-- Class: internal
CREATE TABLE t (a int); INSERT INTO t VALUES (1);
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t ALTER a TYPE oid;
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | adding a primary key | never rewrites the table | ADD PRIMARY KEY with a list of columns rewrites the table, to store its rows by the key. ADD PRIMARY KEY USING INDEX changes only the catalog, unless the transaction has created or rewritten the table. The rows then stay stored and split by their hidden row id, and a lookup by the key reads the index first |
-- Class: internal
CREATE TABLE t (id int NOT NULL); INSERT INTO t VALUES (2), (1);
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t ADD PRIMARY KEY (id);
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | dropping a primary key by which rows are stored | changes only the catalog | [changes only the catalog too](design/catalog.md#dropped-primary-keys), unless the key has hash buckets, a `citext` column or a composite column. Until the table is next rewritten, an UPDATE of the former key's columns still locks like an update of a key. Dropping such a column rewrites the table if it has an enum, an extension's type or another user-defined type |
-- Class: internal
CREATE EXTENSION citext; CREATE TABLE t (id citext PRIMARY KEY); INSERT INTO t VALUES ('a');
SELECT pg_relation_filenode('t') AS before \gset
ALTER TABLE t DROP CONSTRAINT t_pkey;
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | ADD CONSTRAINT … USING INDEX … DEFERRABLE | changes only the catalog | rebuilds the index, because a unique index cannot hold duplicates even for a moment. The statement is refused (0A000) if a foreign key refers to these columns |
-- Class: stricter
CREATE TABLE parent (id int); CREATE UNIQUE INDEX i ON parent (id); CREATE TABLE child (id int REFERENCES parent (id));
ALTER TABLE parent ADD UNIQUE USING INDEX i DEFERRABLE;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | CREATE OR REPLACE FUNCTION that adds or removes VARIADIC, or renames the only result column | succeeds | a change of VARIADIC is refused (0A000) if an operator, cast or aggregate uses the function. Both changes are refused if a definition from before cluster version 8 relies on the old form. A query with a column alias, as in `f() AS f(id)`, does not rely on the column's name |
-- Class: stricter
CREATE FUNCTION f(a int[]) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE OPERATOR ### (RIGHTARG = int[], FUNCTION = f);
CREATE OR REPLACE FUNCTION f(VARIADIC a int[]) RETURNS int LANGUAGE sql AS 'SELECT 1';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a rename while checks are pending, on a table that has children, is a partition, or has a deferrable key, a deferrable trigger or a temporal key | succeeds | is refused (55006) |
-- Class: stricter
CREATE TABLE t (a int UNIQUE DEFERRABLE INITIALLY DEFERRED);
BEGIN; INSERT INTO t VALUES (1), (1);
ALTER TABLE t RENAME a TO b;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  55006
ROLLBACK;

-- | ALTER TABLE, TRUNCATE or DROP in a function or loop, while the calling query only reads the table | is refused (55006) | succeeds, and the calling query continues with the old rows |
-- Class: lenient
CREATE TABLE t AS SELECT 1 AS a;
DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM t LOOP TRUNCATE t; END LOOP; END $$;
--   PostgreSQL: ERROR:  55006
--   ShardDB:    (no output)

-- | a write to a table by a function that runs during the rewrite of that table | is lost | is refused (55006) |
-- Class: stricter
CREATE TABLE t AS SELECT 1 AS a;
CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (2, 2); RETURN 1; END';
ALTER TABLE t ADD b int DEFAULT f();
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  55006

-- | a COMMUTATOR or NEGATOR that does not exist yet | is created as a shell operator | is not created. When you create that operator later, it is linked only if it names the first one in turn |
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

-- | CREATE OR REPLACE VIEW with a query that reads the view itself | succeeds, and the view fails when it is read | is refused (42P17) |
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

-- | DROP NOT NULL and DROP CONSTRAINT with ONLY, on a table with partitions; DROP EXPRESSION on a table with grandchildren | are refused in version 15 | succeed |
-- Class: lenient
CREATE TABLE t (a int NOT NULL) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT;
ALTER TABLE ONLY t ALTER a DROP NOT NULL;
--   PostgreSQL: ERROR:  42P16
--   ShardDB:    (no output)

-- | an identity column of a partitioned table, in an INSERT into a partition | in version 15 the partition has no default, so the row is refused (23502) | the value comes from the parent's sequence, as in version 17 |
-- Class: lenient
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, k int) PARTITION BY LIST (k); CREATE TABLE part PARTITION OF t DEFAULT;
INSERT INTO part (k) VALUES (1) RETURNING id;
--   PostgreSQL: ERROR:  23502
--   ShardDB:    1

-- | ALTER COLUMN … TYPE, and the indexes of partitions on that column | recreates these indexes, with generated names and the comment of the parent's index | keeps the names and comments of these indexes |
-- Class: unspecified
CREATE TABLE t (k int, a int) PARTITION BY LIST (k); CREATE TABLE part PARTITION OF t DEFAULT; CREATE INDEX own_name ON part (a); CREATE INDEX ON t (a);
ALTER TABLE t ALTER a TYPE bigint;
SELECT indexname FROM pg_indexes WHERE tablename = 'part';
--   PostgreSQL: part_a_idx
--   ShardDB:    own_name

-- | ALTER COLUMN … TYPE to `citext` under a GiST exclusion constraint | is refused (42809) | succeeds |
-- Class: lenient
CREATE EXTENSION citext; CREATE EXTENSION btree_gist; CREATE TABLE t (a text, EXCLUDE USING gist (a WITH =));
ALTER TABLE t ALTER a TYPE citext;
--   PostgreSQL: ERROR:  42809
--   ShardDB:    (no output)

-- | changing an indexed column to the type `vector` without dimensions | keeps the index | is refused (22023) |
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

-- | SET COMPRESSION, CLUSTER ON, `n_distinct` of a column | control how rows are stored, or override what ANALYZE finds | are stored in the catalog and dumped, but change nothing |
-- Class: internal
CREATE TABLE t (a int); INSERT INTO t VALUES (1), (1), (1); ALTER TABLE t ALTER a SET (n_distinct = 77); ANALYZE t;
SELECT n_distinct = 77 FROM pg_stats WHERE tablename = 't';
--   PostgreSQL: t
--   ShardDB:    f

-- | COPY FROM with several duplicate keys | reports the first duplicate in the data, with its line | reports one of the duplicates, with its line. The line is missing if both rows with that key are more than a million keys before the end of the data |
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

-- | several actions in one ALTER INDEX | work | are refused (42601). ALTER TABLE accepts several actions |
-- Class: stricter
CREATE TABLE t (a int); CREATE INDEX i ON t (a);
ALTER INDEX i SET (fillfactor = 50), RESET (deduplicate_items);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42601

-- | CREATE DATABASE from an empty `template1` | needs the locale of the template, and no other session connected to it | accepts any locale, and does not wait for other sessions |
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

-- | a row that breaks both a unique constraint and a check option | fails with 23505 | may fail with 44000 |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1); CREATE VIEW v AS SELECT * FROM t WHERE n IN (SELECT 1) WITH CHECK OPTION;
INSERT INTO v VALUES (1, 2);
--   PostgreSQL: ERROR:  23505
--   ShardDB:    ERROR:  44000

-- | COPY … FREEZE | needs a table that the transaction has created or truncated | accepts any table, and runs as an ordinary COPY |
-- Class: lenient
CREATE TABLE t (a int);
\copy t FROM '/dev/null' (FREEZE)
--   PostgreSQL: ERROR:  55000
--   ShardDB:    (no output)

-- | a row that MERGE moves to another partition | appears in the transition tables of DELETE and INSERT, or in none | appears in the transition tables of UPDATE, as it does after an UPDATE statement |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | EXPLAIN ANALYZE of CREATE TABLE AS | creates the table | is refused (0A000) |
-- Class: stricter
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) CREATE TABLE t AS SELECT 1;
--   PostgreSQL: Result (actual rows=1 loops=1)
--   ShardDB:    ERROR:  0A000

-- | a child's generated column after the parent's has gone, because a column that it uses was dropped from the parent only; likewise a check after `ALTER TABLE ONLY parent DROP` | still counts as inherited | counts as the child's own |
-- Class: unspecified
CREATE TABLE t (a int, b int GENERATED ALWAYS AS (a) STORED); CREATE TABLE child () INHERITS (t); SET client_min_messages = warning; ALTER TABLE ONLY t DROP a CASCADE;
SELECT attislocal FROM pg_attribute WHERE attrelid = 'child'::regclass AND attname = 'b';
--   PostgreSQL: f
--   ShardDB:    t
