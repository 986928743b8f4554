-- What all cases share. Their own objects are in the schema `s`.
CREATE EXTENSION citext;
CREATE EXTENSION btree_gist;
CREATE EXTENSION pg_trgm;
CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN label AS text COLLATE "en-x-icu";
CREATE TYPE size AS ENUM ('small', 'large');
CREATE FUNCTION size_of(int) RETURNS size IMMUTABLE STRICT LANGUAGE sql AS $$ SELECT CASE WHEN $1 < 5 THEN 'small' ELSE 'large' END::public.size $$;
CREATE CAST (int AS size) WITH FUNCTION size_of AS ASSIGNMENT;
CREATE FUNCTION weight(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 % 7; END';
CREATE FUNCTION weight(bigint) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 % 5; END';
CREATE FUNCTION weight(varchar) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN length($1); END';
CREATE FUNCTION weight(text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN ascii($1); END';
CREATE FUNCTION year_of(timestamp) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN extract(year FROM $1); END';
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
SET search_path = s, public;
SET TimeZone = 'UTC';
SET jit = off;
