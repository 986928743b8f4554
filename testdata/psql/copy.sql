-- COPY with data. Recorded from PostgreSQL 15.
CREATE TABLE t (id serial, a int, b text DEFAULT 'none', c text);

-- Rows for which a condition is true; it reads columns that the data lacks, too.
COPY t (a, c) FROM stdin WHERE a > 1 AND b = 'none' AND t.c <> 'x';
1	one
2	two
3	x
4	\N
5	five
\.
COPY t (a) FROM stdin (FORMAT csv, HEADER) WHERE a % 2 = 0;
a
6
7
8
\.
SELECT a, b, c FROM t ORDER BY a;
\set VERBOSITY sqlstate
COPY t (a) FROM stdin WHERE nope > 1;
COPY t (a) TO stdout WHERE a > 1;
\set VERBOSITY default

-- The rows that a trigger leaves out do not count.
CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.a = 20 THEN RETURN NULL; END IF; RETURN NEW; END $$;
CREATE TRIGGER skip BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION skip();
COPY t (a) FROM stdin;
20
21
\.
COPY t (a) FROM stdin WHERE a > 22;
22
23
\.

-- NULL in csv: quoted or not, by column.
CREATE TABLE n (a text, b text, c text, d text);
COPY n FROM stdin (FORMAT csv, FORCE_NOT_NULL (b, d), FORCE_NULL (c, d));
,,,
"","","",""
x,"y",z,
\.
\pset null NULL
SELECT * FROM n;
COPY n TO stdout (FORMAT csv, FORCE_QUOTE (a), NULL '-');

-- Options and columns that do not go together.
CREATE TABLE g (a text, b text, c text GENERATED ALWAYS AS (a) STORED);
COPY g (a) FROM stdin (FORMAT csv, FORCE_NOT_NULL (b));
COPY g (a) FROM stdin (FORMAT csv, FORCE_NULL (nope));
COPY g (a) TO stdout (FORMAT csv, FORCE_QUOTE (b));
COPY g (a, c) TO stdout;
COPY g (a, c) FROM stdin;
COPY g (a) FROM stdin (FORCE_NULL (a));
COPY g (a) FROM stdin (FORMAT csv, FORCE_QUOTE (a));
COPY g (a) TO stdout (FORMAT csv, FORCE_NULL (a));
COPY g (a) TO stdout (FORCE_QUOTE (a));
COPY g (a) TO stdout (DELIMITER ',', NULL 'a,b');
COPY g (a) TO stdout (FORMAT csv, NULL '"');

-- Constraints of EXCLUDE are checked.
CREATE TABLE e (a int, EXCLUDE (a WITH =));
COPY e FROM stdin;
1
1
\.
SELECT count(*) FROM e;

-- A read-only transaction may fill temporary tables alone.
CREATE TEMP TABLE own (a int);
BEGIN READ ONLY;
COPY own FROM stdin;
1
\.
COPY e FROM stdin;
ROLLBACK;

-- Texts in other character sets than UTF-8: here each byte is a character.
SET client_encoding = 'LATIN1';
SHOW client_encoding;
CREATE TABLE letters (a text);
INSERT INTO letters VALUES ('é');
SELECT a, length(a) AS "é" FROM letters;
SELECT 'é'::int;
SELECT chr(8364);
COPY letters TO stdout;
COPY letters FROM stdin;
ü
\.
RESET client_encoding;
SELECT a, length(a) FROM letters;
COPY letters FROM stdin (FORMAT csv, ENCODING 'windows-1252');
ö,
\.
COPY letters FROM stdin (FORMAT csv, ENCODING 'windows-1252');
ö
\.
SELECT a, length(a) FROM letters;
COPY letters TO stdout (ENCODING 'latin1');
COPY (SELECT '€') TO stdout (ENCODING 'latin1');

