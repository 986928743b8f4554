CREATE SCHEMA cron;
CREATE SEQUENCE cron.jobid_seq;
CREATE SEQUENCE cron.runid_seq;

CREATE TABLE cron.job (
  jobid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.jobid_seq'),
  schedule text NOT NULL,
  command text NOT NULL,
  nodename text NOT NULL DEFAULT 'localhost',
  nodeport integer NOT NULL DEFAULT pg_catalog.current_setting('port')::integer,
  database text NOT NULL DEFAULT pg_catalog.current_database(),
  username text NOT NULL DEFAULT current_user,
  active boolean NOT NULL DEFAULT true,
  jobname text,
  CONSTRAINT jobname_username_uniq UNIQUE (jobname, username)
);
CREATE TABLE cron.job_run_details (
  jobid bigint,
  runid bigint PRIMARY KEY DEFAULT pg_catalog.nextval('cron.runid_seq'),
  job_pid integer,
  database text,
  username text,
  command text,
  status text,
  return_message text,
  start_time timestamptz,
  end_time timestamptz
);

-- A role with USAGE on the schema sees its own rows.
ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username OPERATOR(pg_catalog.=) current_user);
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username OPERATOR(pg_catalog.=) current_user);
GRANT SELECT ON cron.job TO PUBLIC;
GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;
GRANT SELECT ON SEQUENCE cron.jobid_seq, cron.runid_seq TO PUBLIC;

-- The code of these is in the program, under the name that is their body. It writes as the owner of the tables.
CREATE FUNCTION cron.schedule(schedule text, command text)
RETURNS bigint STRICT LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_schedule';
CREATE FUNCTION cron.schedule(job_name text, schedule text, command text)
RETURNS bigint LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_schedule';
CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text, username text DEFAULT NULL,
  active boolean DEFAULT true)
RETURNS bigint LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_schedule';
CREATE FUNCTION cron.alter_job(job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL, database text DEFAULT NULL,
  username text DEFAULT NULL, active boolean DEFAULT NULL)
RETURNS void LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_alter_job';
CREATE FUNCTION cron.unschedule(job_id bigint)
RETURNS boolean STRICT LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_unschedule';
CREATE FUNCTION cron.unschedule(job_name text)
RETURNS boolean STRICT LANGUAGE c SET search_path = pg_catalog, pg_temp AS 'cron_unschedule';
REVOKE ALL ON FUNCTION cron.schedule_in_database, cron.alter_job FROM PUBLIC;
