-- TABLESAMPLE knows the method where this function is in sight.
CREATE FUNCTION system_rows(internal) RETURNS internal VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1 $$;
