-- Debian's pg_partman and pgTAP, as extensions.
\set SHOW_CONTEXT never
\pset format unaligned
CREATE SCHEMA partman;
CREATE EXTENSION pg_partman SCHEMA partman;
CREATE EXTENSION pgtap;
SELECT extname, extconfig::regclass[], extcondition FROM pg_extension ORDER BY 1;

CREATE TABLE public.events (id bigint NOT NULL, said text) PARTITION BY RANGE (id);
SELECT partman.create_parent('public.events', 'id', 'native', '100', p_premake := 2);
INSERT INTO events SELECT n, 'event ' || n FROM generate_series(1, 250) n;
UPDATE partman.part_config SET retention = '100', retention_keep_table = false;
CALL partman.run_maintenance_proc();
SELECT * FROM partman.show_partitions('public.events');

SELECT plan(4);
SELECT has_extension('partman', 'pg_partman', 'it is there');
SELECT has_table('public', 'events_p400', 'a partition is made ahead');
SELECT hasnt_table('public', 'events_p0', 'an old one is gone');
SELECT results_eq('SELECT count(*) FROM events', ARRAY[151::bigint], 'with its rows');
SELECT * FROM finish();

DROP FUNCTION partman.show_partitions;
DROP EXTENSION pg_partman, pgtap;
SELECT count(*) FROM pg_proc WHERE pronamespace IN ('partman'::regnamespace, 'public'::regnamespace);
