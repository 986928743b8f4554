-- | BRIN indexes | summarise ranges of pages | have [an entry for each row](planner.md), and are as large as B-trees. `brin_summarize_new_values` and `brin_summarize_range` have nothing to do and return 0, as does `gin_clean_pending_list` |
-- Class: internal
CREATE TABLE t (a int) WITH (autovacuum_enabled = false); CREATE INDEX i ON t USING brin (a) WITH (pages_per_range = 1); INSERT INTO t SELECT generate_series(1, 1000);
SELECT brin_summarize_new_values('i');
--   PostgreSQL: 4
--   ShardDB:    0

-- | GiST indexes on `cube`, and on other types than [the supported ones](compatibility.md#schema) | speed up searches | exist only as definitions. Queries return the same rows without using them |
-- Class: unspecified
CREATE EXTENSION cube; CREATE TABLE t (c cube); CREATE INDEX ON t USING gist (c); SET enable_seqscan = off;
EXPLAIN (COSTS OFF) SELECT * FROM t WHERE c @> '(1)' \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Index Only Scan
--   ShardDB:    Seq Scan

-- | ORDER BY a distance, with a GiST index | reads only the nearest rows | reads only the nearest rows for geometric shapes and trigrams under LIMIT. It reads all rows for `cube`, for a cursor, and with FOR UPDATE |
-- Class: unspecified
CREATE EXTENSION cube; CREATE TABLE t (c cube); CREATE INDEX ON t USING gist (c); SET enable_seqscan = off;
EXPLAIN (COSTS OFF) SELECT * FROM t ORDER BY c <-> '(1)' LIMIT 1 \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Index Only Scan
--   ShardDB:    Seq Scan

-- | HNSW indexes | are graphs, which grow with the table | are lists, like IVFFlat indexes, so `m` and `ef_construction` have no effect ([design](design/storage.md#gist-and-vector-indexes)). They are [rebuilt automatically](configuration.md#automatic-analyze) as the table grows |
-- Class: internal
-- Not shown: it needs pgvector.

-- | a conflict target that names an operator class of an extension or a user, or a different class from the family of the index's class | finds the index | is refused (42P10) |
-- Class: stricter
CREATE TABLE t (a text UNIQUE);
INSERT INTO t VALUES ('a') ON CONFLICT (a varchar_ops) DO NOTHING;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42P10

-- | a GiST index on `ltree[]` | has a default operator class | needs `gist__ltree_ops` |
-- Class: stricter
CREATE EXTENSION ltree; CREATE TABLE t (paths ltree[]);
CREATE INDEX ON t USING gist (paths);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42704

-- | hash indexes | store the hashes of the values | store the values themselves in sorted order, so the limit on the size of keys applies |
-- Class: stricter
CREATE TABLE t (a text); CREATE INDEX ON t USING hash (a);
INSERT INTO t SELECT repeat('x', 70000);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  54000

-- | an UPDATE that gives one row the unique key of another row, which the same statement changes too | may be refused (23505), depending on the order of the rows | succeeds |
-- Class: lenient
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);
UPDATE t SET id = id + 1;
--   PostgreSQL: ERROR:  23505
--   ShardDB:    (no output)

-- | an INSERT of several rows that break different constraints | reports the error of the first row | may report a later row's violation of NOT NULL before an earlier row's duplicate key |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL); INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (1, 1), (2, NULL);
--   PostgreSQL: ERROR:  23505
--   ShardDB:    ERROR:  23502

-- | a RETURN QUERY that fails in a write, a subquery, or the condition of a scan or join, while its function catches the error | the function keeps the rows that the plan has returned before the error | does so too, but may keep fewer rows, because it computes these parts for many rows at once |
-- Class: unspecified
CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3);
CREATE FUNCTION f() RETURNS SETOF int LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT n FROM t WHERE 6 / (3 - n) > 0; EXCEPTION WHEN division_by_zero THEN END';
SELECT count(*) FROM f();
--   PostgreSQL: 2
--   ShardDB:    0

