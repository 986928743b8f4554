-- A trigger that sets the column which its argument names to the time of the transaction.
CREATE FUNCTION moddatetime() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
  found_type pg_catalog.regtype;
BEGIN
  IF TG_LEVEL <> 'ROW' THEN
    RAISE internal_error USING MESSAGE = 'moddatetime: must be fired for row';
  ELSIF TG_WHEN <> 'BEFORE' THEN
    RAISE internal_error USING MESSAGE = 'moddatetime: must be fired before event';
  ELSIF TG_OP <> 'UPDATE' THEN
    RAISE internal_error USING MESSAGE = 'moddatetime: cannot process ' || TG_OP || ' events';
  ELSIF TG_NARGS <> 1 THEN
    RAISE internal_error USING MESSAGE = pg_catalog.format('moddatetime (%s): A single argument was expected', TG_TABLE_NAME);
  END IF;

  SELECT atttypid INTO found_type FROM pg_catalog.pg_attribute WHERE attrelid = TG_RELID AND attname = TG_ARGV[0]::name AND attnum > 0;
  IF found_type IS NULL THEN
    RAISE triggered_action_exception USING MESSAGE = pg_catalog.format('"%s" has no attribute "%s"', TG_TABLE_NAME, TG_ARGV[0]);
  ELSIF found_type NOT IN ('pg_catalog.timestamp'::regtype, 'pg_catalog.timestamptz'::regtype) THEN
    RAISE triggered_action_exception
      USING MESSAGE = pg_catalog.format('attribute "%s" of "%s" must be type TIMESTAMP or TIMESTAMPTZ', TG_ARGV[0], TG_TABLE_NAME);
  END IF;
  RETURN pg_catalog.jsonb_populate_record(NEW, pg_catalog.jsonb_build_object(TG_ARGV[0], pg_catalog.now()));
END $$;
