-- One statement a line.
CREATE EXTENSION hstore
CREATE TABLE seeds (id int PRIMARY KEY, other int, note text)
INSERT INTO seeds SELECT g, 60001 - g, md5(g::text) FROM generate_series(1, 60000) g
ANALYZE seeds
CREATE FUNCTION in_sql() RETURNS SETOF text LANGUAGE sql AS 'SELECT repeat(note, 300) FROM seeds'
CREATE FUNCTION in_plpgsql() RETURNS SETOF text LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT repeat(note, 300) FROM seeds; END'
