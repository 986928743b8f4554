CREATE SCHEMA annex;
CREATE TABLE annex.rooms (name text);
CREATE FUNCTION address() RETURNS text LANGUAGE sql RETURN '@extschema@';
