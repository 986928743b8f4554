-- | `ctid` | is the page and line of a row's version | encodes the row's key and the time of its last UPDATE ([design](design/catalog.md#ctid)). Further updates in the same transaction do not change it, and a row that is deleted and inserted with the same key may get its old value again. For small integer keys, and for tables without a primary key, it looks like a page and a line. For other keys it is hexadecimal; in binary format and after FOR UPDATE it is an alias that looks like a page and a line, as `postgres_fdw` needs, and is valid only in that session. A search by page numbers finds the whole table on page 0. `ctid` is NULL in system catalogs. RETURNING cannot use it if a row may move between a partition with a primary key and one without |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0);
SELECT ctid = '(0,1)' FROM t;
--   PostgreSQL: t
--   ShardDB:    f
SELECT ctid IS NULL FROM pg_class WHERE relname = 't';
--   PostgreSQL: f
--   ShardDB:    t

-- | `xmin` | is the id of the transaction that wrote the row's version | is a number made of the row's values and of the time of its last UPDATE. It changes with each update, which is all that optimistic locking needs. Two versions have the same number with a chance of one in two thousand million. For a row that the current transaction has written, `xmin` is the transaction's id in OLD and NEW, and when it is compared with `txid_current()` or `pg_current_xact_id()` by `=`, `<>` or IS DISTINCT FROM. That does not hold for a comparison in ON CONFLICT or in the WHEN of a trigger |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);
SELECT count(DISTINCT xmin::text) FROM t;
--   PostgreSQL: 1
--   ShardDB:    2

-- | ordering by `xmin` and computing with it, as in `xmin::text::bigint > $1`, `age(xmin)` or `pg_xact_status` | work | are refused (0A000), also through casts, functions, subqueries and views. To find changed rows, use a [replication slot](replication.md), or a column that holds `pg_current_xact_id()` |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
SELECT id FROM t WHERE xmin::text::bigint > 2;
--   PostgreSQL: 1
--   ShardDB:    ERROR:  0A000

-- | `xmax` | is the id of the transaction that locked or deleted the row's version | is 0, except in OLD and for rows that INSERT … ON CONFLICT has updated |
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

-- | system columns in PL/pgSQL | can be read from any record | only `tableoid`, `ctid`, `xmin` and `xmax` of OLD and NEW can be read. The last three are NULL for a row that is not stored yet |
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

-- | `txid_current()` | returns a number that counts up by one | returns an even number above 2^62 that counts up. It skips some numbers at a restart, and many at a restore or promotion |
-- Class: internal
SELECT txid_current() > 2 ^ 62;
--   PostgreSQL: f
--   ShardDB:    t

-- | `txid_status()` | returns the outcome of a transaction until that is too old | a transaction is too old after 16 million further ids, or after a restore or promotion. If a transaction never asked for its id, only its own node knows its outcome |
-- Class: internal
-- Not shown: it needs millions of transactions, or several nodes.
