-- | a type in `public`, or an extension's comparison or operator class, outside the search path | is not found | may be found |
-- Class: lenient
CREATE TYPE mood AS ENUM ('calm'); SET search_path = '';
SELECT 'calm'::mood;
--   PostgreSQL: ERROR:  42704
--   ShardDB:    calm

-- | a setting that changes while a cursor is open whose condition reads it | applies to the rows that are fetched later | that cursor may keep using the old value |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3); SET app.least = 0; SET enable_indexscan = off; SET enable_bitmapscan = off;
BEGIN; DECLARE c CURSOR FOR SELECT id FROM t WHERE id > current_setting('app.least')::int; MOVE c; SET app.least = 2;
FETCH ALL FROM c;
--   PostgreSQL: 3
--   ShardDB:    2
--   ShardDB:    3
ROLLBACK;

-- | an expression that fails for a row that is not returned | raises the error if the plan computes the expression for that row | does so too, but the plan may be another |
-- Class: unspecified
CREATE TABLE t (a int); INSERT INTO t VALUES (1), (0);
SELECT 1 / a FROM t ORDER BY a DESC LIMIT 1;
--   PostgreSQL: ERROR:  22012
--   ShardDB:    1

-- | a function's name in the context of errors | includes the schema if that was not on the search path at the session's first call | includes the schema if that is not on the search path now |
-- Class: unspecified
CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$ DECLARE context text; BEGIN GET DIAGNOSTICS context = PG_CONTEXT; RETURN context; END $$;
SELECT f(); SET search_path = '';
--   both: PL/pgSQL function f() line 1 at GET DIAGNOSTICS
SELECT public.f();
--   PostgreSQL: PL/pgSQL function f() line 1 at GET DIAGNOSTICS
--   ShardDB:    PL/pgSQL function public.f() line 1 at GET DIAGNOSTICS

-- | a cast behind a constant of CYCLE … TO … DEFAULT, as dumps have it | is refused (42601) | is accepted |
-- Class: lenient
WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n FROM r) CYCLE n SET seen TO 'y'::text DEFAULT 'n'::text USING path SELECT seen FROM r;
--   PostgreSQL: ERROR:  42601
--   ShardDB:    n
--   ShardDB:    y

-- | a qualified name as a column of CREATE INDEX | is refused (42601) | is refused (42P01) |
-- Class: stricter
CREATE TABLE t (a int);
CREATE INDEX ON t (public.a);
--   PostgreSQL: ERROR:  42601
--   ShardDB:    ERROR:  42P01

-- | a regular expression with a quantified anchor, as `^*`, or with white space within `*?` or `(?:` under the flag `x` | is refused (2201B) | is accepted |
-- Class: lenient
SELECT 'a' ~ '^*a';
--   PostgreSQL: ERROR:  2201B
--   ShardDB:    t
SELECT 'a' ~ '(?x)a* ?';
--   PostgreSQL: ERROR:  2201B
--   ShardDB:    t

-- | a regular expression with groups nested more than 250 deep | answers | is refused (2201B) |
-- Class: stricter
SELECT 'a' ~ (repeat('(?:', 300) || 'a' || repeat(')', 300));
--   PostgreSQL: t
--   ShardDB:    ERROR:  2201B

-- | a regular expression whose back references need more than 500 million steps from one position | answers | is refused (54000) |
-- Class: stricter
-- Not shown: it is a matter of time.

-- | errors in constant parts of a query that no row reaches | are raised by the planner | are mostly raised too, but not those of an IMMUTABLE function in PL/pgSQL |
-- Class: lenient
CREATE TABLE t (a int); CREATE FUNCTION fail() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN 1 / 0; END $$;
SELECT 1 / 0 FROM t WHERE false;
--   both: ERROR:  22012
SELECT fail() FROM t;
--   PostgreSQL: ERROR:  22012
--   ShardDB:    (no output)

-- | results that overflow inside PostgreSQL, such as the difference of timestamps 294,000 years apart | returns a number that has wrapped around | raises an error (22008) |
-- Class: stricter
SELECT timestamp '294276-01-01' - timestamp '4713-01-01 BC';
--   PostgreSQL: -104300858 days -08:01:49.551616
--   ShardDB:    ERROR:  22008

-- | a subquery in a grouped query that repeats an expression of GROUP BY, as in `(SELECT a % 5) … GROUP BY a % 5` | is refused (42803) | gets the value of the group |
-- Class: lenient
SELECT (SELECT a % 5) FROM (VALUES (7)) t (a) GROUP BY a % 5;
--   PostgreSQL: ERROR:  42803
--   ShardDB:    2

-- | queries that some of PostgreSQL's plans answer wrongly, such as `(x = ANY (a)) IS NOT NULL` for an empty array behind an outer join, IN between timestamps with and without a zone, or a cached plan under changing policies | may lose or repeat rows | gives the rows that the query asks for |
-- Class: unspecified
CREATE TABLE t (id int, a int[]); CREATE TABLE u (id int, x int); INSERT INTO t VALUES (1, '{}');
SELECT count(*) FROM t LEFT JOIN u USING (id) WHERE (x = ANY (a)) IS NOT NULL;
--   PostgreSQL: 0
--   ShardDB:    1

