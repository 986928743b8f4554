-- `dblink`. A line with `!` in front fails. Both servers write to temporary tables of their own connections.
CREATE EXTENSION dblink; SET TimeZone = 'UTC'
CREATE FUNCTION far() RETURNS text LANGUAGE sql AS $$SELECT 'host=127.0.0.1 port=$PORT dbname=postgres user=postgres'$$
SELECT proname, pg_get_function_arguments(oid), pg_get_function_result(oid), proisstrict, provolatile, proparallel, prosecdef, proacl FROM pg_proc WHERE proname LIKE 'dblink%'

-- A connection for one call.
SELECT * FROM dblink(far(), 'SELECT id, name, tags, at FROM remote.item') t (id int, name text, tags text[], at timestamptz)
SELECT * FROM dblink('postgresql://postgres@127.0.0.1:$PORT/postgres', 'SELECT 1; SELECT 2') t (a int)
SELECT dblink_exec(far(), 'SET work_mem = 1000')
SELECT * FROM dblink(far(), 'SET work_mem = 1000') t (status text)
! SELECT * FROM dblink(far(), 'SELECT 1, 2') t (a int)
! SELECT * FROM dblink(far(), 'SELECT ''a''') t (a int)
! SELECT dblink(far(), 'SELECT 1')
! SELECT * FROM dblink(far(), 'TABLE remote.failing') t (a int)
SELECT * FROM dblink(far(), 'TABLE missing', false) t (a int)
! SELECT dblink_exec(far(), 'SELECT 1')
SELECT dblink_exec(far(), 'nonsense', false)
! SELECT dblink_exec(far() || ' dbname=missing', 'SELECT 1', false)
! SELECT dblink_exec(far() || ' unknown', 'SELECT 1')

-- The unnamed connection.
! SELECT dblink_exec('SELECT 1')
! SELECT dblink_disconnect()
SELECT dblink_connect(far())
SELECT dblink_exec('CREATE TEMP TABLE t (a int PRIMARY KEY)')
BEGIN; SELECT dblink_exec('INSERT INTO t SELECT generate_series(1, 5)'); ROLLBACK
! SELECT dblink_exec('INSERT INTO t VALUES (1)')
SELECT * FROM dblink('TABLE t') t (a int)
SELECT dblink_open('c', 'SELECT * FROM t ORDER BY a')
SELECT dblink_open('d', 'SELECT 1', true)
SELECT * FROM dblink_fetch('c', 2) t (a int)
SELECT dblink_close('d')
SELECT * FROM dblink_fetch('c', 9, true) t (a int)
SELECT dblink_close('c', true)
! SELECT dblink_exec('SAVEPOINT s')
! SELECT * FROM dblink_fetch('c', 1) t (a int)
SELECT * FROM dblink_fetch('c', 1, false) t (a int)
SELECT dblink_close('c', false)
SELECT dblink_open('c', 'TABLE missing', false)
SELECT dblink_exec('ABORT')
SELECT dblink_exec('SET DateStyle = ''SQL, DMY''; SET IntervalStyle = sql_standard')
SELECT * FROM dblink($$SELECT '2026-03-04'::date, interval '-1 day -2 hours'$$) t (a date, b interval)
SELECT dblink_get_connections()
SELECT dblink_disconnect()

-- Named ones. A transaction that the caller has begun stays open.
SELECT dblink_connect('one', far()), dblink_connect('two', far())
! SELECT dblink_connect('one', far())
SELECT unnest(dblink_get_connections())
SELECT dblink_exec('one', 'BEGIN'), dblink_open('one', 'c', 'SELECT 7')
SELECT * FROM dblink_fetch('one', 'c', 1) t (a int)
SELECT dblink_close('one', 'c'), dblink_exec('one', 'SAVEPOINT s'), dblink_exec('one', 'COMMIT')
SELECT dblink_error_message('one')
! SELECT dblink_open('three', 'c', 'SELECT 1')

-- Queries that run meanwhile.
SELECT dblink_send_query('one', 'SELECT 1; SELECT 2; SELECT 1 / 0')
SELECT dblink_send_query('one', 'SELECT 3')
SELECT * FROM dblink_get_result('one') t (a int)
SELECT * FROM dblink_get_result('one') t (a int)
SELECT * FROM dblink_get_result('one', false) t (a int)
SELECT dblink_error_message('one') LIKE '%ERROR:  division by zero'
SELECT * FROM dblink_get_result('one') t (a int)
SELECT dblink_is_busy('one')
SELECT dblink_send_query('two', 'SELECT pg_sleep(600)')
SELECT dblink_is_busy('two')
DO $$ BEGIN WHILE dblink_is_busy('two') = 1 LOOP PERFORM dblink_cancel_query('two'), pg_sleep(0.05); END LOOP; END $$
! SELECT * FROM dblink_get_result('two') t (a text)
SELECT dblink_disconnect('two')
SELECT dblink_exec('one', 'LISTEN news'), dblink_exec('one', 'NOTIFY news, ''first''')
SELECT DISTINCT notify_name, extra, be_pid > 0 FROM dblink_get_notify('one')
SELECT dblink_disconnect('one')

-- Servers, and ordinary roles.
CREATE SERVER far FOREIGN DATA WRAPPER dblink_fdw OPTIONS (host '127.0.0.1', port '$PORT', dbname 'postgres')
! SELECT dblink_connect('far')
CREATE USER MAPPING FOR PUBLIC SERVER far OPTIONS (user 'reader', password 'unasked')
SELECT * FROM dblink('far', 'SELECT current_user') t (a text)
! ALTER SERVER far OPTIONS (fetch_size '1')
! ALTER SERVER far OPTIONS (password 'a')
CREATE ROLE app; SET ROLE app
! SELECT dblink_connect('far')
! SELECT dblink_connect(far())
! SELECT dblink_connect(far() || ' password=unasked')
! SELECT * FROM dblink(far() || ' password=unasked', 'SELECT 1', false) t (a int)
! SELECT dblink_connect_u(far())
RESET ROLE; GRANT USAGE ON FOREIGN SERVER far TO app; GRANT EXECUTE ON FUNCTION dblink_connect_u(text) TO app; SET ROLE app
! SELECT dblink_connect('far')
SELECT dblink_connect_u('far')
SELECT * FROM dblink('SELECT current_user') t (a text)
RESET ROLE

-- Statements that copy a local row.
CREATE TABLE "Own" (gone int, a int, "B" text, c text[], PRIMARY KEY ("B", a)); ALTER TABLE "Own" DROP gone
INSERT INTO "Own" VALUES (1, 'x', '{a,"b\\c"}'), (2, 'x', NULL)
SELECT * FROM dblink_get_pkey('"Own"')
SELECT dblink_build_sql_insert('"Own"', '1 2', 2, '{1,x}', '{9,it''s}')
SELECT dblink_build_sql_update('"Own"', '1 2', 2, '{2,x}', '{9,NULL}')
SELECT dblink_build_sql_delete('"Own"', '1 2', 2, '{1,NULL}')
! SELECT dblink_build_sql_insert('"Own"', '2', 1, '{x}', '{y}')
! SELECT dblink_build_sql_insert('"Own"', '1', 1, '{3}', '{4}')
! SELECT dblink_build_sql_insert('"Own"', '1 2', 2, '{1}', '{1,x}')
! SELECT dblink_build_sql_delete('"Own"', '1 9', 2, '{1,2}')
! SELECT dblink_build_sql_delete('"Own"', '1', 0, '{}')
! SELECT * FROM dblink_get_pkey('missing')
SELECT dblink_current_query()
