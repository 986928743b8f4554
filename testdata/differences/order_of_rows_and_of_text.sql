-- | locales of the C library, such as `en_US.UTF-8` | sorts as the C library of its machine does | sorts as ICU does for that language and country. Letters, accents and case sort alike. Spaces and punctuation have another order, and are never ignored: `New York` comes before `Newark`, whereas glibc 2.36 puts it after |
-- Class: unspecified
-- Not shown: it needs the machine's locales.

-- | a subquery that is a key of grouping sets and appears twice in the select list | version 15 computes the second copy even for sets without that key. Version 18 has corrected that | both copies are NULL for those sets, as in 18 |
-- Class: unspecified
SELECT (SELECT a), (SELECT a) FROM (VALUES (1)) t (a) GROUP BY GROUPING SETS (((SELECT a)), (a)) ORDER BY 1;
--   PostgreSQL: 1|NULL
--   PostgreSQL: NULL|1
--   ShardDB:    1|1
--   ShardDB:    NULL|NULL

-- | `ORDER BY … USING` | takes the operators of any btree family | takes `<`, `>`, `~<~` and `~>~`; others are refused (42809) |
-- Class: stricter
SELECT r FROM (VALUES (ROW(2)), (ROW(1))) t (r) ORDER BY r USING *<;
--   PostgreSQL: (1)
--   PostgreSQL: (2)
--   ShardDB:    ERROR:  42809

-- | `citext` in a Turkish or Azerbaijani locale | works | is refused (0A000) |
-- Class: stricter
CREATE DATABASE turkish TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'tr';
\connect turkish
CREATE EXTENSION citext;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
\connect postgres

-- | `citext` in a locale of ICU | folds `İ` and a final `Σ` as ICU's `lower` does | folds each letter without regard to its neighbours, as PostgreSQL does in the locales of the C library |
-- Class: unspecified
CREATE DATABASE greek TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'el';
\connect greek
CREATE EXTENSION citext;
SELECT 'ΟΔΟΣ'::citext = 'οδος'::citext;
--   PostgreSQL: t
--   ShardDB:    f
\connect postgres

-- | ICU's options `kb`, `kr` and `va` | work | are refused (0A000) |
-- Class: stricter
CREATE COLLATION backwards (provider = icu, locale = 'fr-u-kb-true');
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a range type with a `subtype_opclass` other than the default | orders the bounds by that class | is refused (0A000) |
-- Class: stricter
CREATE TYPE texts AS RANGE (subtype = text, subtype_opclass = text_pattern_ops);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a range type over `text` with the collation of a locale | works | is refused (0A000) |
-- Class: stricter
CREATE TYPE texts AS RANGE (subtype = text, collation = "en-x-icu");
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a btree index on `jsonb`, in a database with a locale | is sorted by the locale | is sorted by bytes, so it serves only equality |
-- Class: unspecified
CREATE DATABASE english TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en';
\connect english
CREATE TABLE t (doc jsonb); CREATE INDEX ON t (doc); SET enable_seqscan = off;
EXPLAIN (COSTS OFF) SELECT * FROM t ORDER BY doc \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Index Only Scan
--   ShardDB:    Seq Scan
\connect postgres

-- | COLLATE on an attribute of a composite type | works | is refused (0A000), unless it means the database's own collation |
-- Class: stricter
CREATE TYPE named AS (name text COLLATE "en-x-icu");
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | a nondeterministic collation in an exclusion constraint, in a hash partition key, or in a referenced column but not in the referencing one | works | is refused (0A000) |
-- Class: stricter
CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE TABLE t (a text COLLATE nocase, EXCLUDE (a WITH =));
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
CREATE TABLE u (a text COLLATE nocase) PARTITION BY HASH (a);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
CREATE TABLE parent (a text COLLATE nocase PRIMARY KEY);
CREATE TABLE child (a text REFERENCES parent);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | the order of rows without ORDER BY | mostly the order of insertion, but updated rows move | the order of the primary key. A table without a primary key returns the rows that one node has inserted in their order of insertion, and `ctid` follows that order too. A large result from several ranges may come in any order |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (2), (3), (1);
SELECT * FROM t;
--   PostgreSQL: 2
--   PostgreSQL: 3
--   PostgreSQL: 1
--   ShardDB:    1
--   ShardDB:    2
--   ShardDB:    3

-- | results that depend on the physical order of rows: ties in ORDER BY, also in windows and aggregates, and which of two source rows with the same key ON CONFLICT DO NOTHING keeps | follow its physical order | follow its own physical order |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, rank int); INSERT INTO t VALUES (2, 0), (3, 0), (1, 0);
SELECT id FROM t ORDER BY rank;
--   PostgreSQL: 2
--   PostgreSQL: 3
--   PostgreSQL: 1
--   ShardDB:    1
--   ShardDB:    2
--   ShardDB:    3

-- | the last digits of `sum`, `avg` and similar aggregates of floats | depend on the order of the rows, and on the parts of a parallel plan | depend on its own order of rows. A table with several ranges is summed range by range |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, x float8); INSERT INTO t VALUES (3, 0.3), (2, 0.2), (1, 0.1);
SELECT sum(x) FROM t;
--   PostgreSQL: 0.6
--   ShardDB:    0.6000000000000001

-- | TABLESAMPLE … REPEATABLE | picks the same rows for a seed until the table changes | does so too, but picks other rows than PostgreSQL |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 10);
SELECT array_agg(id ORDER BY id) FROM t TABLESAMPLE BERNOULLI (50) REPEATABLE (1);
--   PostgreSQL: {2,3,4,9,10}
--   ShardDB:    {2,4,7,9}

-- | TABLESAMPLE SYSTEM | reads only the chosen pages | reads only the chosen [blocks](design/storage.md#sampling) for samples of up to 75 %, and so does SYSTEM_ROWS. It may read all rows with REPEATABLE, under a policy, in a backward scan, or after the transaction has written to the table |
-- Class: internal
-- Not shown: it is a matter of time.

-- | a hash partition key of a `reg…` type, `xid8`, a multirange or `citext` | works | is refused (42704); write an expression, such as `(c::oid)` or `(lower(c::text))` |
-- Class: stricter
CREATE TABLE t (c regclass) PARTITION BY HASH (c);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42704
CREATE TABLE u (c regclass) PARTITION BY HASH ((c::oid));

-- | an index on `citext` with `text_ops`, or a unique one with `text_pattern_ops` | compares as `text` | is refused (0A000); index `(c::text)` instead |
-- Class: stricter
CREATE EXTENSION citext;
CREATE TABLE t (c citext);
CREATE UNIQUE INDEX ON t (c text_pattern_ops);
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
