\echo Use "CREATE EXTENSION units" to load this file. \quit
CREATE DOMAIN feet AS int CHECK (VALUE >= 0);
CREATE TYPE pair AS (a int, b int);
CREATE FUNCTION inches(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 * 10';
CREATE FUNCTION total(pair) RETURNS int IMMUTABLE RETURN ($1).a + ($1).b;
CREATE OPERATOR ### (RIGHTARG = int, FUNCTION = inches);
CREATE CAST (pair AS int) WITH FUNCTION total;
CREATE AGGREGATE added(int) (SFUNC = int4pl, STYPE = int);
CREATE VIEW names AS SELECT '@extschema@' AS name;
