-- Texts by keys.
CREATE TYPE hstore;

CREATE FUNCTION hstore_in(cstring) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::hstore $$;
CREATE FUNCTION hstore_out(hstore) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION hstore_recv(internal) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT NULL::hstore $$;
CREATE FUNCTION hstore_send(hstore) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.send"($1) $$;
CREATE FUNCTION hstore_version_diag(hstore) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 0 $$;

CREATE FUNCTION fetchval(hstore, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.fetchval"($1, $2) $$;
CREATE FUNCTION slice_array(hstore, text[]) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.slice_array"($1, $2) $$;
CREATE FUNCTION slice(hstore, text[]) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.slice"($1, $2) $$;
CREATE FUNCTION isexists(hstore, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.exist"($1, $2) $$;
CREATE FUNCTION exist(hstore, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.exist"($1, $2) $$;
CREATE FUNCTION exists_any(hstore, text[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.exists_any"($1, $2) $$;
CREATE FUNCTION exists_all(hstore, text[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.exists_all"($1, $2) $$;
CREATE FUNCTION isdefined(hstore, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.defined"($1, $2) $$;
CREATE FUNCTION defined(hstore, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.defined"($1, $2) $$;
CREATE FUNCTION delete(hstore, text) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.delete"($1, $2) $$;
CREATE FUNCTION delete(hstore, text[]) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.delete"($1, $2) $$;
CREATE FUNCTION delete(hstore, hstore) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.delete"($1, $2) $$;
CREATE FUNCTION hs_concat(hstore, hstore) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.concat"($1, $2) $$;
CREATE FUNCTION hs_contains(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.contains"($1, $2) $$;
CREATE FUNCTION hs_contained(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.contains"($2, $1) $$;
CREATE FUNCTION tconvert(text, text) RETURNS hstore IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hstore"($1, $2) $$;
CREATE FUNCTION hstore(text, text) RETURNS hstore IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hstore"($1, $2) $$;
CREATE FUNCTION hstore(text[], text[]) RETURNS hstore IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hstore"($1, $2) $$;
CREATE FUNCTION hstore(text[]) RETURNS hstore IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hstore"($1) $$;
CREATE FUNCTION hstore(record) RETURNS hstore IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hstore"($1) $$;
CREATE FUNCTION hstore_to_json(hstore) RETURNS json IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_json"($1) $$;
CREATE FUNCTION hstore_to_json_loose(hstore) RETURNS json IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_json_loose"($1) $$;
CREATE FUNCTION hstore_to_jsonb(hstore) RETURNS jsonb IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_jsonb"($1) $$;
CREATE FUNCTION hstore_to_jsonb_loose(hstore) RETURNS jsonb IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_jsonb_loose"($1) $$;
CREATE FUNCTION hstore_to_array(hstore) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_array"($1) $$;
CREATE FUNCTION hstore_to_matrix(hstore) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.to_matrix"($1) $$;
CREATE FUNCTION akeys(hstore) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.akeys"($1) $$;
CREATE FUNCTION avals(hstore) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.avals"($1) $$;
CREATE FUNCTION skeys(hstore) RETURNS SETOF text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.skeys"($1) $$;
CREATE FUNCTION svals(hstore) RETURNS SETOF text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.svals"($1) $$;
CREATE FUNCTION each(IN hs hstore, OUT key text, OUT value text) RETURNS SETOF record
IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."hstore.each"($1) $$;
CREATE FUNCTION populate_record(anyelement, hstore) RETURNS anyelement IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.populate"($1, $2) $$;

CREATE FUNCTION hstore_eq(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) = 0 $$;
CREATE FUNCTION hstore_ne(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) <> 0 $$;
CREATE FUNCTION hstore_gt(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) > 0 $$;
CREATE FUNCTION hstore_ge(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) >= 0 $$;
CREATE FUNCTION hstore_lt(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) < 0 $$;
CREATE FUNCTION hstore_le(hstore, hstore) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) <= 0 $$;
CREATE FUNCTION hstore_cmp(hstore, hstore) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.cmp"($1, $2) $$;
CREATE FUNCTION hstore_hash(hstore) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hash"($1) $$;
CREATE FUNCTION hstore_hash_extended(hstore, bigint) RETURNS bigint IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."hstore.hashextended"($1, $2) $$;

CREATE CAST (text[] AS hstore) WITH FUNCTION hstore(text[]);
CREATE CAST (hstore AS json) WITH FUNCTION hstore_to_json(hstore);
CREATE CAST (hstore AS jsonb) WITH FUNCTION hstore_to_jsonb(hstore);

CREATE OPERATOR -> (LEFTARG = hstore, RIGHTARG = text, FUNCTION = fetchval);
CREATE OPERATOR -> (LEFTARG = hstore, RIGHTARG = text[], FUNCTION = slice_array);
CREATE OPERATOR ? (LEFTARG = hstore, RIGHTARG = text, FUNCTION = exist);
CREATE OPERATOR ?| (LEFTARG = hstore, RIGHTARG = text[], FUNCTION = exists_any);
CREATE OPERATOR ?& (LEFTARG = hstore, RIGHTARG = text[], FUNCTION = exists_all);
CREATE OPERATOR - (LEFTARG = hstore, RIGHTARG = text, FUNCTION = delete);
CREATE OPERATOR - (LEFTARG = hstore, RIGHTARG = text[], FUNCTION = delete);
CREATE OPERATOR - (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = delete);
CREATE OPERATOR || (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hs_concat);
CREATE OPERATOR @> (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hs_contains);
CREATE OPERATOR <@ (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hs_contained, COMMUTATOR = @>);
CREATE OPERATOR %% (RIGHTARG = hstore, FUNCTION = hstore_to_array);
CREATE OPERATOR %# (RIGHTARG = hstore, FUNCTION = hstore_to_matrix);
CREATE OPERATOR #= (LEFTARG = anyelement, RIGHTARG = hstore, FUNCTION = populate_record);
CREATE OPERATOR = (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_eq, COMMUTATOR = =, HASHES, MERGES);
CREATE OPERATOR <> (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_ne, COMMUTATOR = <>, NEGATOR = =);
CREATE OPERATOR #<# (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_lt);
CREATE OPERATOR #># (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_gt, COMMUTATOR = #<#);
CREATE OPERATOR #<=# (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_le, NEGATOR = #>#);
CREATE OPERATOR #>=# (LEFTARG = hstore, RIGHTARG = hstore, FUNCTION = hstore_ge, COMMUTATOR = #<=#, NEGATOR = #<#);
