CREATE TABLE note (id serial PRIMARY KEY, length feet, is_standard bool NOT NULL DEFAULT false, secret text);
CREATE TABLE history (version text, seen text);
INSERT INTO note (length, is_standard) SELECT n, true FROM generate_series(1, 3) n;
SELECT pg_catalog.pg_extension_config_dump('note', '');
SELECT pg_catalog.pg_extension_config_dump('note_id_seq', '');
SELECT pg_catalog.pg_extension_config_dump('note', 'WHERE NOT is_standard');

INSERT INTO history VALUES ('1.0', concat_ws(' ', current_user, '@extowner@', current_setting('search_path'), 'MODULE_PATHNAME'));
CREATE FUNCTION notes() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN count(*) FROM @extschema@.note; END';
CREATE FUNCTION unchecked() RETURNS int LANGUAGE sql AS 'SELECT a FROM nowhere';
DO $$BEGIN
  RAISE NOTICE 'not shown';
  RAISE WARNING 'shown';
  EXECUTE 'CREATE VIEW standard AS SELECT id FROM note WHERE is_standard';
END$$;

GRANT SELECT ON history TO PUBLIC;
GRANT SELECT (id, length) ON note TO PUBLIC;
REVOKE EXECUTE ON FUNCTION unchecked FROM PUBLIC;
