-- The roles of schema.sql.
CREATE ROLE shop_owner CREATEROLE;
CREATE ROLE shop_reader NOINHERIT CONNECTION LIMIT 3 VALID UNTIL '2100-01-01 UTC';
CREATE ROLE shop_clerk LOGIN;
COMMENT ON ROLE shop_clerk IS 'at the desk';
GRANT pg_maintain TO shop_owner;
GRANT shop_reader TO shop_owner WITH ADMIN OPTION, INHERIT FALSE;
GRANT shop_reader TO shop_clerk WITH SET FALSE;
ALTER ROLE shop_clerk SET transaction_timeout = '1min';