-- | unique keys of a type whose operator class has a user-defined comparison function | compare by that function | are refused (0A000) |
-- Class: stricter
CREATE TYPE pair AS (a int, b int);
CREATE FUNCTION compare(pair, pair) RETURNS int IMMUTABLE RETURN btint4cmp($1.a, $2.a);
CREATE FUNCTION less(pair, pair) RETURNS bool IMMUTABLE RETURN $1.a < $2.a; CREATE OPERATOR < (function = less, leftarg = pair, rightarg = pair);
CREATE FUNCTION same(pair, pair) RETURNS bool IMMUTABLE RETURN $1.a = $2.a; CREATE OPERATOR = (function = same, leftarg = pair, rightarg = pair);
CREATE OPERATOR CLASS pair_ops DEFAULT FOR TYPE pair USING btree AS OPERATOR 1 <, OPERATOR 3 =, FUNCTION 1 compare(pair, pair);
CREATE TABLE t (p pair UNIQUE);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a condition of a domain whose function reads or writes tables | is checked when the value is created | is checked later, once for equal values: before the statement ends or calls a volatile function. So the check may see the statement's own rows. A violation raises an error even in `pg_input_is_valid` and under ON_ERROR |
-- Class: unspecified
CREATE TABLE taken (n int); CREATE FUNCTION is_free(int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN NOT EXISTS (SELECT FROM taken WHERE n = $1); END $$;
CREATE DOMAIN free AS int CHECK (is_free(VALUE));
INSERT INTO taken VALUES (1::free);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  23514

-- | the DETAIL of a duplicate key error (23505) for a `citext` key | shows the value as it was written | shows the value in lower case |
-- Class: stricter
CREATE EXTENSION citext; CREATE TABLE t (a citext PRIMARY KEY); INSERT INTO t VALUES ('ann');
\set VERBOSITY default
INSERT INTO t VALUES ('Ann');
--   PostgreSQL: ERROR:  duplicate key value violates unique constraint "t_pkey"
--   PostgreSQL: DETAIL:  Key (a)=(Ann) already exists.
--   ShardDB:    ERROR:  duplicate key value violates unique constraint "t_pkey"
--   ShardDB:    DETAIL:  Key (a)=(ann) already exists.

-- | adding or dropping a field of a composite type, or adding an overload of a function that the quoted body of an indexed function calls | touches no table | rewrites the tables that have an index on values of that type, or on the indexed function |
-- Class: internal
CREATE TYPE pair AS (a int); CREATE TABLE t (p pair); CREATE INDEX ON t (p); INSERT INTO t VALUES (ROW(1));
SELECT pg_relation_filenode('t') AS before \gset
ALTER TYPE pair ADD ATTRIBUTE b int;
SELECT pg_relation_filenode('t') = :before;
--   PostgreSQL: t
--   ShardDB:    f

-- | changing a function or dictionary that an index's expression uses | leaves the index wrong until REINDEX | [rebuilds the index](design/catalog.md#expression-indexes), unless the table's rows store the value of the expression. If the rebuild fails, it warns and keeps the old entries |
-- Class: unspecified
CREATE FUNCTION f(a int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN a; END $$;
CREATE TABLE t (a int); CREATE INDEX ON t (f(a)); INSERT INTO t VALUES (1); SET enable_seqscan = off;
CREATE OR REPLACE FUNCTION f(a int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN -a; END $$;
SELECT count(*) FROM t WHERE f(a) = -1;
--   PostgreSQL: 0
--   ShardDB:    1

-- | DELETE on a table whose indexed function uses an extension that has since been dropped or moved | works unless the function is inlined | fails until the function is replaced or the index dropped |
-- Class: stricter
CREATE EXTENSION fuzzystrmatch; CREATE FUNCTION f(a text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN public.soundex(a); END $$;
CREATE TABLE t (a text); CREATE INDEX ON t (f(a)); INSERT INTO t VALUES ('ann');
DROP EXTENSION fuzzystrmatch;
DELETE FROM t;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42883

-- | changing a function or dictionary that an index's predicate uses | leaves the index wrong until REINDEX | [rebuilds the index](design/catalog.md#partial-indexes), and fails if rows then violate it. If the new definition raises an error, it warns and keeps the old entries. It fails with 55006 if the index is on another session's temporary table, or if its concurrent build is unfinished |
-- Class: stricter
CREATE FUNCTION f(a int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN a > 1; END $$;
CREATE TABLE t (a int); CREATE UNIQUE INDEX ON t (a) WHERE f(a); INSERT INTO t VALUES (1), (1);
CREATE OR REPLACE FUNCTION f(a int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN a > 0; END $$;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  23505

-- | REINDEX of a primary key | rebuilds the index | checks the rows, which are stored by that key, and rewrites the table only if a row is stored under a wrong key |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
SELECT pg_relation_filenode('t_pkey') AS before \gset
REINDEX INDEX t_pkey;
SELECT pg_relation_filenode('t_pkey') = :before;
--   PostgreSQL: f
--   ShardDB:    t

-- | searches for nearest vectors | may return too few rows under a filter, unless `iterative_scan` is on | always continue until LIMIT is reached, and return rows in strict order, whatever `iterative_scan`, `max_scan_tuples` and `max_probes` say. `enable_indexscan = off` makes them exact |
-- Class: unspecified
-- Not shown: it needs pgvector.

-- | ATTACH PARTITION of a table whose subpartition has an unfinished `ON ONLY` index | adopts that index, so some partitions end up without one | is refused (0A000) |
-- Class: stricter
CREATE TABLE t (a int PRIMARY KEY) PARTITION BY LIST (a); CREATE TABLE m (a int NOT NULL) PARTITION BY LIST (a);
CREATE TABLE n PARTITION OF m DEFAULT PARTITION BY LIST (a); CREATE TABLE leaf PARTITION OF n DEFAULT;
ALTER TABLE ONLY n ADD PRIMARY KEY (a);
ALTER TABLE t ATTACH PARTITION m DEFAULT;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | an invalid index whose table is rewritten by a statement other than TRUNCATE or ALTER COLUMN … TYPE | is rebuilt with all other indexes | stays invalid until REINDEX |
-- Class: internal
CREATE TABLE t (a int); INSERT INTO t VALUES (0);
CREATE INDEX CONCURRENTLY i ON t ((1 / a));
--   both: ERROR:  22012
DELETE FROM t; VACUUM FULL t;
SELECT indisvalid FROM pg_index WHERE indexrelid = 'i'::regclass;
--   PostgreSQL: t
--   ShardDB:    f

-- | CREATE OPERATOR CLASS | accepts any access method, ordering and hash function | accepts only `btree` and `hash`. The default class of a user-defined type decides how its values are sorted and grouped. A class that redefines the comparison of a built-in type is refused (0A000) |
-- Class: stricter
CREATE OPERATOR CLASS own_bytes FOR TYPE text USING btree AS OPERATOR 1 ~<~, OPERATOR 3 =, FUNCTION 1 bttext_pattern_cmp(text, text);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
CREATE OPERATOR CLASS own_boxes FOR TYPE box USING gist AS OPERATOR 3 &&;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a statement with two faults, such as a row that violates both an exclusion constraint and a unique constraint that was added later, or an ALTER TABLE with two impossible actions | reports the fault that it meets first | may report the other fault |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, r int4range, n int, EXCLUDE USING gist (r WITH &&)); ALTER TABLE t ADD UNIQUE (n); INSERT INTO t VALUES (1, '[1,5)', 1);
INSERT INTO t VALUES (2, '[2,3)', 1);
--   PostgreSQL: ERROR:  23P01
--   ShardDB:    ERROR:  23505

-- | a query with the predicate of a partial index, whose function only claims to be immutable | the result depends on whether the plan uses the index | the result depends on that too, but the plan may be another |
-- Class: unspecified
-- Not shown: it depends on the plans.
