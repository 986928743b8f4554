-- | privileges for system columns | by column | `ctid` and `xmin` are made of the row's values, so they need SELECT on all columns. The others need no privilege of their own. GRANT accepts their names, without effect |
-- Class: wrong
CREATE TABLE t (a int, b int); CREATE ROLE place_reader; GRANT SELECT (a, ctid) ON t TO place_reader; SET ROLE place_reader;
SELECT count(ctid) FROM t;
--   PostgreSQL: 0
--   ShardDB:    ERROR:  42501
SELECT count(tableoid) FROM t;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    0

-- | EXECUTE on a function in an unread column of a view that has a set-returning function or GROUP BY an expression, or in an exclusion constraint's predicate that the session has used before; privileges for a function or subquery behind a constant that is false | are not needed | are needed |
-- Class: stricter
CREATE FUNCTION closed(int) RETURNS int LANGUAGE sql STABLE AS 'SELECT $1'; REVOKE ALL ON FUNCTION closed FROM PUBLIC;
CREATE VIEW v AS SELECT generate_series(1, 1) AS a, closed(2) AS b; CREATE ROLE outsider; GRANT SELECT ON v TO outsider; SET ROLE outsider;
SELECT a FROM v;
--   PostgreSQL: 1
--   ShardDB:    ERROR:  42501

-- | `current_user` in the statement that calls `set_config('role', …)` | is the new role | is the old role |
-- Class: wrong
CREATE ROLE next_role;
SELECT set_config('role', 'next_role', true), current_user;
--   PostgreSQL: next_role|next_role
--   ShardDB:    next_role|postgres

-- | USAGE on the schema of a type in a SQL function that is inlined into a check, an index or another stored expression | is needed | is not checked |
-- Class: lenient
CREATE SCHEMA closed; CREATE DOMAIN closed.number AS int; CREATE ROLE inliner;
CREATE FUNCTION same(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1::closed.number + 0';
CREATE DOMAIN small AS int CHECK (same(VALUE) < 9); SET ROLE inliner;
SELECT 7::small;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    7

-- | USAGE on a type that only an expression of a view, default, constraint, index or policy names | is needed in 18 | is not checked |
-- Class: lenient
-- Not shown: it needs PostgreSQL 18.

-- | values in the DETAIL of a broken constraint or check option | are told as far as the role may read the columns | are told to roles that may read the whole table |
-- Class: stricter
CREATE TABLE t (a int CHECK (a > 0), b int); CREATE ROLE column_reader; GRANT SELECT (a), INSERT (a) ON t TO column_reader; SET ROLE column_reader;
\set VERBOSITY default
INSERT INTO t (a) VALUES (0);
--   PostgreSQL: ERROR:  new row for relation "t" violates check constraint "t_a_check"
--   PostgreSQL: DETAIL:  Failing row contains (a) = (0).
--   ShardDB:    ERROR:  new row for relation "t" violates check constraint "t_a_check"

-- | a new foreign key, or VALIDATE CONSTRAINT of one, by the owner under FORCE ROW LEVEL SECURITY; DETACH PARTITION likewise | checks the rows that the policies show | checks all rows |
-- Class: stricter
CREATE ROLE forced_owner; GRANT CREATE ON SCHEMA public TO forced_owner; SET ROLE forced_owner;
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int); INSERT INTO child VALUES (1);
ALTER TABLE child ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES parent;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  23503

-- | row estimates for a table with policies | count the policies; statistics serve leakproof operators only | may differ |
-- Class: unspecified
CREATE TABLE t (a int, name text); INSERT INTO t SELECT g, 'ann' FROM generate_series(1, 1000) g; ANALYZE t;
ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY half ON t USING (a > 500); CREATE ROLE estimator; GRANT SELECT ON t TO estimator;
CREATE FUNCTION estimate(query text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN plan #>> '{0,Plan,Plan Rows}'; END $$;
SET ROLE estimator;
SELECT estimate($$ SELECT * FROM t WHERE name LIKE '%n' $$);
--   PostgreSQL: 100
--   ShardDB:    50

-- | installing or updating `bloom`, `earthdistance`, `moddatetime`, `pg_stat_statements` or `pgstattuple` | needs a superuser | needs CREATE on the database, like all extensions but `pg_cron` |
-- Class: lenient
CREATE ROLE installer; GRANT CREATE ON DATABASE postgres TO installer; GRANT CREATE ON SCHEMA public TO installer; SET ROLE installer;
CREATE EXTENSION moddatetime;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    (no output)

-- | the members of an extension that an ordinary role has installed | belong to a superuser, so SET SCHEMA is refused | follow the extension, which its owner may move |
-- Class: lenient
CREATE ROLE mover; GRANT CREATE ON DATABASE postgres TO mover; GRANT CREATE ON SCHEMA public TO mover; SET ROLE mover;
CREATE EXTENSION fuzzystrmatch; CREATE SCHEMA moved;
ALTER EXTENSION fuzzystrmatch SET SCHEMA moved;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    (no output)
DROP EXTENSION fuzzystrmatch;

-- | OWNER TO on another role's relation, in a statement that has a second mistake | tells of the missing right | may tell of the mistake |
-- Class: stricter
CREATE TABLE t (a int); CREATE ROLE stranger; SET ROLE stranger;
ALTER TABLE t OWNER TO nobody;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    ERROR:  42704

-- | predefined roles | twelve | also [`pg_read_history`](operations.md#read-the-past) |
-- Class: internal
SELECT count(*) FROM pg_roles WHERE rolname = 'pg_read_history';
--   PostgreSQL: 0
--   ShardDB:    1

-- | an unknown role in the text of an `aclitem` | is refused | is accepted |
-- Class: lenient
SELECT 'nobody=r/postgres'::aclitem;
--   PostgreSQL: ERROR:  42704
--   ShardDB:    nobody=r/postgres

-- | default privileges in `pg_shdepend` | are listed | are not |
-- Class: wrong
CREATE ROLE by_default; ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO by_default;
SELECT count(*) FROM pg_shdepend WHERE refobjid = 'by_default'::regrole;
--   PostgreSQL: 1
--   ShardDB:    0

-- | files and logs of the server: COPY with a file or PROGRAM, `pg_read_file`, `pg_ls_dir`, `pg_ls_waldir`, `pg_log_backend_memory_contexts` | for superusers | are refused (0A000, COPY with 42501): a table is on several nodes. psql's `\copy` works |
-- Class: stricter
SELECT pg_read_file('PG_VERSION', 0, 2);
--   PostgreSQL: 15
--   ShardDB:    ERROR:  0A000
CREATE TABLE t (a int);
COPY t FROM 'PG_VERSION';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42501

-- | CREATE TYPE of a shell; ENABLE or DISABLE TRIGGER ALL on a table with a deferrable key; a function's SET of an unknown parameter with a dot | need a superuser | need none |
-- Class: lenient
CREATE ROLE shell_maker; GRANT CREATE ON SCHEMA public TO shell_maker; SET ROLE shell_maker;
CREATE TYPE size;
--   PostgreSQL: ERROR:  42501
--   ShardDB:    (no output)

-- | CREATE POLICY or DROP OPERATOR without the right, in a statement that has a second mistake | tells of one of them | may tell of the other |
-- Class: stricter
CREATE ROLE dropper; SET ROLE dropper;
DROP OPERATOR + (int, int);
--   PostgreSQL: ERROR:  42501
--   ShardDB:    ERROR:  2BP01

-- | a subscription's owner who is no superuser any more | cannot turn `password_required` off | can; `password_required` has no effect |
-- Class: wrong
-- Not shown: PostgreSQL 15 lacks the option.
