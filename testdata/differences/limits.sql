-- | what a transaction writes | is bounded by the disk | the same, but [some writes are held in memory](operations.md#large-transactions), up to 1 GiB |
-- Class: stricter
CREATE TABLE t (id int PRIMARY KEY, pad text); INSERT INTO t SELECT generate_series(5000, 1, -1), repeat('x', 1000);
SET sharddb.transaction_spill_bytes = '100kB'; SET sharddb.transaction_bytes_max = '3MB';
UPDATE t SET id = id + 1;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  53200
UPDATE t SET pad = upper(pad);

-- | memory | each session has a process, and no limit covers all | all sessions of a node share one [budget](operations.md#memory); the largest taker gets 53200, which no handler of PL/pgSQL catches |
-- Class: stricter
-- Not shown: it needs too much memory for a test.

-- | largest row | 1 GB a value | 256 MiB a [large value](schema_design.md#large-values), 32 MiB for the rest of its row, and 500 MiB together; more is refused (54000) |
-- Class: stricter
-- Not shown: it needs too much memory for a test.

-- | largest key of an index | 2,704 bytes, compressed | 64 KiB as stored; a larger one is refused (54000) |
-- Class: stricter, lenient
CREATE TABLE t (a text PRIMARY KEY);
INSERT INTO t SELECT string_agg(md5(g::text), '') FROM generate_series(1, 200) g;
--   PostgreSQL: ERROR:  54000
--   ShardDB:    (no output)
INSERT INTO t SELECT repeat('x', 70000);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  54000

-- | largest array | 134,217,727 elements, or 1 GB | 26,843,545 elements |
-- Class: stricter
SELECT cardinality(array_fill(NULL::bool, ARRAY[26843546]));
--   PostgreSQL: 26843546
--   ShardDB:    ERROR:  54000

-- | XML | entities expand to about 10 MB | the same; more is refused (54000), as are tens of thousands of attributes on one element, thousands of namespaces in scope, and over 30 prefixes without a namespace |
-- Class: stricter
SELECT string_agg(format('xmlns:n%s="u:%s"', g, g), ' ') AS namespaces FROM generate_series(1, 5000) g \gset
SELECT xml_is_well_formed('<a ' || :'namespaces' || '>' || repeat('<b xmlns:x="u:x"/>', 5000) || '</a>');
--   PostgreSQL: t
--   ShardDB:    ERROR:  54000

-- | deep statements and values | are refused (54001) when the stack is full | are refused (54001) beyond 158 levels of parentheses or subqueries, 100 of conditions of domains, 64 of defaults of parameters, 8,000 operators in a row (with or without parentheses around each step; without them AND and OR do not count), 1,000 levels of `jsonb`, and 256 of stored arrays and records |
-- Class: stricter
SELECT 'SELECT ' || repeat('abs(', 200) || '1' || repeat(')', 200) \gexec
--   PostgreSQL: 1
--   ShardDB:    ERROR:  54001
SELECT length((repeat('[', 1100) || repeat(']', 1100))::jsonb::text);
--   PostgreSQL: 2200
--   ShardDB:    ERROR:  54001

-- | copies of NOT MATERIALIZED queries in a statement | as many as fit into memory | 5,000. Beyond that they are materialized, so they read all their rows, and may fail on one that no reader wants |
-- Class: stricter
-- Not shown: it needs too much memory for a test.
