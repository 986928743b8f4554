\set ECHO none
\set QUIET on
\pset format unaligned
\pset tuples_only on
\i /usr/share/postgresql/15/extension/pgtap.sql
CREATE TABLE owners (id int PRIMARY KEY, name text NOT NULL DEFAULT 'x' UNIQUE);
CREATE TABLE pets (owner int REFERENCES owners, weight numeric(4, 1) CHECK (weight > 0));
CREATE INDEX by_name ON owners (id, lower(name));
CREATE POLICY seen ON pets FOR SELECT USING (true);
INSERT INTO owners VALUES (1, 'ann'), (2, 'bob');
CREATE SCHEMA tests;
CREATE FUNCTION tests.setup_pet() RETURNS SETOF text LANGUAGE sql AS $$ INSERT INTO pets VALUES (1, 2) RETURNING pass() $$;
CREATE FUNCTION tests.test_count() RETURNS SETOF text LANGUAGE sql AS $$ SELECT is(count(*), 1::int8) FROM pets $$;
CREATE FUNCTION tests.test_dies() RETURNS SETOF text LANGUAGE plpgsql AS $$ BEGIN RAISE 'dies' USING HINT = 'on purpose'; END $$;
PREPARE names AS SELECT name FROM owners ORDER BY 1;
PREPARE twice AS INSERT INTO owners VALUES (1);
\set ECHO all
BEGIN;
SELECT plan(18);
SELECT is(1, 2), cmp_ok(1, '<', 2);
SELECT tables_are('public'::name, '{owners,toys}'::name[]);
SELECT col_type_is('pets', 'weight', 'numeric(4,1)'), col_default_is('owners', 'name', 'x');
SELECT fk_ok('pets', 'owner', 'owners', 'id'), has_index('owners', 'by_name', ARRAY['id', 'lower(name)']);
SELECT policy_cmd_is('pets', 'seen', 'select'), table_privs_are('pets', 'pg_read_all_data', '{SELECT}'::name[]);
SELECT results_eq('names', ARRAY['ann', 'cid']);
SELECT set_eq('names', $$ VALUES ('bob'), ('ann') $$), bag_has('names', 'SELECT 1'), is_empty('TABLE pets');
SELECT throws_ok('twice', '23505'), lives_ok('names');
SELECT hasnt_function('_pg_index_position'), has_function('lower');
SELECT throws_ok($$ SELECT has_table_privilege('nowhere.t', 'SELECT') $$, '3F000');
SELECT * FROM finish();
ROLLBACK;
SELECT * FROM runtests('tests'::name);
