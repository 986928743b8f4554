-- Definitions without bindings, and values as text.
CREATE FUNCTION is_code(t text) RETURNS bool LANGUAGE sql IMMUTABLE AS $$ SELECT t <> '' $$;
CREATE DOMAIN code AS text CHECK (is_code(VALUE));
CREATE TYPE pair AS (x int, y int);
CREATE TABLE t (id int CONSTRAINT positive CHECK (id > 0), tags int[]);
INSERT INTO t VALUES (1, '{1,2}');
ALTER TABLE t ADD c code DEFAULT 'x', ADD p pair DEFAULT '(1,2)';
ALTER TABLE t ALTER p DROP DEFAULT;
CREATE VIEW older AS SELECT cardinality(tags) FROM t;
CREATE VIEW changed AS SELECT ARRAY[tags]::text[], 'a'::char(2) IN ('a '::text, 'b') FROM t;

CREATE DATABASE plain;
CREATE DATABASE german TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de';
\c plain
\i letters.sql
\c german
\i letters.sql