-- The first line says how all lines end.
RESET client_encoding;
CREATE TABLE ends (a int, b text);
\copy ends from program 'printf "a,b\r1,x\r2,\"y\rz\"\r"' csv header
\copy ends from program 'printf "3,x\r\n4,\"y\nz\"\r\n5,x"' csv
\copy ends from program 'printf "6\tx\r7\ty\\\\\rz\r\\\\.\r8\tx\r"'
\copy ends from program 'printf "9\tx\r\n10\ty\\\\.\r\n11\tx\r\n"'
\copy ends from program 'printf "12,\351\r13,\350\r"' (format csv, encoding 'latin1')
SELECT a, to_json(b) FROM ends ORDER BY a;
\copy ends from program 'printf "1\tx\n2\tx\r\n"'
\copy ends from program 'printf "1\tx\r\n2\tx\n"'
\copy ends from program 'printf "1\tx\r\n2\tx\r3\tx\r\n"'
\copy ends from program 'printf "1\tx\r2\tx\r\n"'
\copy ends from program 'printf "1,x\n2,x\r\n"' csv
\copy ends from program 'printf "1,x\r2,x\n"' csv
\copy ends from program 'printf "1\tx\r\n\\\\.\n"'
\copy ends from program 'printf "1\tx\n\\\\.\r\n"'
\copy ends from program 'printf "1\tx\n\\\\.x\n"'
\copy ends from program 'printf "1,x\n\\\\.x\n"' csv

-- Errors name their line; line ends in quotes count.
\copy ends from program 'printf "1,x\n2,\"y\nz\"\nthree,x\n"' csv
\copy ends from program 'printf "1,x\n2,\377\n"' csv
\copy ends from program 'printf "1,x\r2,\201\r"' (format csv, encoding 'windows-1252')
\copy ends (a) from program 'printf "PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0\0\1\0\0\0\5abcde"' binary
\copy ends (a) from program 'printf "PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0\0\1\0\0\0\4\0\0\0\77\377\377more"' binary
SELECT count(*) AS behind_the_trailer FROM ends WHERE a = 63;
CREATE TABLE keyed (id int PRIMARY KEY, u int UNIQUE);
CREATE TABLE checked (id int PRIMARY KEY CHECK (id > 0));
INSERT INTO keyed VALUES (1, 1);
INSERT INTO checked VALUES (1);
COPY keyed FROM stdin;
5	5
1	6
7	7
\.
COPY keyed FROM stdin (FORMAT csv, HEADER);
id,u
5,5
6,6
7,5
8,8
\.
BEGIN;
COPY keyed FROM stdin;
5	5
6	1
7	7
\.
ROLLBACK;
COPY checked FROM stdin;
5
1
7
\.
\copy keyed (id) from program 'seq 2 30000; echo 1; seq 30001 60000'
\copy keyed (id) from program 'seq 2 60000; echo 17; echo 60001'
BEGIN;
TRUNCATE keyed;
\copy keyed (id) from program 'seq 2 60000; echo 17; echo 60001'
ROLLBACK;

-- A function that a row calls comes first in the context.
CREATE FUNCTION fails(int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
CREATE TABLE calling (a int CHECK (fails(a)));
COPY calling FROM stdin;
1
\.

-- A row may refer to one that comes later.
CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree);
COPY tree FROM stdin;
1	2
2	\N
\.

-- A backslash at the very end is dropped.
\copy ends from program 'printf "20\tx\134"'
SELECT b FROM ends WHERE a = 20;

-- Foreign keys are checked after the last row, of few rows and of many.
CREATE TABLE owner (id int PRIMARY KEY, region int, UNIQUE (id, region));
INSERT INTO owner SELECT g, g % 3 FROM generate_series(1, 30000) g;
CREATE TABLE owned (id serial PRIMARY KEY, owner int8 DEFAULT 1 REFERENCES owner);
\copy owned (owner) from program 'seq 1 30000; seq 1 30000'
\copy owned (owner) from program 'seq 1 30000; seq 2 30001'
\copy owned (id) from program 'seq 200001 200010'
COPY owned FROM stdin;
300001	\N
300002	0
\.
COPY owned FROM stdin;
300001	0
1	1
\.
BEGIN;
INSERT INTO owner VALUES (30001, 0);
\copy owned (owner) from program 'seq 1 30001'
DELETE FROM owner WHERE id = 30001;
ROLLBACK;
SELECT count(*), sum(owner) FROM owned;
CREATE TABLE paired (owner int, region int, FOREIGN KEY (region, owner) REFERENCES owner (region, id) MATCH FULL);
COPY paired FROM stdin;
4	1
\N	\N
\.
COPY paired FROM stdin;
4	2
\.
COPY paired FROM stdin;
4	\N
\.
CREATE TABLE later (owner int REFERENCES owner DEFERRABLE);
COPY later FROM stdin;
0
\.
BEGIN;
SET CONSTRAINTS ALL DEFERRED;
COPY later FROM stdin;
0
\.
INSERT INTO owner VALUES (0, 0);
COMMIT;
SET session_replication_role = replica;
COPY later FROM stdin;
-1
\.
RESET session_replication_role;
SELECT (SELECT count(*) FROM paired), (SELECT count(*) FROM later);
