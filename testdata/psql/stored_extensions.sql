-- The extensions of testdata/extensions.
\set SHOW_CONTEXT never
\pset format unaligned
CREATE ROLE maker;
CREATE SCHEMA app AUTHORIZATION maker;
CREATE SCHEMA other AUTHORIZATION maker;
CREATE SCHEMA "it's";
CREATE VIEW members AS SELECT extname, pg_describe_object(classid, objid, objsubid) AS member
  FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE deptype = 'e' AND extname <> ALL ('{plpgsql,citext}') ORDER BY 1, 2;
CREATE VIEW made AS SELECT extname, extowner::regrole, extnamespace::regnamespace, extrelocatable, extversion, extconfig::regclass[], extcondition
  FROM pg_extension ORDER BY 1;
GRANT SELECT ON members, made TO PUBLIC;
SELECT * FROM pg_available_extensions WHERE name IN ('units', 'notes', 'homebound', 'faulty') ORDER BY 1;
SELECT * FROM pg_available_extension_versions WHERE name IN ('units', 'notes', 'homebound') ORDER BY 1, 2;
SELECT * FROM pg_extension_update_paths('notes') ORDER BY 1, 2;

-- Names, versions and requirements.
CREATE EXTENSION "a--b";
CREATE EXTENSION units VERSION '../1.0';
CREATE EXTENSION units VERSION '3';
CREATE EXTENSION faulty;
CREATE EXTENSION notes;
CREATE EXTENSION hen CASCADE;
CREATE EXTENSION notes SCHEMA "it's" CASCADE;
SELECT pg_extension_config_dump('made', '');

-- A script that fails leaves nothing, and takes over nothing.
CREATE FUNCTION planted() RETURNS int RETURN 0;
CREATE TABLE planted ();
CREATE VIEW planted_view AS SELECT 0 AS a;
CREATE EXTENSION faulty VERSION commit;
CREATE EXTENSION faulty VERSION nested;
CREATE EXTENSION faulty VERSION replace;
CREATE EXTENSION faulty VERSION view;
CREATE EXTENSION faulty VERSION skip;
CREATE EXTENSION faulty VERSION dump;
CREATE EXTENSION faulty VERSION rows;
CREATE EXTENSION faulty VERSION drop;
CREATE TABLE half ();
TABLE members;

-- An ordinary role.
SET ROLE maker;
CREATE EXTENSION units;
CREATE EXTENSION units SCHEMA other;
CREATE EXTENSION notes SCHEMA app VERSION '1.0';
RESET ROLE;
GRANT CREATE ON DATABASE stored_extensions TO maker;
SET ROLE maker;
CREATE EXTENSION homebound;
BEGIN;
CREATE EXTENSION notes SCHEMA app VERSION '1.0';
SELECT current_user, current_setting('search_path'), current_setting('client_min_messages'), current_setting('check_function_bodies');
COMMIT;
TABLE made;
TABLE members;
TABLE app.history;
SELECT secret FROM app.note;
SELECT relname, relowner::regrole FROM pg_class WHERE relname IN ('note', 'names') ORDER BY 1;
SELECT pg_describe_object(classoid, objoid, objsubid), initprivs FROM pg_init_privs WHERE privtype = 'e' ORDER BY 1;
SELECT name, OPERATOR(other.###) 2, ROW(1, 2)::other.pair::int FROM other.names;

-- Updates.
ALTER EXTENSION notes UPDATE;
CREATE EXTENSION citext SCHEMA other;
ALTER EXTENSION notes UPDATE;
ALTER EXTENSION notes UPDATE;
ALTER EXTENSION notes UPDATE TO '1.0';
TABLE app.history;
ALTER EXTENSION units UPDATE TO '1.1';
SELECT name, other.inches(2) FROM other.names;
DROP VIEW other.names;
DROP EXTENSION units;
ALTER EXTENSION notes SET SCHEMA other;
ALTER EXTENSION units SET SCHEMA app;
TABLE made;
TABLE members;

-- ADD and DROP.
CREATE TABLE app.own (k int);
ALTER EXTENSION units ADD TABLE planted;
ALTER EXTENSION units ADD VIEW app.own;
ALTER EXTENSION units ADD SCHEMA app;
ALTER EXTENSION units DROP TABLE app.own;
ALTER EXTENSION units ADD TABLE app.own;
ALTER EXTENSION notes ADD TABLE app.own;
DROP TABLE app.own;
ALTER EXTENSION units ADD SCHEMA other;
ALTER EXTENSION units SET SCHEMA other;
ALTER EXTENSION units DROP SCHEMA other;
ALTER EXTENSION units DROP CAST (app.pair AS int);
ALTER EXTENSION units DROP OPERATOR app.### (NONE, int);
ALTER EXTENSION units DROP FUNCTION app.total(app.pair);
ALTER EXTENSION units DROP TYPE app.pair;
RESET ROLE;
ALTER EXTENSION notes DROP SEQUENCE app.note_id_seq;
TABLE made;
TABLE members;
ALTER EXTENSION notes ADD SEQUENCE app.note_id_seq;
ALTER EXTENSION units ADD TABLE planted;
ALTER EXTENSION units SET SCHEMA other;
DROP EXTENSION notes;
DROP EXTENSION units;
DROP EXTENSION units CASCADE;

-- A schema of its own, and what event triggers are told.
CREATE FUNCTION public.tell() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN
  RAISE WARNING '%: %', tg_tag, (SELECT string_agg(object_identity || ' ' || in_extension, ', ') FROM pg_event_trigger_ddl_commands());
END$$;
CREATE EXTENSION homebound SCHEMA app;
CREATE SCHEMA home;
CREATE EVENT TRIGGER tell ON ddl_command_end EXECUTE FUNCTION tell();
CREATE EXTENSION homebound;
ALTER EVENT TRIGGER tell DISABLE;
ALTER EXTENSION homebound ADD EVENT TRIGGER tell;
SELECT classid::regclass FROM pg_depend WHERE deptype = 'e' AND refobjid = (SELECT oid FROM pg_extension WHERE extname = 'homebound')
  AND classid = 'pg_event_trigger'::regclass;
ALTER EXTENSION homebound DROP EVENT TRIGGER tell;
DROP EVENT TRIGGER tell;
DROP SCHEMA home CASCADE;
CREATE EXTENSION homebound;
SELECT home.address();
TABLE members;
DROP EXTENSION homebound;
SELECT nspname FROM pg_namespace WHERE nspname IN ('home', 'annex');

-- The same from nothing.
DROP EXTENSION citext;
CREATE EXTENSION notes CASCADE;
TABLE history;
TABLE made;
