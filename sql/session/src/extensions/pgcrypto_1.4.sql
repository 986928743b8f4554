-- Our ciphers have no such mode.
CREATE FUNCTION fips_mode() RETURNS boolean STRICT PARALLEL SAFE LANGUAGE sql AS $$ SELECT false $$;
