-- The code of these is in the program, under the name that is their body.
CREATE FUNCTION postgres_fdw_handler() RETURNS fdw_handler
STRICT LANGUAGE c AS 'postgres_fdw_handler';
CREATE FUNCTION postgres_fdw_validator(text[], oid) RETURNS void
STRICT LANGUAGE c AS 'postgres_fdw_validator';
CREATE FOREIGN DATA WRAPPER postgres_fdw HANDLER postgres_fdw_handler VALIDATOR postgres_fdw_validator;

CREATE FUNCTION postgres_fdw_get_connections(OUT server_name text, OUT valid boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'postgres_fdw_get_connections';
CREATE FUNCTION postgres_fdw_disconnect(text) RETURNS boolean
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'postgres_fdw_disconnect';
CREATE FUNCTION postgres_fdw_disconnect_all() RETURNS boolean
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'postgres_fdw_disconnect_all';
