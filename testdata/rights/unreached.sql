-- Places, as in places.sql, whose expression is never reached at first. PostgreSQL asks for EXECUTE on what is left in the plan, and
-- for the rights of a body when it runs. The last statement of each place reaches the expression.

-- The planner drops it.
CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
CREATE VIEW v AS SELECT k, {k} AS z FROM t
\act
SELECT k FROM v
SELECT pg_catalog.count(*) FROM v WHERE k > 1
SELECT k FROM v WHERE z < 500

CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
CREATE VIEW v WITH (security_barrier) AS SELECT k, max({k}) AS z FROM t GROUP BY k
\act
SELECT k FROM v
SELECT k FROM v ORDER BY z

CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
\act
SELECT k FROM t WHERE k = 1 OR false AND {k} > 0
SELECT CASE WHEN 1 = 0 THEN {k} END FROM t
SELECT k FROM t WHERE EXISTS (SELECT {k})
SELECT k FROM t WHERE true AND {k} > 500

-- No row gets there.
CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
\except of_schema > an error in the body of a SQL function whose call no row reaches
\act
SELECT CASE WHEN k < 0 THEN {k} END FROM t
SELECT CASE WHEN k < 2 THEN {k} END FROM t

CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
\except of_schema > an error in the body of a SQL function whose call no row reaches
\act
UPDATE t SET k = {k} WHERE k < 0
UPDATE t SET k = {k} WHERE k < 2

CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY
CREATE POLICY p ON t USING (CASE WHEN k < 5 THEN true ELSE {k} < 500 END)
\except of_schema > an error in the body of a SQL function whose call no row reaches
\act
TABLE t
INSERT INTO t VALUES (7)

CREATE TABLE t (k int) PARTITION BY LIST (k)
CREATE TABLE t1 PARTITION OF t FOR VALUES IN (1)
CREATE TABLE t2 PARTITION OF t DEFAULT
INSERT INTO t VALUES (2)
CREATE FUNCTION f(n int) RETURNS bigint LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT sum({k}) FROM t WHERE k = n); END$$
\except of_schema > an error in the body of a SQL function whose call no row reaches
\act
SELECT f(1)
SELECT f(2)

-- The owner has left a plan behind.
CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
DEALLOCATE ALL
PREPARE p (int) AS SELECT CASE WHEN k = $1 THEN {k} END FROM t
EXECUTE p (1)
\except of_schema > an error in the body of a SQL function whose call no row reaches
\act
EXECUTE p (0)
EXECUTE p (1)

CREATE TABLE t (k int)
INSERT INTO t VALUES (1), (2)
CREATE FUNCTION f(n int) RETURNS int LANGUAGE plpgsql AS $$BEGIN IF n > 0 THEN RETURN {n}; END IF; RETURN 0; END$$
\act
SELECT f(0)
SELECT f(1)
