\connect postgres
CREATE DATABASE market LOCALE 'C' TEMPLATE template0;
\connect market

-- The collation C maps only ASCII letters, and French words have PostgreSQL's stems.
CREATE TABLE stalls (id int PRIMARY KEY, name text, area box, stock smallint);
INSERT INTO stalls SELECT g, 'Étal de dentelles ' || g, box(point(g % 20, g / 20), point(g % 20 + g % 3, g / 20 + 0.5)), g FROM generate_series(1, 300) g;
CREATE UNIQUE INDEX stalls_name ON stalls (lower(name));
CREATE INDEX stalls_words ON stalls USING gin (to_tsvector('french', name));
CREATE INDEX stalls_area ON stalls USING gist (area);
CREATE INDEX stalls_stock ON stalls (stock);

-- Older rows keep their narrow integers.
ALTER TABLE stalls ALTER stock TYPE bigint;
UPDATE stalls SET stock = 5000000000 + id WHERE id % 100 = 0;

-- No row expires before the trigger exists.
CREATE TABLE offers (id int PRIMARY KEY, ends timestamptz) WITH (expire_column = ends, expire_awaits = 'trigger public.offers.archive');
INSERT INTO offers VALUES (1, '2020-01-01');

SELECT lo_from_bytea(70001, 'a plan of the stalls');
COMMENT ON LARGE OBJECT 70001 IS 'north is up';

-- The ids of a committed and of an aborted transaction.
CREATE TABLE outcomes (id xid8);
INSERT INTO outcomes VALUES (pg_current_xact_id());
BEGIN;
SELECT pg_current_xact_id() AS aborted \gset
ROLLBACK;
INSERT INTO outcomes VALUES (:'aborted');
SELECT pg_xact_status(id) FROM outcomes;

CREATE TABLE sales (id int PRIMARY KEY, stall int);
SELECT pg_create_logical_replication_slot('as_text', 'test_decoding');
SELECT pg_create_logical_replication_slot('as_json', 'wal2json');
BEGIN;
INSERT INTO sales VALUES (1, 7), (2, 8);
SELECT pg_logical_emit_message(true, 'till', 'counted');
COMMIT;
SELECT pg_logical_emit_message(false, 'bell', 'closing');

CREATE SUBSCRIPTION prices CONNECTION 'dbname=wholesale' PUBLICATION prices WITH (connect = false);
ALTER SUBSCRIPTION prices SET (hold_lsn = '0/16B3748');
