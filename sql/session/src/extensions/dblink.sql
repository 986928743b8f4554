-- The code of these is in the program, under the name that is their body.
CREATE FUNCTION dblink_connect(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_connect';
CREATE FUNCTION dblink_connect(text, text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_connect';
CREATE FUNCTION dblink_connect_u(text) RETURNS text
STRICT PARALLEL RESTRICTED SECURITY DEFINER LANGUAGE c AS 'dblink_connect';
CREATE FUNCTION dblink_connect_u(text, text) RETURNS text
STRICT PARALLEL RESTRICTED SECURITY DEFINER LANGUAGE c AS 'dblink_connect';
REVOKE ALL ON FUNCTION dblink_connect_u(text), dblink_connect_u(text, text) FROM PUBLIC;
CREATE FUNCTION dblink_disconnect() RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_disconnect';
CREATE FUNCTION dblink_disconnect(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_disconnect';

CREATE FUNCTION dblink_open(text, text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_open';
CREATE FUNCTION dblink_open(text, text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_open';
CREATE FUNCTION dblink_open(text, text, text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_open';
CREATE FUNCTION dblink_open(text, text, text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_open';

CREATE FUNCTION dblink_fetch(text, integer) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_fetch';
CREATE FUNCTION dblink_fetch(text, integer, boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_fetch';
CREATE FUNCTION dblink_fetch(text, text, integer) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_fetch';
CREATE FUNCTION dblink_fetch(text, text, integer, boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_fetch';

CREATE FUNCTION dblink_close(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_close';
CREATE FUNCTION dblink_close(text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_close';
CREATE FUNCTION dblink_close(text, text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_close';
CREATE FUNCTION dblink_close(text, text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_close';

CREATE FUNCTION dblink(text) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_record';
CREATE FUNCTION dblink(text, boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_record';
CREATE FUNCTION dblink(text, text) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_record';
CREATE FUNCTION dblink(text, text, boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_record';

CREATE FUNCTION dblink_exec(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_exec';
CREATE FUNCTION dblink_exec(text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_exec';
CREATE FUNCTION dblink_exec(text, text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_exec';
CREATE FUNCTION dblink_exec(text, text, boolean) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_exec';

CREATE TYPE dblink_pkey_results AS ("position" integer, colname text);
CREATE FUNCTION dblink_get_pkey(text) RETURNS SETOF dblink_pkey_results
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_pkey';
CREATE FUNCTION dblink_build_sql_insert(text, int2vector, integer, text[], text[]) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_build_sql_insert';
CREATE FUNCTION dblink_build_sql_delete(text, int2vector, integer, text[]) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_build_sql_delete';
CREATE FUNCTION dblink_build_sql_update(text, int2vector, integer, text[], text[]) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_build_sql_update';
CREATE FUNCTION dblink_current_query() RETURNS text
PARALLEL RESTRICTED LANGUAGE sql AS 'SELECT pg_catalog.current_query()';

CREATE FUNCTION dblink_send_query(text, text) RETURNS integer
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_send_query';
CREATE FUNCTION dblink_is_busy(text) RETURNS integer
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_is_busy';
CREATE FUNCTION dblink_get_result(text) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_result';
CREATE FUNCTION dblink_get_result(text, boolean) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_result';
CREATE FUNCTION dblink_get_connections() RETURNS text[]
PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_connections';
CREATE FUNCTION dblink_cancel_query(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_cancel_query';
CREATE FUNCTION dblink_error_message(text) RETURNS text
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_error_message';
CREATE FUNCTION dblink_get_notify(OUT notify_name text, OUT be_pid integer, OUT extra text) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_notify';
CREATE FUNCTION dblink_get_notify(conname text, OUT notify_name text, OUT be_pid integer, OUT extra text) RETURNS SETOF record
STRICT PARALLEL RESTRICTED LANGUAGE c AS 'dblink_get_notify';

CREATE FUNCTION dblink_fdw_validator(options text[], catalog oid) RETURNS void
STRICT PARALLEL SAFE LANGUAGE c AS 'dblink_fdw_validator';
CREATE FOREIGN DATA WRAPPER dblink_fdw VALIDATOR dblink_fdw_validator;