-- | a new overload of a function that PL/pgSQL has already called in the session | is used once the calling statement is planned again | is used at once |
-- Class: unspecified
CREATE FUNCTION kind(numeric) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'numeric'; END $$;
CREATE FUNCTION caller() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN kind(1); END $$; SELECT caller();
--   both: numeric
CREATE FUNCTION kind(int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN 'int'; END $$;
SELECT caller();
--   PostgreSQL: numeric
--   ShardDB:    int

-- | a STABLE set-returning SQL function that calls a volatile one | is inlined | is not inlined, so it has a line in the context of errors |
-- Class: unspecified
CREATE FUNCTION context() RETURNS text LANGUAGE plpgsql AS $$ DECLARE lines text; BEGIN GET DIAGNOSTICS lines = PG_CONTEXT; RETURN lines; END $$;
CREATE FUNCTION probe() RETURNS SETOF text STABLE LANGUAGE sql AS 'SELECT context()';
SELECT lines LIKE '%probe%' FROM probe() lines;
--   PostgreSQL: f
--   ShardDB:    t

-- | comparison functions called by name, such as `bttextcmp` | may return any negative or positive number | return -1 or 1 for unequal values |
-- Class: unspecified
SELECT btint2cmp(1::int2, 5::int2);
--   PostgreSQL: -4
--   ShardDB:    -1

-- | `satisfies_hash_partition` for a key with a user-defined hash function | calls that function | calls it if the table is given as a constant, as in `'t'::regclass`. Otherwise the call is refused (0A000) |
-- Class: stricter
CREATE FUNCTION own_hash(int, bigint) RETURNS bigint IMMUTABLE RETURN $1;
CREATE OPERATOR CLASS own_ops FOR TYPE int USING hash AS OPERATOR 1 =, FUNCTION 2 own_hash(int, bigint);
CREATE TABLE t (a int) PARTITION BY HASH (a own_ops);
SELECT satisfies_hash_partition(oid, 1, 0, 7) FROM pg_class WHERE relname = 't';
--   PostgreSQL: t
--   ShardDB:    ERROR:  0A000

-- | `ts_headline` of a text in which words of the query occur several times | in version 15, the headline begins at the first occurrence | the headline may begin at a later occurrence, as in version 18 |
-- Class: unspecified
SELECT ts_headline('simple', 'cat one cat two cat dog three four cat five six seven dog', 'cat & dog', 'MinWords=2, MaxWords=6');
--   PostgreSQL: <b>cat</b> one <b>cat</b> two <b>cat</b> <b>dog</b>
--   ShardDB:    <b>cat</b> <b>dog</b>

-- | `query_to_xml` | accepts several queries in one text | accepts only a single query that could be a subquery |
-- Class: stricter
SELECT query_to_xml('SELECT 1 AS a; SELECT 2 AS a', false, true, '') IS NOT NULL;
--   PostgreSQL: t
--   ShardDB:    ERROR:  42601

-- | XPath | has `id()` | has no `id()` |
-- Class: stricter
SELECT xpath('id("a")', '<r><e xml:id="a"/></r>');
--   PostgreSQL: {"<e xml:id=\"a\"/>"}
--   ShardDB:    ERROR:  XX000

-- | `variance` and `stddev` of numbers whose squares exceed the limits of `numeric` | answer | fail (22003) for huge numbers. For tiny ones the result is 0 too, but with fewer decimal places |
-- Class: unspecified
SELECT variance(x) > 0 FROM (VALUES (1e70000), (1e70000 + 1)) t (x);
--   PostgreSQL: t
--   ShardDB:    ERROR:  22003

-- | `hstore` of a NULL row; `pg_input_is_valid` of a malformed `hstore` | the first has NULL for each field, and the second returns false | both raise errors |
-- Class: stricter
CREATE EXTENSION hstore; CREATE TYPE pair AS (a int);
SELECT hstore(NULL::pair);
--   PostgreSQL: "a"=>NULL
--   ShardDB:    ERROR:  42809

-- | `width_bucket` of a float just below the upper bound of a huge interval | returns the last bucket, in version 18 | may return the bucket after the last, as in version 15 |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | `random(min, max)` of `numeric` after `setseed` | gives a repeatable sequence | gives a repeatable sequence too, but with other numbers |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | `=` on a domain over an enum | the operator is not found | works |
-- Class: lenient
CREATE TYPE tone AS ENUM ('red'); CREATE DOMAIN paint AS tone;
SELECT 'red'::paint = 'red'::paint;
--   PostgreSQL: ERROR:  42883
--   ShardDB:    t

-- | a PL/pgSQL function that returns a set of a domain over a composite type | does not check the rows against the domain, and RETURN QUERY takes one column for each field | checks the rows (23514), and RETURN QUERY needs a single column of the domain's type (42804) |
-- Class: stricter
CREATE TYPE pair AS (low int, high int); CREATE DOMAIN rising AS pair CHECK ((VALUE).low <= (VALUE).high);
CREATE FUNCTION f() RETURNS SETOF rising LANGUAGE plpgsql AS $$ BEGIN RETURN NEXT ROW(9, 1); END $$;
SELECT f();
--   PostgreSQL: (9,1)
--   ShardDB:    ERROR:  23514

-- | `.time_tz()` of a timestamp with a zone, in a JSON path function without `_tz` | uses the session's zone, although the function is immutable | is refused (0A000) |
-- Class: stricter
-- Not shown: it needs PostgreSQL 18.

-- | `=` on the shapes of PostGIS, outside the search path | is refused as ambiguous (42725), or compares them as `bytea` | compares two shapes of one type, and is refused otherwise (42883) |
-- Class: stricter, lenient
-- Not shown: it needs PostGIS on both servers.

-- | a plain function that has the name of a built-in aggregate of version 15 | can be called by its name alone | can be called only with its schema. A call without the schema is refused (42883) |
-- Class: stricter
CREATE FUNCTION max(bytea) RETURNS int LANGUAGE sql AS 'SELECT 1';
SELECT max('a'::bytea);
--   PostgreSQL: 1
--   ShardDB:    ERROR:  42883
