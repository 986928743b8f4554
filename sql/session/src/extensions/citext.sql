-- Texts that are compared without case.
CREATE TYPE citext;

CREATE FUNCTION citextin(cstring) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text $$;
CREATE FUNCTION citextout(citext) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION citextrecv(internal) RETURNS citext STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT NULL::pg_catalog.text $$;
CREATE FUNCTION citextsend(citext) RETURNS bytea STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.textsend($1::pg_catalog.text) $$;

CREATE FUNCTION citext(character) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text $$;
CREATE FUNCTION citext(boolean) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text $$;
CREATE FUNCTION citext(inet) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text $$;

CREATE CAST (citext AS text) WITHOUT FUNCTION AS IMPLICIT;
CREATE CAST (citext AS varchar) WITHOUT FUNCTION AS IMPLICIT;
CREATE CAST (citext AS bpchar) WITHOUT FUNCTION AS ASSIGNMENT;
CREATE CAST (text AS citext) WITHOUT FUNCTION AS ASSIGNMENT;
CREATE CAST (varchar AS citext) WITHOUT FUNCTION AS ASSIGNMENT;
CREATE CAST (bpchar AS citext) WITH FUNCTION citext(character) AS ASSIGNMENT;
CREATE CAST (boolean AS citext) WITH FUNCTION citext(boolean) AS ASSIGNMENT;
CREATE CAST (inet AS citext) WITH FUNCTION citext(inet) AS ASSIGNMENT;

-- Operators compare by the type itself; these are their functions.
CREATE FUNCTION citext_eq(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) = pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_ne(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) <> pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_lt(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) < pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_le(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) <= pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_gt(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) > pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_ge(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) >= pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_cmp(citext, citext) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.bttextcmp(pg_catalog.lower($1::pg_catalog.text), pg_catalog.lower($2::pg_catalog.text)) $$;
CREATE FUNCTION citext_hash(citext) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.hashtext(pg_catalog.lower($1::pg_catalog.text)) $$;
CREATE FUNCTION citext_hash_extended(citext, bigint) RETURNS bigint
IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.hashtextextended(pg_catalog.lower($1::pg_catalog.text), $2) $$;
CREATE FUNCTION citext_smaller(citext, citext) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN pg_catalog.lower($1::pg_catalog.text) < pg_catalog.lower($2::pg_catalog.text) THEN $1 ELSE $2 END $$;
CREATE FUNCTION citext_larger(citext, citext) RETURNS citext IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN pg_catalog.lower($1::pg_catalog.text) > pg_catalog.lower($2::pg_catalog.text) THEN $1 ELSE $2 END $$;
CREATE FUNCTION citext_pattern_lt(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) < pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_pattern_le(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) <= pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_pattern_gt(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) > pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_pattern_ge(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.lower($1::pg_catalog.text) >= pg_catalog.lower($2::pg_catalog.text) $$;
CREATE FUNCTION citext_pattern_cmp(citext, citext) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.bttextcmp(pg_catalog.lower($1::pg_catalog.text), pg_catalog.lower($2::pg_catalog.text)) $$;

CREATE OPERATOR = (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_eq, COMMUTATOR = =, HASHES, MERGES);
CREATE OPERATOR <> (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_ne, COMMUTATOR = <>, NEGATOR = =);
CREATE OPERATOR < (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_lt);
CREATE OPERATOR > (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_gt, COMMUTATOR = <);
CREATE OPERATOR <= (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_le, NEGATOR = >);
CREATE OPERATOR >= (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_ge, COMMUTATOR = <=, NEGATOR = <);
CREATE OPERATOR ~<~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_pattern_lt);
CREATE OPERATOR ~>~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_pattern_gt, COMMUTATOR = ~<~);
CREATE OPERATOR ~<=~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_pattern_le, NEGATOR = ~>~);
CREATE OPERATOR ~>=~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = citext_pattern_ge, COMMUTATOR = ~<=~, NEGATOR = ~<~);

