CREATE DOMAIN positive AS int NOT NULL DEFAULT 7 CHECK (VALUE > 0);
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY (START 100) PRIMARY KEY, n positive, tag varchar(3) DEFAULT 'new', day date);
COPY t FROM STDIN (DELIMITER '|', ON_ERROR ignore, LOG_VERBOSITY verbose, DEFAULT '\D');
1|1|a|2024-01-01
x|\D|a|\N
2|0|a|\N
3|\N|a|\N
4|1|long|\N
5|1|a|2024-13-01
\D|\D|\D|\N
6|2|\\D|\N
\.
TABLE t ORDER BY id;
-- Only errors of input are skipped
COPY t (id, n) FROM STDIN (DELIMITER '|', ON_ERROR ignore);
7
\.
COPY t (id) FROM STDIN (ON_ERROR ignore);
\N
\.
COPY t (day) FROM STDIN (ON_ERROR ignore, DEFAULT 'D');
D
\.
COPY t (id) FROM STDIN (ON_ERROR ignore, REJECT_LIMIT 1);
8
a
b
\.
-- Into a table that the transaction has emptied, and into partitions
BEGIN;
TRUNCATE t;
COPY t (id) FROM STDIN (ON_ERROR ignore, REJECT_LIMIT 1, DEFAULT '') WHERE id > 8;
8
a

\.
COMMIT;
CREATE TABLE parted (id serial, a text, b text) PARTITION BY LIST (id);
CREATE TABLE part PARTITION OF parted DEFAULT;
\copy parted FROM PROGRAM 'printf "%s\n" D,,\"\" \"D\",a,b' (FORMAT csv, FORCE_NOT_NULL *, FORCE_NULL *, DEFAULT 'D', ON_ERROR ignore, LOG_VERBOSITY silent)
COPY (MERGE INTO parted USING t ON true WHEN MATCHED THEN DELETE RETURNING merge_action(), *) TO STDOUT;
-- The end marker is data in csv, and stands alone in text
\copy parted (a) FROM PROGRAM 'printf "a\r%s\rb\r" "\\."' csv
COPY parted (a) FROM STDIN;
c\.
\.
CREATE MATERIALIZED VIEW kept AS SELECT a FROM parted ORDER BY id WITH NO DATA;
COPY kept TO STDOUT;
REFRESH MATERIALIZED VIEW kept;
COPY kept TO STDOUT;
\set VERBOSITY sqlstate
COPY t TO STDOUT (ON_ERROR stop);
COPY t TO STDOUT (DEFAULT 'D');
COPY t TO STDOUT (FORMAT csv, FORCE_NULL *);
\copy t FROM /dev/null (ON_ERROR skip)
\copy t FROM /dev/null (ON_ERROR ignore, FORMAT binary)
\copy t FROM /dev/null (REJECT_LIMIT 1)
\copy t FROM /dev/null (ON_ERROR ignore, REJECT_LIMIT -1)
\copy t FROM /dev/null (LOG_VERBOSITY loud)
\copy t FROM /dev/null (DEFAULT '\N')
\copy t FROM /dev/null (DEFAULT 'a,b', FORMAT csv)
