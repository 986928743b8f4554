CREATE FUNCTION levenshtein(text, text) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.levenshtein"($1, $2) $$;
CREATE FUNCTION levenshtein(text, text, integer, integer, integer) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.levenshtein"($1, $2, $3, $4, $5) $$;
CREATE FUNCTION levenshtein_less_equal(text, text, integer) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.less_equal"($1, $2, $3) $$;
CREATE FUNCTION levenshtein_less_equal(text, text, integer, integer, integer, integer) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.less_equal"($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION metaphone(text, integer) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.metaphone"($1, $2) $$;
CREATE FUNCTION soundex(text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.soundex"($1) $$;
CREATE FUNCTION text_soundex(text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.soundex"($1) $$;
CREATE FUNCTION difference(text, text) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."fuzzystrmatch.difference"($1, $2) $$;
