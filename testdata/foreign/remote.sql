-- What only PostgreSQL has. Both servers read it through a connection.
CREATE SCHEMA remote
CREATE TYPE remote.mood AS ENUM ('sad', 'glad')
CREATE TABLE remote.item (id int PRIMARY KEY, name text NOT NULL COLLATE "C", code char(4), price numeric(8, 2) DEFAULT 1.5, weight float4, ratio float8, day date, at timestamptz, plain timestamp, span interval, tags text[], doc jsonb, raw bytea, is_new bool, twice int GENERATED ALWAYS AS (id * 2) STORED)
INSERT INTO remote.item SELECT g, 'it''s \ ' || g, nullif(g % 5, 0), g / 8.0, g / 10.0, 1::float8 / g, '2026-01-01'::date + g % 40, '2026-01-01 UTC'::timestamptz + g * interval '1 hour', '2026-01-01'::timestamp + g * interval '1 hour', interval '-1 day' + g * interval '1 min', ARRAY['a', NULL, 'ü'], jsonb_build_object('g', g), int4send(g), g % 2 = 0 FROM generate_series(1, 3000) g
CREATE TABLE remote."Odd ""name" ("select" int, "a'b\" text)
INSERT INTO remote."Odd ""name" VALUES (1, 'x'), (NULL, '')
CREATE TABLE remote.nothing ()
INSERT INTO remote.nothing DEFAULT VALUES
CREATE TABLE remote.parted (a int) PARTITION BY LIST (a)
CREATE TABLE remote.part PARTITION OF remote.parted DEFAULT
CREATE VIEW remote.failing AS SELECT 1 / (g - 500) AS a FROM generate_series(1, 600) g

CREATE SCHEMA typed
CREATE TABLE typed.feeling AS SELECT 'glad'::remote.mood AS mood
CREATE VIEW typed.gaps AS SELECT NULL::text AS a
CREATE VIEW typed.long AS SELECT generate_series(1, 5000) AS id
CREATE ROLE reader LOGIN
GRANT USAGE ON SCHEMA remote TO reader
GRANT SELECT ON remote.nothing TO reader