-- Patterns, without case too.
CREATE FUNCTION texticlike(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text ILIKE $2::pg_catalog.text $$;
CREATE FUNCTION texticlike(citext, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text ILIKE $2 $$;
CREATE FUNCTION texticnlike(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text NOT ILIKE $2::pg_catalog.text $$;
CREATE FUNCTION texticnlike(citext, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text NOT ILIKE $2 $$;
CREATE FUNCTION texticregexeq(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text ~* $2::pg_catalog.text $$;
CREATE FUNCTION texticregexeq(citext, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text ~* $2 $$;
CREATE FUNCTION texticregexne(citext, citext) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text !~* $2::pg_catalog.text $$;
CREATE FUNCTION texticregexne(citext, text) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text !~* $2 $$;

CREATE OPERATOR ~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticregexeq);
CREATE OPERATOR ~* (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticregexeq);
CREATE OPERATOR !~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticregexne, NEGATOR = ~);
CREATE OPERATOR !~* (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticregexne, NEGATOR = ~*);
CREATE OPERATOR ~~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticlike);
CREATE OPERATOR ~~* (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticlike);
CREATE OPERATOR !~~ (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticnlike, NEGATOR = ~~);
CREATE OPERATOR !~~* (LEFTARG = citext, RIGHTARG = citext, FUNCTION = texticnlike, NEGATOR = ~~*);
CREATE OPERATOR ~ (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticregexeq);
CREATE OPERATOR ~* (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticregexeq);
CREATE OPERATOR !~ (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticregexne, NEGATOR = ~);
CREATE OPERATOR !~* (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticregexne, NEGATOR = ~*);
CREATE OPERATOR ~~ (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticlike);
CREATE OPERATOR ~~* (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticlike);
CREATE OPERATOR !~~ (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticnlike, NEGATOR = ~~);
CREATE OPERATOR !~~* (LEFTARG = citext, RIGHTARG = text, FUNCTION = texticnlike, NEGATOR = ~~*);

-- Functions of texts. A flag `c` asks for case after all.
CREATE FUNCTION regexp_match(citext, citext) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_match($1::pg_catalog.text, $2::pg_catalog.text, 'i') $$;
CREATE FUNCTION regexp_match(citext, citext, text) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_match($1::pg_catalog.text, $2::pg_catalog.text,
  CASE WHEN $3 LIKE '%c%' THEN $3 ELSE $3 || 'i' END) $$;
CREATE FUNCTION regexp_matches(citext, citext) RETURNS SETOF text[] IMMUTABLE STRICT PARALLEL SAFE ROWS 1 LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_matches($1::pg_catalog.text, $2::pg_catalog.text, 'i') $$;
CREATE FUNCTION regexp_matches(citext, citext, text) RETURNS SETOF text[] IMMUTABLE STRICT PARALLEL SAFE ROWS 10 LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_matches($1::pg_catalog.text, $2::pg_catalog.text,
  CASE WHEN $3 LIKE '%c%' THEN $3 ELSE $3 || 'i' END) $$;
CREATE FUNCTION regexp_replace(citext, citext, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_replace($1::pg_catalog.text, $2::pg_catalog.text, $3, 'i') $$;
CREATE FUNCTION regexp_replace(citext, citext, text, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_replace($1::pg_catalog.text, $2::pg_catalog.text, $3,
  CASE WHEN $4 LIKE '%c%' THEN $4 ELSE $4 || 'i' END) $$;
CREATE FUNCTION regexp_split_to_array(citext, citext) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_split_to_array($1::pg_catalog.text, $2::pg_catalog.text, 'i') $$;
CREATE FUNCTION regexp_split_to_array(citext, citext, text) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_split_to_array($1::pg_catalog.text, $2::pg_catalog.text,
  CASE WHEN $3 LIKE '%c%' THEN $3 ELSE $3 || 'i' END) $$;
CREATE FUNCTION regexp_split_to_table(citext, citext) RETURNS SETOF text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_split_to_table($1::pg_catalog.text, $2::pg_catalog.text, 'i') $$;
CREATE FUNCTION regexp_split_to_table(citext, citext, text) RETURNS SETOF text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_split_to_table($1::pg_catalog.text, $2::pg_catalog.text,
  CASE WHEN $3 LIKE '%c%' THEN $3 ELSE $3 || 'i' END) $$;
CREATE FUNCTION strpos(citext, citext) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.strpos(pg_catalog.lower($1::pg_catalog.text), pg_catalog.lower($2::pg_catalog.text)) $$;
CREATE FUNCTION replace(citext, citext, citext) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.regexp_replace($1::pg_catalog.text,
  pg_catalog.regexp_replace($2::pg_catalog.text, '([^a-zA-Z_0-9])', '\\\1', 'g'), $3::pg_catalog.text, 'gi') $$;
CREATE FUNCTION split_part(citext, citext, integer) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT (pg_catalog.regexp_split_to_array($1::pg_catalog.text,
  pg_catalog.regexp_replace($2::pg_catalog.text, '([^a-zA-Z_0-9])', '\\\1', 'g'), 'i'))[$3] $$;
CREATE FUNCTION translate(citext, citext, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.translate(pg_catalog.translate($1::pg_catalog.text,
  pg_catalog.lower($2::pg_catalog.text), $3), pg_catalog.upper($2::pg_catalog.text), $3) $$;
