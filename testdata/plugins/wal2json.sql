\i setup.sql
\i tables.sql
SELECT slot_name FROM pg_create_logical_replication_slot('s', 'wal2json');
\c - - - :second
\i changes.sql
\c - - - :third
SELECT peek();
SELECT peek('format-version', '2');
SET client_min_messages = error;
SELECT peek('include-pk', '1', 'include-typmod', '0', 'include-type-oids', '1', 'filter-tables', 'public.keyed');
SELECT peek('format-version', '2', 'include-pk', '1', 'include-not-null', '1', 'include-default', '1', 'include-transaction', '0',
    'add-tables', '*.indexed , public.keyless,public.nothing');

-- Choices of tables and actions
SELECT peek('format-version', '2', 'include-transaction', '0', 'add-tables', 'Other\ one.a\.b');
SELECT peek('format-version', '2', 'include-transaction', '0', 'filter-tables', 'public.*', 'filter-origins', '0, 1');
SELECT peek('format-version', '2', 'include-transaction', '0', 'actions', 'truncate, delete', 'filter-tables', '*.whole');
SELECT peek('actions', 'update', 'add-tables', 'public.whole');
SELECT count(*) FROM peek('format-version', '2', 'actions', '', 'add-tables', '');
CALL consume();

-- Each option in both formats, alone and with all others
BEGIN;
INSERT INTO keyed (cost) VALUES (1.5);
UPDATE keyed SET id = 2;
DELETE FROM keyed;
COMMIT;
\set options '{include-xids,include-timestamp,include-origin,include-lsn,include-type-oids,include-domain-data-type,include-column-positions,include-not-null,include-default,include-pk}'
SELECT option, peek('format-version', format, option, 'on', 'actions', 'update', 'include-transaction', 'off')
FROM unnest('{1,2}'::text[]) format, unnest(:'options'::text[]) option ORDER BY format, option;
SELECT option, peek('format-version', format, option, 'off', 'actions', 'update', 'include-transaction', 'off', 'include-pk', 'on',
    'include-not-null', 'on', 'include-domain-data-type', 'on')
FROM unnest('{1,2}'::text[]) format, unnest('{include-schemas,include-types,include-typmod}'::text[]) option ORDER BY format, option;
SELECT array_agg(word ORDER BY option, at) AS all_on
FROM unnest(:'options'::text[]) option, unnest(ARRAY[option, 'on']) WITH ORDINALITY words (word, at) \gset
SELECT peek(VARIADIC :'all_on'::text[] || '{format-version,2}');
SELECT peek(VARIADIC :'all_on'::text[] || '{pretty-print,on}');
SELECT peek('write-in-chunks', 'on', 'include-xids', 'on');
SELECT peek('write-in-chunks', 'on', 'pretty-print', 'on', 'actions', 'insert,delete');

\set VERBOSITY sqlstate
SELECT peek('include-pk', 'perhaps');
SELECT peek('include-unchanged-toast', 'on');
SELECT peek('format-version', '3');
SELECT peek('add-tables', 'keyed');
SELECT peek('actions', 'insert,');
SELECT peek('actions', 'merge');
\set VERBOSITY default
SELECT peek('frobnicate', 'on');
SELECT peek('include-unchanged-toast', 'on');
SELECT peek('format-version', '0');
SELECT peek('format-version', '3');
SELECT peek('format-version', 'two');
SELECT peek('filter-tables', 'public.a public.b');
SELECT peek('actions', 'insert, merge');
SELECT pg_drop_replication_slot('s');
