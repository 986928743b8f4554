-- Each line runs here and on a PostgreSQL with pg_cron, and must answer alike.
CREATE ROLE a LOGIN; CREATE ROLE n; GRANT CREATE ON DATABASE postgres TO a
CREATE DATABASE d
REVOKE CONNECT ON DATABASE d FROM PUBLIC
SET ROLE a; CREATE EXTENSION pg_cron
CREATE EXTENSION pg_cron
SHOW cron.database_name
SELECT unnest(extconfig)::regclass::text FROM pg_extension ORDER BY 1
SELECT attname, attnotnull FROM pg_attribute WHERE attrelid IN ('cron.job'::regclass, 'cron.job_run_details'::regclass) AND attnum > 0 ORDER BY attrelid, attnum
SELECT cron.schedule('@yearly', 'SELECT ''a\b'''), cron.schedule('it''s', '@yearly', 'x'), cron.schedule(NULL, 'x')
SELECT cron.schedule_in_database('q', '@yearly', 'x', NULL, 'a', false)
SELECT cron.schedule('it''s', '@monthly', 'y')
SELECT cron.schedule(NULL, '@yearly', 'x')
SELECT cron.schedule('x', NULL, 'x')
SELECT cron.schedule('x', '@yearly', NULL)
SELECT cron.schedule_in_database('q', '@yearly', 'x', 'none')
SELECT cron.schedule_in_database('q', '@yearly', 'x', 'd', 'none')
SELECT cron.schedule_in_database('q', '@yearly', 'x', 'd', 'n')
SELECT cron.schedule_in_database('q', '@yearly', 'x', 'd', 'a')
SELECT cron.alter_job(1)
SELECT cron.alter_job(NULL)
SELECT cron.alter_job(1, 'x')
SELECT cron.alter_job(99, active => true)
SELECT cron.alter_job(2, '@weekly', database => 'd', active => false)
SELECT cron.unschedule(99)
SELECT cron.unschedule('q')
BEGIN; SELECT cron.unschedule(1); ROLLBACK
SET ROLE a; SELECT cron.schedule('@yearly', 'x')
GRANT USAGE ON SCHEMA cron TO a; SET ROLE a
SELECT cron.schedule('it''s', '@yearly', 'x'), cron.schedule('q', '@monthly', 'z'), current_user
SELECT jobid FROM cron.job ORDER BY 1
UPDATE cron.job SET username = 'postgres'
SELECT cron.unschedule(1)
SELECT cron.alter_job(3, active => true)
RESET ROLE; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA cron TO a; SET ROLE a
SELECT cron.alter_job(1, command => 'x')
SELECT cron.alter_job(3, username => 'postgres')
SELECT cron.alter_job(3, database => 'd')
SELECT cron.schedule_in_database('q', '@yearly', 'x', 'postgres', 'postgres')
CREATE SCHEMA trap; CREATE FUNCTION trap.test(bigint, int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE ''run by %'', current_user; END'
CREATE OPERATOR trap.= (LEFTARG = bigint, RIGHTARG = int, FUNCTION = trap.test); SET search_path = trap, pg_catalog
SELECT cron.unschedule(cron.schedule('@yearly', 'x')), current_setting('search_path')
RESET search_path; DROP SCHEMA trap CASCADE
SELECT cron.unschedule('it''s'); SELECT current_user
RESET ROLE
SELECT jobid, schedule, command, nodename, database, username, active, jobname FROM cron.job ORDER BY 1
SELECT cron.unschedule(cron.schedule('* * * *', ''))
SELECT cron.unschedule(cron.schedule('0 0 1 1 * *', ''))
SELECT cron.unschedule(cron.schedule(' 0 0 1 1 *', ''))
SELECT cron.unschedule(cron.schedule('60 * * * *', ''))
SELECT cron.unschedule(cron.schedule('5-1 * * * *', ''))
SELECT cron.unschedule(cron.schedule('*/0 * * * *', ''))
SELECT cron.unschedule(cron.schedule('*/100 0 1 1 *', ''))
SELECT cron.unschedule(cron.schedule('5/2 * * * *', ''))
SELECT cron.unschedule(cron.schedule('1-70 * * * *', ''))
SELECT cron.unschedule(cron.schedule('* * 0 * *', ''))
SELECT cron.unschedule(cron.schedule('* * * 0 *', ''))
SELECT cron.unschedule(cron.schedule('0 0 * 1 7', ''))
SELECT cron.unschedule(cron.schedule('* * * * 8', ''))
SELECT cron.unschedule(cron.schedule('1,2-9/3 0 * JAN-mar mon', ''))
SELECT cron.unschedule(cron.schedule('* * * january *', ''))
SELECT cron.unschedule(cron.schedule('@daily', ''))
SELECT cron.unschedule(cron.schedule('@DAILY', ''))
SELECT cron.unschedule(cron.schedule('@restart', ''))
SELECT cron.unschedule(cron.schedule('1, * * * *', ''))
SELECT cron.unschedule(cron.schedule('1,,2 * * * *', ''))
SELECT cron.unschedule(cron.schedule('* * ? * *', ''))
SELECT cron.unschedule(cron.schedule('* * L * *', ''))
SELECT cron.unschedule(cron.schedule('', ''))
SELECT cron.unschedule(cron.schedule('+1 * * * *', ''))
SELECT cron.unschedule(cron.schedule('60 seconds', ''))
SELECT cron.unschedule(cron.schedule('0 seconds', ''))
DROP TABLE cron.job
DROP EXTENSION pg_cron
SELECT to_regnamespace('cron')
