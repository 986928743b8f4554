-- The kinds of tables. The first line of each gives its name, what ALTER TABLE names ($T), and a table with rows ($L).
-- $COLUMNS and $ROWS are the same for all.

columns
id int NOT NULL, k int NOT NULL, num int, name varchar(20) COLLATE "C", seen timestamp, doc json

rows
INSERT INTO t (id, k, num, name, seen, doc) VALUES
(1, 1, 1, 'ann', '2020-01-01 10:00', '{"kind": "a"}'), (2, 1, 2, 'Bob', '2020-01-01 11:00', '{"kind": "b"}'),
(3, 2, 13, 'cy', '2021-06-01', '{"kind": 1, "kind": 2}'), (4, 3, 24, 'Di', '2022-01-01', '[]');

plain, t, t
CREATE TABLE t ($COLUMNS);
$ROWS

keyed, t, t
CREATE TABLE t ($COLUMNS, PRIMARY KEY (id, k));
$ROWS

temporary, t, t
CREATE TEMP TABLE t ($COLUMNS);
$ROWS

-- The columns of `leaf` have other numbers.
partitioned, t, leaf
CREATE TABLE t ($COLUMNS) PARTITION BY LIST (k);
CREATE TABLE middle PARTITION OF t FOR VALUES IN (1, 2) PARTITION BY RANGE (k);
CREATE TABLE leaf (gone int, $COLUMNS); ALTER TABLE leaf DROP gone; ALTER TABLE middle ATTACH PARTITION leaf DEFAULT;
CREATE TABLE rest PARTITION OF t DEFAULT;
$ROWS

partitioned alone, ONLY t, leaf
CREATE TABLE t ($COLUMNS) PARTITION BY LIST (k);
CREATE TABLE leaf PARTITION OF t DEFAULT;
$ROWS

partition, leaf, leaf
CREATE TABLE t ($COLUMNS) PARTITION BY LIST (k);
CREATE TABLE leaf PARTITION OF t DEFAULT;
$ROWS

-- `leaf` inherits by two ways, and `own` also declares its columns.
inherited, t, leaf
CREATE TABLE t ($COLUMNS);
CREATE TABLE middle () INHERITS (t);
CREATE TABLE own (gone int, $COLUMNS); ALTER TABLE own DROP gone, INHERIT t;
CREATE TABLE leaf () INHERITS (middle, t);
$ROWS
WITH moved AS (DELETE FROM t WHERE id < 3 RETURNING *) INSERT INTO leaf SELECT * FROM moved;
WITH moved AS (DELETE FROM t WHERE id = 3 RETURNING *) INSERT INTO own SELECT * FROM moved;

inherited alone, ONLY t, leaf
CREATE TABLE t ($COLUMNS);
CREATE TABLE leaf () INHERITS (t);
$ROWS
WITH moved AS (DELETE FROM t WHERE id < 3 RETURNING *) INSERT INTO leaf SELECT * FROM moved;

child, leaf, leaf
CREATE TABLE t ($COLUMNS);
CREATE TABLE leaf () INHERITS (t);
$ROWS
WITH moved AS (DELETE FROM t WHERE id < 3 RETURNING *) INSERT INTO leaf SELECT * FROM moved;

-- Its rows are PostgreSQL's, on both servers.
foreign, t, t
CREATE FOREIGN TABLE t ($COLUMNS) SERVER far OPTIONS (schema_name 'public', table_name 'far_rows');
