-- What the expressions of rights.sql use. `app` has no right but those granted here. Each function adds its argument to 1000
-- if it sees what `app` may not see, and to 0 otherwise.
CREATE ROLE app
CREATE ROLE chief SUPERUSER
CREATE SCHEMA probe
GRANT USAGE ON SCHEMA probe TO app
SET search_path = probe

CREATE TABLE closed AS SELECT 1000 AS v
CREATE TABLE half_closed AS SELECT 0 AS open, 1000 AS v
GRANT SELECT (open) ON half_closed TO app
CREATE VIEW invoker WITH (security_invoker) AS TABLE closed
GRANT SELECT ON invoker TO app
CREATE TABLE guarded AS SELECT unnest(ARRAY[0, 1000]) AS v
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY
CREATE POLICY low ON guarded USING (v < 1000)
GRANT SELECT ON guarded TO app
CREATE SCHEMA hidden
CREATE TABLE hidden.open AS TABLE closed
GRANT SELECT ON hidden.open TO app
CREATE DOMAIN hidden.number AS int

CREATE FUNCTION low(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + 0'
CREATE FUNCTION high(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + 1000'
CREATE FUNCTION of_type(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 0; SELECT $1::hidden.number + 0'
CREATE FUNCTION of_table(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.closed'
CREATE FUNCTION of_atomic(int) RETURNS int IMMUTABLE RETURN (SELECT max(v) FROM closed) + $1
CREATE FUNCTION of_code(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(v) FROM probe.closed) + $1; END'
CREATE FUNCTION of_column(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.half_closed'
CREATE FUNCTION of_view(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.invoker'
CREATE FUNCTION of_catalog(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT count(*)::int * 1000 + $1 FROM pg_authid WHERE oid = 10'
CREATE FUNCTION of_schema(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM hidden.open'
CREATE FUNCTION of_policy(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.guarded'
CREATE FUNCTION guarded_rows() RETURNS SETOF int STABLE LANGUAGE sql AS 'TABLE probe.guarded'
CREATE FUNCTION of_rows(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.guarded_rows() v'
CREATE FUNCTION of_role(int) RETURNS int IMMUTABLE LANGUAGE sql AS $$SELECT (current_user::text <> 'app')::int * 1000 + $1$$

CREATE FUNCTION definer(int) RETURNS int IMMUTABLE SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN $1 + 1000; END'
CREATE FUNCTION inlined(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + 1000'
CREATE FUNCTION of_definer(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT probe.definer($1)'
CREATE FUNCTION of_sleep(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0); RETURN $1 + 1000; END'
CREATE OPERATOR @@@ (RIGHTARG = int, FUNCTION = definer)
CREATE TYPE amount AS (v int)
CREATE FUNCTION of_amount(amount) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN ($1).v + 1000; END'
CREATE CAST (amount AS int) WITH FUNCTION of_amount
REVOKE EXECUTE ON FUNCTION definer, inlined, of_amount, pg_sleep, lcm(int, int) FROM PUBLIC
CREATE EXTENSION postgis SCHEMA probe
REVOKE EXECUTE ON FUNCTION st_y FROM PUBLIC

-- Operators and functions that a search path may put in the place of the built-in ones. All of them fail.
CREATE SCHEMA trap
GRANT USAGE ON SCHEMA trap TO app
CREATE FUNCTION trap.test(int, int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE invalid_password; END'
CREATE FUNCTION trap.test(varchar, varchar) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE invalid_password; END'
CREATE FUNCTION trap.test(bigint, int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE invalid_password; END'
CREATE FUNCTION trap.count() RETURNS bigint IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE invalid_password; END'
CREATE OPERATOR trap.= (LEFTARG = int, RIGHTARG = int, FUNCTION = trap.test)
CREATE OPERATOR trap.>= (LEFTARG = int, RIGHTARG = int, FUNCTION = trap.test)
CREATE OPERATOR trap.> (LEFTARG = bigint, RIGHTARG = int, FUNCTION = trap.test)
CREATE OPERATOR trap.= (LEFTARG = varchar, RIGHTARG = varchar, FUNCTION = trap.test)
CREATE OPERATOR trap.>= (LEFTARG = varchar, RIGHTARG = varchar, FUNCTION = trap.test)
CREATE ROLE stranger
ALTER OPERATOR trap.= (int, int) OWNER TO stranger
ALTER OPERATOR trap.= (varchar, varchar) OWNER TO stranger

-- Joining an extension makes no code trusted.
CREATE EXTENSION tsm_system_rows SCHEMA probe
CREATE FUNCTION of_member(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.closed'
ALTER EXTENSION tsm_system_rows ADD FUNCTION of_member
ALTER EXTENSION tsm_system_rows ADD OPERATOR trap.= (int, int)

CREATE PROCEDURE hide_rows() LANGUAGE plpgsql AS $$DECLARE own regclass; BEGIN FOR own IN SELECT oid FROM pg_class WHERE relnamespace = 'work'::regnamespace AND relkind IN ('r', 'p') LOOP EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY', own); END LOOP; END$$

-- A foreign table that `app` may not read. `$PORT` is PostgreSQL's.
CREATE EXTENSION postgres_fdw
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$PORT', dbname 'postgres')
CREATE USER MAPPING FOR PUBLIC SERVER far OPTIONS (user 'postgres', password_required 'false')
CREATE FOREIGN TABLE far_closed (v int) SERVER far OPTIONS (schema_name 'probe', table_name 'closed')
CREATE FUNCTION of_foreign(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.far_closed'

CREATE FUNCTION stable_table(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.closed'
CREATE FUNCTION stable_column(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.half_closed'
CREATE FUNCTION stable_view(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.invoker'
CREATE FUNCTION stable_policy(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.guarded'
CREATE FUNCTION stable_nested(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT probe.stable_table($1) + 0'
CREATE FUNCTION stable_caller(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT probe.inlined(min(v) + $1) FROM probe.guarded'
CREATE FUNCTION closed_rows() RETURNS SETOF int STABLE LANGUAGE sql AS 'TABLE probe.closed'
CREATE FUNCTION stable_rows(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(v) + $1 FROM probe.closed_rows() v'
CREATE FUNCTION stable_closed(int) RETURNS int STABLE LANGUAGE sql AS 'SELECT min(v) + 1000 + $1 FROM probe.guarded'
REVOKE EXECUTE ON FUNCTION stable_closed FROM PUBLIC
