\connect postgres
SELECT sharddb.install_extension('units', '{units.control,units--1.sql,units--1--2.sql}', ARRAY[
    E'default_version = 1\nrelocatable = true',
    $$CREATE TABLE units (name text PRIMARY KEY, metres numeric); SELECT pg_extension_config_dump('units', '')$$,
    $$ALTER TABLE units ADD symbol text$$]);
CREATE TABLESPACE archive LOCATION '';
CREATE ROLE surveyor;
CREATE DATABASE atlas;
\connect atlas
CREATE EXTENSION units;
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION postgis;
CREATE EXTENSION postgres_fdw;
CREATE EXTENSION unaccent;
INSERT INTO units VALUES ('mile', 1609.344);

CREATE TABLE places (id int PRIMARY KEY, name citext, shape geometry(Point, 4326), spot geography, notes text) TABLESPACE archive;
INSERT INTO places SELECT g, 'Café ' || g, p, p FROM generate_series(1, 300) g, ST_SetSRID(ST_MakePoint(g % 20, g / 20), 4326) p;
UPDATE places SET notes = repeat('out of line ', 5000) WHERE id = 1;
CREATE INDEX places_shape ON places USING gist (shape);
CREATE INDEX places_spot ON places USING gist (spot);
CREATE INDEX places_trigrams ON places USING gist ((name::text) gist_trgm_ops (siglen = 32));
CREATE FUNCTION plain(regdictionary, text) RETURNS text IMMUTABLE STRICT LANGUAGE c AS '$libdir/unaccent', 'unaccent_dict';
CREATE VIEW seventh AS SELECT id, plain('unaccent', name) FROM places WHERE name = 'CAFé 7' COLLATE "C";
CREATE AGGREGATE largest(int) (SFUNC = int4larger, STYPE = int, SORTOP = >);

-- The rows keep their former key, although one of its columns is gone.
CREATE TABLE visits (place int, day int, guests int, PRIMARY KEY (place, day));
INSERT INTO visits SELECT g % 10, g, g FROM generate_series(1, 100) g;
ALTER TABLE visits DROP COLUMN day;
ALTER TABLE visits SET (expire_after = '1 day');

CREATE SERVER legacy FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname 'legacy');
CREATE USER MAPPING FOR surveyor SERVER legacy OPTIONS (user 'reports');
CREATE FOREIGN TABLE old_places (id int OPTIONS (column_name 'no')) SERVER legacy;

REVOKE USAGE ON TYPE places FROM PUBLIC;
GRANT SELECT (rolname) ON pg_authid TO surveyor;
ANALYZE places, visits;
