-- | the row locks of a node that does not answer or cannot be reached, when another transaction waits for one of them or their range elects a new leader | – | the locks are lost, so COMMIT fails with 40001, even if the transaction has written nothing. The crash of another node takes no lock away |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | an UPDATE of a row whose previous writer is still committing, if both that writer's node and the row's leader crash | – | fails with 40001 |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | a node that does not answer for 5 s, while another node needs one of its table locks or advisory locks | – | its transactions fail with 40001 if they have written to a table, or have read a table that DDL has changed meanwhile. Its sessions that hold advisory locks end with 57P01 |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | a COMMIT whose outcome is unknown | the connection is lost | the COMMIT fails with 40003, or the connection is lost |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | `statement_timeout` while the deferred checks of a [delegated](delegation.md) transaction wait | no longer applies, because the statement has ended | ends the transaction with 57014, and nothing is committed |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | most nodes do not answer | – | statements wait for 10 s, then fail with 57P03 or 40003: see [a lost node](failures.md#a-lost-node) |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | FOR UPDATE that has waited for a changed row and rechecks an IN or EXISTS condition, if the table has a policy or the subquery is joined by more than equalities | the row must match the same row of the subquery as before | the row may match any row of the subquery |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a write at READ COMMITTED that has waited for a row which it found through a join, a sort, a subquery or a user-defined function | continues with the new version of that row, and with the earlier results of its subqueries | starts the statement over with a newer snapshot; inside a function, only that statement starts over. An UPDATE or DELETE with a locking subquery mostly continues as in PostgreSQL. Before the new attempt, parameters, deferred checks, `currval`, cursors and open large objects are restored, but sequences may get a gap. The statement keeps its row locks and advisory locks between attempts, and at its end releases an advisory lock that the last attempt has not taken. It fails with 40001 instead if it has fetched from an older cursor whose query calls a volatile function, or has run DDL after a procedure's COMMIT |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a write or FOR UPDATE that looks up one value of a unique key, and whose other conditions are false for that row | never locks the row | locks the row for a moment if it is free, which NOWAIT or SKIP LOCKED in another session may notice |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | the number of volatile calls where it depends on the plan, as in the condition of a `min(id)` that an index can answer | depends on the plan | depends on the plan too, but the plan may be another |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 1000); ANALYZE t; CREATE SEQUENCE calls;
SELECT min(id) FROM t WHERE nextval('calls') > 0;
--   both: 1
SELECT last_value FROM calls;
--   PostgreSQL: 1
--   ShardDB:    1000

-- | a time zone or output format that a statement sets while it runs | applies at once | applies to the rows that are sent afterwards, which may be a whole batch if a user-defined function sets it. The statement's own expressions see the change only if a `set_config` in the select list makes it, and then from the next column on |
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

-- | `nextval` of one sequence in both the rows and the DO UPDATE of an upsert | takes the values row by row | takes the values for a batch of proposed rows first |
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

-- | SERIALIZABLE | detects anomalies by serializable snapshot isolation (SSI) | checks at COMMIT that the rows which the transaction has read are unchanged. It gives 40001 for the same histories or more, and gives it at COMMIT where PostgreSQL may fail an earlier statement |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | SET TRANSACTION ISOLATION LEVEL after LOCK, LISTEN, NOTIFY, SET CONSTRAINTS or CHECKPOINT | works, since these take no snapshot | fails (25001) |
-- Class: stricter
CREATE TABLE t (a int);
BEGIN; LOCK t; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SHOW transaction_isolation;
--   PostgreSQL: serializable
--   ShardDB:    ERROR:  25001
--   ShardDB:    ERROR:  25P02

-- | SERIALIZABLE READ ONLY DEFERRABLE | waits for a snapshot that no other transaction can make unserializable | begins at once. A writer that would make its snapshot unserializable fails instead |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | the first use of a table that was rewritten since the snapshot, or has a new column under an old name | finds the table or the column empty | fails with 40001 ([design](design/catalog.md#definitions-of-a-snapshot)). At READ COMMITTED, that happens only inside a STABLE function that is called by a cursor, or by a query that has already sent rows |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a statement at READ COMMITTED whose STABLE function reads a table that was rewritten since the statement began | finds the table empty | starts over, as if it had begun after the DDL |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | the first use of a materialized view that was refreshed since the snapshot, without CONCURRENTLY | sees the new rows, since they are stored frozen | sees the rows of its snapshot |
-- Class: internal
-- Not shown: it needs several sessions.

-- | a SERIALIZABLE transaction that writes, and uses a table whose index was dropped or rebuilt since the snapshot, also CONCURRENTLY | commits, unless it conflicts with another | fails at COMMIT (40001), because writers no longer maintain the index entries that it may have read |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DROP of a function, type or sequence, while another open transaction creates something that depends on it | neither waits, which leaves a dangling dependency | the later statement waits, and then finds the dependent object, or finds that the object is gone |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | GRANT or REVOKE on a table, or NO INHERIT from it, concurrently with other DDL on that table | the later statement waits only if both change the table's row in `pg_class`, and may then fail | the later statement always waits, and then continues |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | CREATE INDEX or REINDEX, while another transaction builds an index or holds a SHARE lock on the same table | does not wait | waits, because all indexes of a table are defined in one catalog record |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | the SHARE UPDATE EXCLUSIVE lock of ANALYZE and of ALTER TABLE … SET (…) | lasts until the transaction ends, so LOCK TABLE waits for it | the statement waits for conflicting locks, but does not hold this one afterwards |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | ALTER DOMAIN or ALTER TYPE, while another open transaction has added a column of that type | does not wait, and misses that column | waits if it validates values or changes the type of a field, and then includes that column |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | giving an enum label the former name of another label, or changing a function's result name or VARIADIC, while another open transaction has created a definition that uses it | does not wait | waits, so that the definition keeps its meaning |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a write to a partition by its own name | also locks the parent, the first time in a session | never locks the parent, so a later write through the parent may deadlock with DDL on the parent |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a function that is replaced during a transaction | the transaction gets the new body once it takes another lock | the transaction gets the new body from its next statement on |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a child that a table gains during a transaction | a cached plan reads the child once the transaction takes another lock | the transaction reads the child from its next statement on |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | INHERIT, or adding a key that will be refused, while another transaction writes to a child table | does not wait | waits |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a DROP that must fail because of a dependent object, while other DDL runs on that object | may fail at once | fails after that DDL has ended |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DDL that must fail in any case, while other DDL holds its lock | may wait first, and then fail for another reason | may fail at once |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | DDL that changes a statement's result columns between Parse and Execute | the DDL waits | the statement fails (0A000), as a prepared statement does after such a change |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | reading a table with a snapshot that was taken during the table's first bulk load | finds the table empty | fails with 40001 |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | CREATE INDEX on an [expression that may depend on more than its row](design/catalog.md#expression-indexes), such as a function that reads a table or a setting | lets others read and lock rows | rewrites the table to store the values, so it waits for readers and keeps new ones waiting |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | taking an advisory lock while another node, which has taken one in the last two seconds, does not answer | – | waits until that node answers or its lease expires. A `try` function gives up after 10 s |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | CREATE INDEX CONCURRENTLY on an expression that may depend on more than its row | leaves the rows alone | updates each row to store the value. A writer above READ COMMITTED may get 40001, and NOWAIT or SKIP LOCKED may notice the short row locks |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a transaction that deletes a row and inserts one with the same key | creates a different row. An UPDATE that has waited for the old row does not change the new one, a MERGE finds no match, and a foreign key check fails | other transactions see this as an update of the same row |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | an UPDATE or DELETE that waited for a row which has moved to another partition | fails | searches for its rows again |
-- Class: lenient
-- Not shown: it needs several sessions.

-- | an INSERT with the unique key of a row that another transaction is changing | waits for the other transaction | waits only if the other transaction removes that key from the row. If a single statement of that transaction removes more than 8,192 keys, the INSERT may fail at once (23505) instead |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | an UPDATE of a key at READ COMMITTED that has waited for another transaction's foreign key check, if that transaction then changed the row | continues with the new version of the row | starts the statement over |
-- Class: unspecified
-- Not shown: it needs several sessions.

-- | a transaction above READ COMMITTED that inserts a key which another one has deleted since its snapshot | sees both rows, and fails with 40001 if it changes the old one | fails with 40001 when it next reads or locks that key |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | writing many rows under an exclusion constraint or a temporal key | keeps only conflicting writers waiting | escalates its locks. From 1,024 rows with the same values in the leading `=` columns, or with values over 2 kB, the transaction locks that whole group of rows, so all writers of the group wait |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a statement whose rows reference so many parent rows that their keys spill to disk, which happens at 131,072 at the latest | checks the parents, and waits for them, in the order of the rows | checks the parents in key order, so it may wait for one parent although an earlier row has no parent at all |
-- Class: stricter, lenient
-- Not shown: it needs several sessions.

-- | a second UPDATE of a row in one transaction that keeps its foreign key | checks the key again, and may wait for the parent or deadlock | does not check the key again |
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

-- | a row that violates an exclusion constraint with both a committed row and one of an open transaction | may first wait or deadlock, depending on the order of the index | fails at once (23P01) |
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

-- | `lock_timeout` that expires while a single statement is waiting in its commit | takes effect at once | takes effect within half a second |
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

-- | a SERIALIZABLE transaction that writes rows which a prepared transaction has read | fails only if it could cause an anomaly | fails (40001) at its COMMIT or PREPARE |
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
