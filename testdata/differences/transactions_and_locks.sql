-- | row locks of a node that is silent or cannot be reached, while another transaction waits for one or their range elects a leader | – | are lost, so COMMIT fails with 40001, even if nothing was written. A lost FOR KEY SHARE fails it only if the row is gone. The crash of another node takes no lock away |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | an UPDATE that has got its row from a commit which is under way, if that commit's node and the row's leader both crash | – | fails with 40001 |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | a node that is silent for 5 s while another one needs one of its table locks or advisory locks | – | its transactions fail with 40001 if they have written to a table, or have read one that DDL has changed meanwhile; its sessions that hold advisory locks end with 57P01 |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | COMMIT of unknown outcome | the connection is lost | 40003, or the connection is lost |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | `statement_timeout` while the deferred checks of a [delegated](delegation.md) transaction wait | has stopped | ends the transaction with 57014, and nothing is committed |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | most nodes do not answer | – | statements wait for 10 s, then fail with 57P03 or 40003: see [a lost node](operations.md#a-lost-node) |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | FOR UPDATE of a changed row under IN or EXISTS, if its table has a policy or the subquery is joined by more than equalities | the row has to match the same row of the subquery as before | any row of the subquery will do |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a write at READ COMMITTED that waited for a row behind a join, a sort, or a condition with a subquery or a user-defined function | goes on with the row as it is now, and with what its subqueries gave before | runs again as a whole, with a newer snapshot; in a function, only that statement does. An UPDATE or DELETE with a locking subquery mostly goes on. Parameters, deferred checks, `currval`, cursors and open large objects are restored first. It keeps its row locks and advisory locks meanwhile; an advisory lock that the last attempt does not take ends with the statement. Sequences may get a gap. It fails with 40001 if it has fetched from an older cursor whose query calls a volatile function, or has run DDL after a procedure's COMMIT |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a write or FOR UPDATE by one value of a unique key, whose other conditions are false | never locks the row | holds a free row for a moment, which NOWAIT or SKIP LOCKED may meet |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | the number of volatile calls where it depends on the plan, as in the condition of a `min(id)` that an index can answer | follows its plan | follows its own plan |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000); ANALYZE t; CREATE SEQUENCE calls;
SELECT min(id) FROM t WHERE nextval('calls') > 0;
--   both: 1
SELECT last_value FROM calls;
--   PostgreSQL: 1
--   ShardDB:    1000

-- | a time zone or format that a statement sets while it runs | counts at once | counts for the rows that are sent afterwards, which may be a whole batch if a user-defined function sets it. The statement's own expressions follow only a `set_config` in a select list, from the next column on |
-- Class: unspecified
SET TimeZone = 'UTC';
CREATE FUNCTION zone(name text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN set_config('TimeZone', name, false); END $$;
CREATE TABLE t (id int PRIMARY KEY, name text, at timestamptz DEFAULT '2020-01-01 00:00+00'); INSERT INTO t VALUES (1, 'Asia/Tokyo'), (2, 'Europe/Paris');
SELECT zone(name), at, at::text FROM t;
--   PostgreSQL: Asia/Tokyo|2020-01-01 09:00:00+09|2020-01-01 09:00:00+09
--   PostgreSQL: Europe/Paris|2020-01-01 01:00:00+01|2020-01-01 01:00:00+01
--   ShardDB:    Asia/Tokyo|2020-01-01 01:00:00+01|2020-01-01 00:00:00+00
--   ShardDB:    Europe/Paris|2020-01-01 01:00:00+01|2020-01-01 00:00:00+00

-- | one statement that inserts a row and deletes its parent, with ON DELETE CASCADE | may delete both | fails (23503) |
-- Class: stricter
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE); INSERT INTO parent VALUES (1);
WITH added AS (INSERT INTO child VALUES (1)) DELETE FROM parent;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  23503

-- | a write to a table in a STABLE function | is refused (0A000) | runs |
-- Class: lenient
CREATE TABLE t (a int);
CREATE FUNCTION f() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN INSERT INTO t VALUES (1); RETURN 1; END $$;
SELECT f();
--   PostgreSQL: ERROR:  0A000
--   ShardDB:    1

-- | `nextval` of one sequence in both the rows and the DO UPDATE of an upsert | draws row by row | draws for a batch of proposed rows first |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, version serial);
INSERT INTO t VALUES (1), (2);
INSERT INTO t VALUES (1), (2) ON CONFLICT (id) DO UPDATE SET version = DEFAULT RETURNING version;
--   PostgreSQL: 4
--   PostgreSQL: 6
--   ShardDB:    5
--   ShardDB:    6

