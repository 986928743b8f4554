-- | the size of a transaction's writes | is limited only by the disk | is limited by the disk too, but [some kinds of writes are held in memory](resources.md#large-transactions), and fail beyond 1 GiB |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, pad text); INSERT INTO t SELECT generate_series(5000, 1, -1), repeat('x', 1000);
SET sharddb.transaction_spill_bytes = '100kB'; SET sharddb.transaction_bytes_max = '3MB';
UPDATE t SET id = id + 1;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  53200
UPDATE t SET pad = upper(pad);

-- | the memory of sessions | each session has its own process, and no limit covers all of them | all sessions of a node share one [budget](resources.md#memory). When it is used up, the session that holds the most gets 53200, which no PL/pgSQL handler catches |
-- Class: stricter
-- Not shown: it needs too much memory for a test.

-- | the largest row | each value can have 1 GB | each [large value](schema_design.md#large-values) can have 256 MiB, the rest of the row 32 MiB, and the whole row 500 MiB. A larger row is refused (54000) |
-- Class: stricter
-- Not shown: it needs too much memory for a test.

-- | the largest key of an index | 2,704 bytes after compression | 64 KiB as stored; a larger one is refused (54000) |
-- Class: stricter, lenient
CREATE TABLE t (a text PRIMARY KEY);
INSERT INTO t SELECT string_agg(md5(g::text), '') FROM generate_series(1, 200) g;
--   PostgreSQL: ERROR:  54000
--   ShardDB:    (no output)
INSERT INTO t SELECT repeat('x', 70000);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  54000

-- | the largest array | 134,217,727 elements, or 1 GB | 26,843,545 elements |
-- Class: stricter
SELECT cardinality(array_fill(NULL::bool, ARRAY[26843546]));
--   PostgreSQL: 26843546
--   ShardDB:    ERROR:  54000

-- | the size of XML documents | entities may expand to about 10 MB | has the same limit, and refuses more (54000). It also refuses tens of thousands of attributes on one element, thousands of namespaces in scope, and over 30 prefixes without a namespace |
-- Class: stricter
SELECT string_agg(format('xmlns:n%s="u:%s"', g, g), ' ') AS namespaces FROM generate_series(1, 5000) g \gset
SELECT xml_is_well_formed('<a ' || :'namespaces' || '>' || repeat('<b xmlns:x="u:x"/>', 5000) || '</a>');
--   PostgreSQL: t
--   ShardDB:    ERROR:  54000

-- | deeply nested statements and values | are refused (54001) when the stack is full | are refused (54001) beyond these depths: 158 levels of parentheses or subqueries, 100 of domain constraints, 64 of parameter defaults, 1,000 of `jsonb`, and 256 of stored arrays and records. A chain can have 8,000 operators, in which AND and OR count only if each step is in parentheses |
-- Class: stricter
SELECT 'SELECT ' || repeat('abs(', 200) || '1' || repeat(')', 200) \gexec
--   PostgreSQL: 1
--   ShardDB:    ERROR:  54001
SELECT length((repeat('[', 1100) || repeat(']', 1100))::jsonb::text);
--   PostgreSQL: 2200
--   ShardDB:    ERROR:  54001

-- | the number of times that NOT MATERIALIZED queries are inlined into one statement | as many as fit into memory | 5,000. Further ones are materialized, so they read all their rows, and may fail on a row that the statement does not need |
-- Class: stricter
-- Not shown: it needs too much memory for a test.
