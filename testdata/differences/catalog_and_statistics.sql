-- | statistics views, and the sizes of relations | describe the one server | describe the whole cluster: see [monitoring](monitoring.md#postgresqls-views) |
-- Class: internal
-- Not shown: it needs several nodes.

-- | table locks in `pg_locks` | cover every relation that a transaction uses | cover tables and views, but no indexes. They cover no system catalogs, except that a query of `pg_locks` sees its own lock on that view |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY); CREATE VIEW written AS TABLE t; CREATE VIEW only_read AS TABLE t;
BEGIN; INSERT INTO written VALUES (1); SELECT FROM only_read;
SELECT DISTINCT relname FROM pg_locks JOIN pg_class c ON c.oid = relation WHERE relnamespace = 'public'::regnamespace ORDER BY 1;
--   PostgreSQL: only_read
--   PostgreSQL: t
--   PostgreSQL: t_pkey
--   PostgreSQL: written
--   ShardDB:    only_read
--   ShardDB:    t
--   ShardDB:    written
ROLLBACK;

-- | row estimates in EXPLAIN | – | after ANALYZE, equal PostgreSQL's for conditions and groups on one table. Estimates for joins, and for groups over several partitions, may differ |
-- Class: unspecified
CREATE TABLE t (a int); INSERT INTO t SELECT greatest(g, 900) FROM generate_series(1, 1000) g; ANALYZE t;
CREATE FUNCTION estimate(query text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN plan #>> '{0,Plan,Plan Rows}'; END $$;
SELECT estimate('SELECT * FROM t WHERE a = 900');
--   both: 900
SELECT estimate('SELECT * FROM t JOIN t u USING (a)');
--   PostgreSQL: 810100
--   ShardDB:    9901

-- | writes to `pg_depend`, `pg_database` and other system catalogs | are allowed for superusers | are refused, with [some exceptions](compatibility.md#writes-to-the-catalog) |
-- Class: stricter
DELETE FROM pg_depend WHERE false;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42501

-- | operator classes of extensions | have rows in `pg_amop` and `pg_amproc` | are only in `pg_opclass` and `pg_opfamily` |
-- Class: internal
CREATE EXTENSION pg_trgm;
SELECT count(*) > 0 FROM pg_amop JOIN pg_opclass ON opcfamily = amopfamily WHERE opcname = 'gin_trgm_ops';
--   PostgreSQL: t
--   ShardDB:    f

-- | user-defined operator classes | have a family, and rows in `pg_amop` | have neither, so a dump contains only their functions |
-- Class: internal
CREATE OPERATOR CLASS own_ops FOR TYPE int USING btree AS OPERATOR 1 <, OPERATOR 3 =, FUNCTION 1 btint4cmp(int, int);
SELECT count(*) FROM pg_opfamily WHERE opfname = 'own_ops';
--   PostgreSQL: 1
--   ShardDB:    0

-- | `pg_control_system()` | reads the control file | returns the cluster's identifier, the format numbers of the reported version, and the time at which the node started |
-- Class: internal
-- Not shown: it needs several nodes.

-- | row types of catalogs and internal support functions, under version 18 | have fixed OIDs, and rows in `pg_type` and `pg_proc` | the row types of changed catalogs have OIDs of their own, and `pg_proc` lacks the newer internal support functions |
-- Class: internal
-- Not shown: it needs PostgreSQL 18.

-- | `pg_class.reltoastrelid` | names the TOAST table | is 0, unless the table has `toast.*` parameters. In that case it names a row of `pg_class` that shows them |
-- Class: internal
CREATE TABLE t (a text);
SELECT reltoastrelid = 0 FROM pg_class WHERE relname = 't';
--   PostgreSQL: f
--   ShardDB:    t

-- | `pg_trigger` | also lists the internal triggers of foreign keys | lists only user-defined triggers |
-- Class: internal
CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t);
SELECT count(*) FROM pg_trigger WHERE tgrelid = 't'::regclass;
--   PostgreSQL: 4
--   ShardDB:    0

-- | `pg_rewrite.ev_action` | holds the whole query as a tree | for a view, holds only the list of its columns, with the table columns that they show. For other rules, it holds only the kinds of their statements |
-- Class: internal
CREATE VIEW v AS SELECT 1 AS a;
SELECT ev_action::text LIKE '%:constvalue%' FROM pg_rewrite WHERE ev_class = 'v'::regclass;
--   PostgreSQL: t
--   ShardDB:    f

-- | `pg_attrdef.adbin` | holds the whole expression as a tree | holds the kind of the root node, such as `{CONST` or `{FUNCEXPR`, followed by the text of the expression |
-- Class: internal
CREATE TABLE t (a int DEFAULT 1);
SELECT left(adbin::text, 20) FROM pg_attrdef WHERE adrelid = 't'::regclass;
--   PostgreSQL: {CONST :consttype 23
--   ShardDB:    {CONST :source 1}

-- | CALL in a `BEGIN ATOMIC` body | is refused | is accepted, and is printed as it was written |
-- Class: lenient
CREATE PROCEDURE p() LANGUAGE sql AS '';
CREATE PROCEDURE caller() BEGIN ATOMIC CALL p(); END;
--   PostgreSQL: ERROR:  0A000
--   ShardDB:    (no output)

-- | the constructors of a user's range type | are listed in `pg_proc` | work, but are not listed and have no OIDs. They are renamed with their type, and a dump does not need them |
-- Class: internal
CREATE TYPE floats AS RANGE (subtype = float8);
SELECT floats(1, 2), count(*) FROM pg_proc WHERE proname = 'floats';
--   PostgreSQL: [1,2)|2
--   ShardDB:    [1,2)|0

-- | `\d` of a GiST index with an operator class of an extension | shows its internal key type | shows the column's type, since the index has no keys of that type |
-- Class: internal
CREATE EXTENSION pg_trgm; CREATE TABLE t (a text); CREATE INDEX i ON t USING gist (a gist_trgm_ops);
\d i
--   PostgreSQL: a|gtrgm|yes|a
--   ShardDB:    a|text|yes|a

-- | `amhandler` and `tmpllexize` of an extension's access method or template | name functions in C | are 0 |
-- Class: internal
CREATE EXTENSION bloom;
SELECT amhandler FROM pg_am WHERE amname = 'bloom';
--   PostgreSQL: blhandler
--   ShardDB:    -

-- | the constraint of a constraint trigger on a partitioned table | has a copy for each partition | is listed once |
-- Class: internal
CREATE TABLE t (a int) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT; CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER pass AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION pass();
SELECT count(*) FROM pg_constraint WHERE conname = 'pass';
--   PostgreSQL: 2
--   ShardDB:    1

-- | the generated name of a not-null constraint that another table has too | gets a number as a suffix | gets no suffix |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | the hash partition of an enum's label | depends on the OID of the label | depends on the OID too, but the label has another OID |
-- Class: unspecified
-- Not shown: it depends on OIDs, which vary.

-- | printed definitions | prints them in its own canonical form | may say the same in other words: without the qualifier `"*VALUES*"`, and with other casts of literals in ROW |
-- Class: unspecified
CREATE VIEW v AS VALUES (1, 2) ORDER BY 2 DESC;
SELECT substring(pg_get_viewdef('v') FROM 'ORDER BY.*');
--   PostgreSQL: ORDER BY "*VALUES*".column2 DESC;
--   ShardDB:    ORDER BY column2 DESC;

-- | `citext` in printed definitions | prints the operators of `citext`, such as `~~*` | may print `~~` for ILIKE, and casts a regular expression to `text` |
-- Class: unspecified
CREATE EXTENSION citext; CREATE DOMAIN email AS citext; CREATE TABLE t (c citext, e email);
CREATE VIEW v AS SELECT c ~~* 'o%' AS a, e ~ '^o' AS b FROM t;
SELECT pg_get_viewdef('v');
--   PostgreSQL:  SELECT (t.c ~~* 'o%'::citext) AS a,
--   PostgreSQL:     ((t.e)::citext ~ '^o'::citext) AS b
--   PostgreSQL:    FROM t;
--   ShardDB:     SELECT (t.c ~~* 'o%'::citext) AS a,
--   ShardDB:        ((t.e)::citext ~ '^o'::text) AS b
--   ShardDB:       FROM t;

-- | `pg_restore_relation_stats` and the related functions in a read-only transaction | write the statistics | are refused (25006) |
-- Class: stricter
-- Not shown: it needs PostgreSQL 18.

-- | GRANT ALL on a table, in a session that reports version 15 | includes MAINTAIN from version 17 on | leaves out MAINTAIN, as in version 15 |
-- Class: unspecified
-- Not shown: it needs PostgreSQL 18.

-- | the functions of `pgstattuple`, under row security | count all rows | are refused (42501) |
-- Class: stricter
CREATE EXTENSION pgstattuple; CREATE TABLE t (a int); ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE ROLE scanner IN ROLE pg_stat_scan_tables; GRANT SELECT ON t TO scanner; SET ROLE scanner;
SELECT tuple_count FROM pgstattuple('t');
--   PostgreSQL: 0
--   ShardDB:    ERROR:  42501

-- | `pg_largeobject` for an object with gaps, or after `lo_truncate` at the end of a page | lists the pages of 2 kB that were written | lists all pages of each 16 kB chunk that was written to, and never a page of length zero |
-- Class: internal
SELECT lo_put(lo_create(4713), 5000, 'a');
SELECT count(*) FROM pg_largeobject WHERE loid = 4713;
--   PostgreSQL: 1
--   ShardDB:    3

-- | the schema `sharddb` | – | has views that can be queried. The catalog does not list them, so dumps leave them out |
-- Class: lenient
SELECT count(*) FROM sharddb.nodes;
--   PostgreSQL: ERROR:  42P01
--   ShardDB:    1
SELECT count(*) FROM pg_class WHERE relname = 'nodes';
--   both: 0
