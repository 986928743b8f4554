CREATE TYPE tablefunc_crosstab_2 AS (row_name text, category_1 text, category_2 text);
CREATE TYPE tablefunc_crosstab_3 AS (row_name text, category_1 text, category_2 text, category_3 text);
CREATE TYPE tablefunc_crosstab_4 AS (row_name text, category_1 text, category_2 text, category_3 text, category_4 text);

CREATE FUNCTION normal_rand(integer, double precision, double precision) RETURNS SETOF double precision
VOLATILE STRICT LANGUAGE sql
AS $$ SELECT $2 + $3 * pg_catalog.sqrt(-2 * pg_catalog.ln(1 - pg_catalog.random()))
  * pg_catalog.cos(2 * pg_catalog.pi() * pg_catalog.random()) FROM pg_catalog.generate_series(1, $1) $$;

-- The code of these is in the program, under the name that is their body.
CREATE FUNCTION crosstab(text) RETURNS SETOF record STABLE STRICT LANGUAGE c AS 'crosstab';
CREATE FUNCTION crosstab2(text) RETURNS SETOF tablefunc_crosstab_2 STABLE STRICT LANGUAGE c AS 'crosstab';
CREATE FUNCTION crosstab3(text) RETURNS SETOF tablefunc_crosstab_3 STABLE STRICT LANGUAGE c AS 'crosstab';
CREATE FUNCTION crosstab4(text) RETURNS SETOF tablefunc_crosstab_4 STABLE STRICT LANGUAGE c AS 'crosstab';
CREATE FUNCTION crosstab(text, integer) RETURNS SETOF record STABLE STRICT LANGUAGE c AS 'crosstab';
CREATE FUNCTION crosstab(text, text) RETURNS SETOF record STABLE STRICT LANGUAGE c AS 'crosstab_hash';
CREATE FUNCTION connectby(text, text, text, text, integer, text) RETURNS SETOF record
STABLE STRICT LANGUAGE c AS 'connectby';
CREATE FUNCTION connectby(text, text, text, text, integer) RETURNS SETOF record
STABLE STRICT LANGUAGE c AS 'connectby';
CREATE FUNCTION connectby(text, text, text, text, text, integer, text) RETURNS SETOF record
STABLE STRICT LANGUAGE c AS 'connectby';
CREATE FUNCTION connectby(text, text, text, text, text, integer) RETURNS SETOF record
STABLE STRICT LANGUAGE c AS 'connectby';
