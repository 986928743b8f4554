CREATE DOMAIN lo AS pg_catalog.oid;
CREATE FUNCTION lo_oid(lo) RETURNS pg_catalog.oid IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql AS 'SELECT $1::pg_catalog.oid';

-- A trigger that removes the large object in the column which its argument names, when the row lets go of it.
CREATE FUNCTION lo_manage() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
  former pg_catalog.oid;
BEGIN
  IF TG_LEVEL <> 'ROW' THEN
    RAISE internal_error USING MESSAGE = TG_NAME || ': must be fired for row';
  ELSIF TG_NARGS = 0 THEN
    RAISE internal_error USING MESSAGE = TG_NAME || ': no column name provided in the trigger definition';
  ELSIF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute WHERE attrelid = TG_RELID AND attname = TG_ARGV[0]::name AND attnum > 0) THEN
    RAISE internal_error USING MESSAGE = pg_catalog.format('%s: column "%s" does not exist', TG_NAME, TG_ARGV[0]);
  END IF;

  former := pg_catalog.to_jsonb(OLD) ->> TG_ARGV[0];
  IF former IS DISTINCT FROM (pg_catalog.to_jsonb(NEW) ->> TG_ARGV[0])::pg_catalog.oid THEN
    PERFORM pg_catalog.lo_unlink(former);
  END IF;
  IF TG_OP = 'DELETE' THEN
    RETURN OLD;
  END IF;
  RETURN NEW;
END $$;
