CREATE FUNCTION isn_weak() RETURNS boolean STABLE STRICT LANGUAGE sql
AS $$ SELECT coalesce(nullif(pg_catalog.current_setting('isn.weak', true), '')::boolean, false) $$;
CREATE FUNCTION isn_weak(boolean) RETURNS boolean STRICT LANGUAGE sql
AS $$ SELECT pg_catalog.set_config('isn.weak', CASE WHEN $1 THEN 'on' ELSE 'off' END, false)::boolean $$;