-- | `set_config` in the WHERE of an UPDATE whose SET reads that setting | alternates with the assignments | runs for a batch of rows first |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, seen text);
INSERT INTO t VALUES (1), (2);
UPDATE t SET seen = current_setting('app.n') WHERE set_config('app.n', id::text, true) <> '' RETURNING seen;
--   PostgreSQL: 1
--   PostgreSQL: 2
--   ShardDB:    2
--   ShardDB:    2

-- | SERIALIZABLE | SSI | timestamp cache and read refresh at COMMIT; 40001 for the same histories or more, and at COMMIT where PostgreSQL may fail an earlier statement |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | SET TRANSACTION ISOLATION LEVEL after LOCK, LISTEN, NOTIFY, SET CONSTRAINTS or CHECKPOINT | works, since these take no snapshot | fails (25001) |
-- Class: stricter
CREATE TABLE t (a int);
BEGIN; LOCK t; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SHOW transaction_isolation;
--   PostgreSQL: serializable
--   ShardDB:    ERROR:  25001
--   ShardDB:    ERROR:  25P02

-- | SERIALIZABLE READ ONLY DEFERRABLE | waits for a snapshot that no other transaction can spoil | begins at once; a writer that would spoil its snapshot fails |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | the first use of a table that was rewritten since the snapshot, or has a new column under an old name | finds the table or the column empty | fails with 40001 ([design](design/catalog.md#definitions-of-a-snapshot)). At READ COMMITTED that can happen only in a STABLE function of a cursor, or of a query that has sent rows already |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a statement at READ COMMITTED whose STABLE function meets such a table | finds it empty | runs again, as if it had begun after the DDL |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | the first use of a materialized view that was refreshed since the snapshot, without CONCURRENTLY | sees the new rows, since they are stored frozen | sees the rows of its snapshot |
-- Class: internal
-- Not shown: it needs several sessions.

-- | a SERIALIZABLE transaction that writes, and uses a table whose index was dropped or rebuilt since the snapshot, also CONCURRENTLY | commits, unless it conflicts with another | fails at COMMIT (40001): writers no longer maintain entries that it may have read |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DROP of a function, type or sequence, and an open transaction that makes something depend on it | neither waits, which leaves a dangling dependency | the later one waits, and finds the dependent or misses the object |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | GRANT or REVOKE on a table, or NO INHERIT from it, beside other DDL on it | the later one waits only if both change its row of `pg_class`, and may then fail | the later one always waits, and then goes on |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | CREATE INDEX or REINDEX, beside another one or a SHARE lock on the same table | does not wait | waits: all indexes of a table are in one descriptor |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | the SHARE UPDATE EXCLUSIVE lock of ANALYZE and of ALTER TABLE … SET (…) | lasts until the transaction ends, so LOCK TABLE waits for it | is waited for, but not held |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | ALTER DOMAIN or ALTER TYPE, and an open transaction that has added a column of the type | does not wait, and misses that column | waits if it validates values or changes the type of a field, and finds the column |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | an enum's label that gets the former name of another, or a function that gets another result name or VARIADIC, and an open transaction that has made a definition with it | does not wait | waits, so that the definition keeps its meaning |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a write to a partition by its own name | locks the parent too, the first time in a session | never does, so a later write through the parent may deadlock with DDL on it |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a function that is replaced during a transaction | has its new body once the transaction takes another lock | has it from the next statement on |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a child that a table gains during a transaction | a cached plan reads it once the transaction takes another lock | is read from the next statement on |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | INHERIT, or a new key that is refused, beside a writer of a table below | does not wait | waits |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a DROP that a dependent makes fail, beside DDL on that dependent | may fail at once | fails after that DDL has ended |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DDL that fails in any case, beside other DDL | may wait first, and then fail for another reason | may fail at once |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DDL that changes a statement's result columns between Parse and Execute | waits | the statement fails (0A000), as a prepared one does |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a table whose first load was under way at the snapshot | is empty | reading it fails with 40001 |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | CREATE INDEX on a [stored expression](design/catalog.md#expression-indexes), such as a function that reads a table or a setting | lets others read and lock rows | rewrites the table, so it waits for readers and keeps them waiting |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a new advisory lock, while a node is silent that has taken one in the last two seconds | – | waits until that node answers or loses its lease; a `try` function gives up after 10 s |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | CREATE INDEX CONCURRENTLY on such an expression | leaves the rows alone | updates each row: a writer above READ COMMITTED may get 40001, and NOWAIT or SKIP LOCKED may meet its short locks |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a transaction that deletes a row and inserts one with the same key | makes another row: an UPDATE that has waited for the old one does not change it, a MERGE finds no match, and a foreign key check fails | changes the row |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | an UPDATE or DELETE that waited for a row which has moved to another partition | fails | looks for its rows anew |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | an INSERT with the unique key of a row that another transaction is changing | waits for the other one | waits if the row loses the key, unless one statement takes more than 8,192 keys away |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | an UPDATE of a key at READ COMMITTED that waited for a foreign key check, whose transaction then changed the row | goes on with the row as it is now | runs again as a whole |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a transaction above READ COMMITTED that inserts a key which another one has deleted since its snapshot | sees both rows, and fails with 40001 if it changes the old one | fails with 40001 when it next reads or locks that key |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | many rows under an exclusion constraint or a temporal key | keep only conflicting writers waiting | lock escalation: from 1,024 rows with the same leading `=` columns, or with values over 2 kB, a transaction locks that whole group, so all its writers wait |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a statement that refers to so many parents that their keys spill, from 131,072 at the latest | checks them, and waits for them, in the order of the rows | checks them in key order, so it may wait for one although an earlier row has none |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | a second UPDATE of a row in one transaction that keeps its foreign key | checks the key again, and may wait for the parent or deadlock | is not checked |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | a foreign key check above READ COMMITTED, if another unique key of the parent has changed since the snapshot | fails (40001) | passes |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | a deferred foreign key check above READ COMMITTED, if the transaction has itself inserted the parent's key after another one removed it | meets the old parent, and fails (40001) | passes: the parent is there |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | a foreign key check or FOR KEY SHARE above READ COMMITTED, if the row was updated under FOR UPDATE since the snapshot and keeps its keys | fails (40001) | passes |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | a foreign key check above READ COMMITTED, if its parent is partitioned | sees the newest rows | sees the snapshot, as for other tables; a parent that was deleted since gives 40001 |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a row that violates an exclusion constraint with both a committed row and one of an open transaction | may wait or deadlock first, by the order of the index | fails at once (23P01) |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | ON CONFLICT DO NOTHING on an exclusion constraint above READ COMMITTED, if other columns of the row have changed since the snapshot | fails (40001) | skips the row |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | ON CONFLICT DO UPDATE above READ COMMITTED that waits for a locked row, whose primary key the holder then frees | fails (40001); inserts if the key was freed before the wait | inserts in both cases |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | a deferred unique or exclusion constraint that two open transactions violate together | the later writer waits at COMMIT, sometimes into a deadlock | the first COMMIT does not wait; the later one fails (23505, 23P01) |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | an UPDATE that keeps the values of a deferred unique or exclusion constraint | is checked again if it changes an indexed column, and may wait | is not checked |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | FOR UPDATE of the side of an outer join that may be missing | is refused | locks the rows that are there |
-- Class: lenient
CREATE TABLE t (a int); CREATE TABLE u (a int); INSERT INTO t VALUES (1);
SELECT * FROM t LEFT JOIN u USING (a) FOR UPDATE OF u;
--   PostgreSQL: ERROR:  0A000
--   ShardDB:    1

-- | a lock timeout that meets COMMIT of a single statement | at once | after half a second at the latest |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | PREPARE TRANSACTION after `pg_advisory_xact_lock` | works | is refused (0A000) ([design](design/transactions.md#prepared-transactions)) |
-- Class: stricter
BEGIN; SELECT pg_advisory_xact_lock(1);
PREPARE TRANSACTION 'locked';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
ROLLBACK PREPARED 'locked';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42704

-- | a SERIALIZABLE transaction that writes what a prepared one has read | fails only if it could cause an anomaly | fails (40001) at its COMMIT or PREPARE |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE log (n int); INSERT INTO t VALUES (1, 0);
BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO log SELECT n FROM t; PREPARE TRANSACTION 'reader';
BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE t SET n = 1;
COMMIT;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  40001
COMMIT PREPARED 'reader';

-- | `max_prepared_transactions` | 0 unless it is set | there is no limit |
-- Class: internal
SELECT boot_val FROM pg_settings WHERE name = 'max_prepared_transactions';
--   PostgreSQL: 0
--   ShardDB:    262143
