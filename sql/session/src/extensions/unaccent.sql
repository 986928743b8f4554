CREATE FUNCTION unaccent(text) RETURNS text STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."unaccent.unaccent"($1) $$;
-- There is one dictionary, which has these rules.
CREATE FUNCTION unaccent(regdictionary, text) RETURNS text STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."unaccent.unaccent"($2) $$;
