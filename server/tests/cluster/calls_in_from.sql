-- A call of each built-in function: whether its value has to be the same each time, and its text.

-- An argument of a type. The values make no call wait or leave anything behind: `A` cannot name a slot.
CREATE FUNCTION argument(type regtype) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  value text;
BEGIN
  type := CASE WHEN type::text ~ '^any.*multirange' THEN 'int4multirange' WHEN type::text ~ '^any.*range' THEN 'int4range'
    WHEN type::text ~ '^any(compatible)?array' THEN 'int[]' WHEN type::text ~ '^"?any' THEN 'int' ELSE type END;
  FOREACH value IN ARRAY ARRAY['A', '0', '{0}', '{}', '2020-01-01', '00:00', '[0,1)', '(0,0)', '((0,0),(1,1))', '0/1', '1:1:', '10.0.0.1'] LOOP
    BEGIN
      EXECUTE format('SELECT %L::%s', value, type);
      RETURN format('%L::%s', value, type);
    EXCEPTION WHEN OTHERS THEN
    END;
  END LOOP;
  RETURN format('NULL::%s', type);
END $$;

CREATE TABLE arguments AS SELECT oid AS type, argument(oid) AS value FROM pg_type
WHERE oid IN (SELECT unnest(proargtypes::oid[]) FROM pg_proc);

-- In FROM, a record without declared columns needs a list of them.
SELECT provolatile = 'i' AND prorettype <> 'record'::regtype,
  format('%s.%I(%s)', pronamespace::regnamespace, proname, (
    SELECT string_agg(CASE WHEN place = pronargs AND provariadic NOT IN (0, '"any"'::regtype) THEN 'VARIADIC ' ELSE '' END || value, ', ' ORDER BY place)
    FROM unnest(proargtypes::oid[]) WITH ORDINALITY AS own (type, place) JOIN arguments USING (type)))
FROM pg_proc p JOIN pg_type result ON result.oid = prorettype
WHERE pronamespace IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace) AND prokind = 'f'
  AND NOT 'internal'::regtype = ANY (proargtypes::oid[])
  AND (typtype <> 'p' OR typname ~ '^(any|void)' OR typname = 'record' AND proallargtypes IS NOT NULL);
