-- | privileges for system columns | can be granted for each column | reading a system column needs SELECT on the whole table, and GRANT on one is refused (0A000) |
-- Class: stricter
CREATE TABLE t (a int, b int); CREATE ROLE place_reader;
GRANT SELECT (a, ctid) ON t TO place_reader;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | privileges for parts of a statement that PostgreSQL optimises away or has cached | does not check them | checks them in three cases. It needs EXECUTE on a function in an exclusion constraint's predicate even if the session has used that predicate before. In an output column that nothing reads, or behind a condition that is the constant false, it needs the privileges for the tables of a subquery, and EXECUTE on functions in FROM, set-returning functions, and built-in operators, casts, aggregates and window functions. Behind a parameter that is false, it needs EXECUTE too |
-- Class: stricter
CREATE TABLE closed (a int); CREATE ROLE outsider; SET ROLE outsider;
SELECT false AND EXISTS (TABLE closed);
--   PostgreSQL: f
--   ShardDB:    ERROR:  42501

-- | an error in the body of a SQL function whose call no row reaches, such as a schema without USAGE | is raised if the planner tries to inline the body | is not raised |
-- Class: lenient
CREATE SCHEMA shut; CREATE FUNCTION shut.one() RETURNS int RETURN 1; CREATE FUNCTION outer_one() RETURNS int LANGUAGE sql AS 'SELECT shut.one()';
CREATE TABLE t AS SELECT 1 AS k; GRANT SELECT ON t TO PUBLIC; CREATE ROLE passer_by; SET ROLE passer_by;
SELECT CASE WHEN k < 0 THEN outer_one() ELSE 0 END FROM t;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    0

-- | row values in the DETAIL of a violated constraint or check option | are shown for the columns that the role may read | are shown only to roles that may read the whole table |
-- Class: stricter
CREATE TABLE t (a int CHECK (a > 0), b int); CREATE ROLE column_reader; GRANT SELECT (a), INSERT (a) ON t TO column_reader; SET ROLE column_reader;
\set VERBOSITY default
INSERT INTO t (a) VALUES (0);
--   PostgreSQL: ERROR:  new row for relation "t" violates check constraint "t_a_check"
--   PostgreSQL: DETAIL:  Failing row contains (a) = (0).
--   ShardDB:    ERROR:  new row for relation "t" violates check constraint "t_a_check"

-- | a new foreign key, VALIDATE CONSTRAINT of one, or DETACH PARTITION, by the owner under FORCE ROW LEVEL SECURITY | checks only the rows that the policies show | checks all rows |
-- Class: stricter
CREATE ROLE forced_owner; GRANT CREATE ON SCHEMA public TO forced_owner; SET ROLE forced_owner;
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int); INSERT INTO child VALUES (1);
ALTER TABLE child ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES parent;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  23503

-- | row estimates for a table with policies | include the selectivity of the policies, and use statistics only for leakproof operators | may be different |
-- Class: unspecified
CREATE TABLE t (a int, name text); INSERT INTO t SELECT g, 'ann' FROM generate_series(1, 1000) g; ANALYZE t;
ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY half ON t USING (a > 500); CREATE ROLE estimator; GRANT SELECT ON t TO estimator;
CREATE FUNCTION estimate(query text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN plan #>> '{0,Plan,Plan Rows}'; END $$;
SET ROLE estimator;
SELECT estimate($$ SELECT * FROM t WHERE name LIKE '%n' $$);
--   PostgreSQL: 100
--   ShardDB:    50

-- | OWNER TO on another role's relation, in a statement that has a second mistake | reports the missing privilege | may report the second mistake |
-- Class: stricter
CREATE TABLE t (a int); CREATE ROLE stranger; SET ROLE stranger;
ALTER TABLE t OWNER TO nobody;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    ERROR:  42704

-- | predefined roles | has twelve | also has [`pg_read_history`](history.md#read-the-past) |
-- Class: internal
SELECT count(*) FROM pg_roles WHERE rolname = 'pg_read_history';
--   PostgreSQL: 0
--   ShardDB:    1

-- | an unknown role in the text of an `aclitem` | is refused | is accepted |
-- Class: lenient
SELECT 'nobody=r/postgres'::aclitem;
--   PostgreSQL: ERROR:  42704
--   ShardDB:    nobody=r/postgres

-- | files and logs of the server: COPY with a file or PROGRAM, `pg_read_file`, `pg_ls_dir`, `pg_ls_logdir`, `pg_log_backend_memory_contexts` | work for superusers | are refused (0A000, or 42501 for COPY), because a cluster has no single file system. psql's `\copy` works |
-- Class: stricter
SELECT pg_read_file('PG_VERSION', 0, 2);
--   PostgreSQL: 15
--   ShardDB:    ERROR:  0A000
CREATE TABLE t (a int);
COPY t FROM 'PG_VERSION';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42501

-- | CREATE POLICY or DROP OPERATOR without the privilege, in a statement that has a second mistake | reports one of the two errors | may report the other error |
-- Class: stricter
CREATE ROLE dropper; SET ROLE dropper;
DROP OPERATOR + (int, int);
--   PostgreSQL: ERROR:  42501
--   ShardDB:    ERROR:  2BP01

-- | the owner of a subscription who is no longer a superuser | may change the subscription's CONNECTION, and in 18 may refresh it if the publisher asks for a password | may do neither (0A000) |
-- Class: stricter
CREATE ROLE demoted SUPERUSER; SET ROLE demoted; SET client_min_messages = error;
CREATE SUBSCRIPTION orphan CONNECTION 'port=1' PUBLICATION p WITH (connect = false, slot_name = NONE); ALTER ROLE demoted NOSUPERUSER;
ALTER SUBSCRIPTION orphan CONNECTION 'port=2';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
RESET ROLE; DROP SUBSCRIPTION orphan;
