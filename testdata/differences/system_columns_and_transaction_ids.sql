-- | `ctid` | page and line of a row's version | the row's key, and the time of its last UPDATE. A row that is deleted and inserted with the same key may get its old value again, and further updates by one transaction do not change it. Small integer keys and row ids look like a page and a line. Other keys do so in binary and after FOR UPDATE, as `postgres_fdw` needs, but only for that session; else they are hexadecimal ([design](design/catalog.md#ctid)). The first range of pages has the whole table. NULL in relations of the catalog. Not in RETURNING if a row may move between partitions with and without a primary key |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0);
SELECT ctid = '(0,1)' FROM t;
--   PostgreSQL: t
--   ShardDB:    f
SELECT ctid IS NULL FROM pg_class WHERE relname = 't';
--   PostgreSQL: f
--   ShardDB:    t

-- | `xmin` | the transaction that wrote the version | a number made of the row's values and of the time of its last UPDATE: it changes with each, which is what optimistic locking asks. Two versions may share it once in two thousand million. For a row that the transaction itself has written, also behind a savepoint, it is the transaction's id in two places: in OLD and NEW, and in an `=`, `<>` or IS DISTINCT FROM whose other side calls `txid_current()` or `pg_current_xact_id()`, unless that stands in ON CONFLICT or in the WHEN of a trigger |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);
SELECT count(DISTINCT xmin::text) FROM t;
--   PostgreSQL: 1
--   ShardDB:    2

-- | order and arithmetic on `xmin`, such as `xmin::text::bigint > $1`, `age(xmin)` or `pg_xact_status` | work | are refused (0A000), also through casts, functions, subqueries and views. To find changed rows, use a [replication slot](replication.md), or a column that holds `pg_current_xact_id()` |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
SELECT id FROM t WHERE xmin::text::bigint > 2;
--   PostgreSQL: 1
--   ShardDB:    ERROR:  0A000

-- | `xmax` | the transaction that locked or deleted the version | 0, except for OLD and for rows that INSERT … ON CONFLICT has updated |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); SELECT FROM t FOR UPDATE;
SELECT xmax::text = '0' FROM t;
--   PostgreSQL: f
--   ShardDB:    t

-- | `xmax` in WHERE or ON | works | is refused (0A000). Use SKIP LOCKED to leave out locked rows |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
SELECT id FROM t WHERE xmax = 0;
--   PostgreSQL: 1
--   ShardDB:    ERROR:  0A000

-- | system columns in PL/pgSQL | of any record | `tableoid`, `ctid`, `xmin` and `xmax` of OLD and NEW. The last three are NULL for a row that is not stored yet |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY, place text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.place := NEW.ctid; RETURN NEW; END $$;
CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION note();
INSERT INTO t VALUES (1) RETURNING place;
--   PostgreSQL: (4294967295,0)
--   ShardDB:    NULL

-- | WHERE CURRENT OF in a PL/pgSQL loop over a cursor that is not updatable | is refused (24000) | is refused (34000) |
-- Class: stricter
CREATE TABLE t (a int); INSERT INTO t VALUES (1);
DO $$ DECLARE c CURSOR FOR SELECT a FROM t GROUP BY a; BEGIN FOR r IN c LOOP DELETE FROM t WHERE CURRENT OF c; END LOOP; END $$;
--   PostgreSQL: ERROR:  24000
--   ShardDB:    ERROR:  34000

-- | `txid_current()` | a number that counts up by one | an even number above 2^62 that counts up. It skips some at a restart, and many at a restore or promotion |
-- Class: internal
SELECT txid_current() > 2 ^ 62;
--   PostgreSQL: f
--   ShardDB:    t

-- | `txid_status()` | tells what became of a transaction until it is old | a transaction is old after 16 million further ids, or after a restore or promotion. One that never asked for its id is old as soon as it has ended, except on its own node |
-- Class: internal
-- Not shown: it needs millions of transactions, or several nodes.
