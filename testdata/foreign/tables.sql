-- Foreign tables. A line with `!` in front fails.
CREATE EXTENSION postgres_fdw
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$PORT', dbname 'postgres')
CREATE SCHEMA f; CREATE SCHEMA few; CREATE SCHEMA rest; SET search_path = f, public; SET TimeZone = 'UTC'
! IMPORT FOREIGN SCHEMA remote FROM SERVER far INTO f
CREATE USER MAPPING FOR CURRENT_USER SERVER far OPTIONS (user 'postgres')

-- Imports.
IMPORT FOREIGN SCHEMA remote FROM SERVER far INTO f
IMPORT FOREIGN SCHEMA remote LIMIT TO (item, part, missing) FROM SERVER far INTO few OPTIONS (import_default 'true', import_collate 'false', import_not_null 'false', import_generated 'false')
IMPORT FOREIGN SCHEMA remote EXCEPT (item, failing) FROM SERVER far INTO rest
SELECT ftrelid::regclass::text, ftoptions, attname, format_type(atttypid, atttypmod), attnotnull, attcollation, attgenerated, attfdwoptions, pg_get_expr(adbin, adrelid) FROM pg_foreign_table LEFT JOIN pg_attribute ON attrelid = ftrelid AND attnum > 0 LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
! IMPORT FOREIGN SCHEMA remote FROM SERVER far INTO f
! IMPORT FOREIGN SCHEMA missing FROM SERVER far INTO f
! IMPORT FOREIGN SCHEMA remote FROM SERVER far INTO missing
! IMPORT FOREIGN SCHEMA remote FROM SERVER far INTO f OPTIONS (import_all 'true')

-- Values, under the settings of the local session.
TABLE item
TABLE "Odd ""name"
SELECT count(*) FROM nothing
SELECT i::text, tableoid::regclass::text FROM item i WHERE id < 3
SET DateStyle = 'SQL, DMY'; SET IntervalStyle = sql_standard; SET TimeZone = 'Asia/Tokyo'; SET extra_float_digits = -3
SELECT day, at, span, ratio FROM item WHERE day = '02/01/2026' AND at > '03/01/2026 12:00'
SELECT id FROM item WHERE ratio = 1.0::float8 / 3
SELECT id FROM item WHERE at < '2026-01-02'::date::timestamptz
RESET DateStyle; RESET IntervalStyle; RESET extra_float_digits; SET TimeZone = 'UTC'

-- Conditions.
SELECT id FROM item WHERE name = 'it''s \ 7'
SELECT id FROM item WHERE name IN ('it''s \ 7', NULL, '''); SELECT 1; --')
SELECT count(*) FROM item WHERE name < 'it''s \ 2' COLLATE "en-x-icu"
SELECT count(*) FROM item WHERE code = '1'
SELECT count(*) FROM item WHERE code = '1 '::text
SELECT count(*) FROM item WHERE code IS NULL AND day IS NOT NULL AND is_new
SELECT id FROM item WHERE id BETWEEN 5 AND 9 AND id <> 7 AND NOT is_new
SELECT id FROM item WHERE id = 5000000000 OR id = 2
SELECT id FROM item WHERE id < 2.5
SELECT id FROM item WHERE id = ANY ('{1,NULL,3}'::bigint[])
SELECT id FROM item WHERE id = ANY ('{}'::int[])
SELECT id FROM item WHERE id = ANY (NULL::int[])
SELECT id FROM item WHERE id = (SELECT NULL::int)
SELECT count(*) FROM item WHERE id = ANY (ARRAY(SELECT generate_series(2000, 20000)))
SELECT id FROM item WHERE weight = 0.1 OR weight = 0.2::float4
SELECT id FROM item WHERE weight = 0.3::float4 AND price < 'Infinity' AND raw = '\x00000003'
SELECT * FROM "Odd ""name" WHERE "select" IS NOT DISTINCT FROM NULL AND "a'b\" = ''
CREATE FOREIGN TABLE feeling (mood text) SERVER far OPTIONS (schema_name 'typed')
SELECT * FROM feeling WHERE mood = 'glad'

-- Plans.
CREATE TABLE own AS SELECT g AS id FROM generate_series(1, 5000, 100) g
SELECT count(*), sum(price) FROM own JOIN item USING (id)
SELECT count(*), count(o.id) FROM own o FULL JOIN item USING (id)
SELECT count(*) FROM item a JOIN item b ON a.id = b.twice
SELECT id, (SELECT name FROM item i WHERE i.id = o.id) FROM own o
SELECT o.id, n.id FROM own o, LATERAL (SELECT id FROM item i WHERE i.id > o.id ORDER BY id LIMIT 1) n
SELECT count(*) FROM own WHERE NOT EXISTS (SELECT FROM item WHERE item.id = own.id)
SELECT code, count(*) FROM item GROUP BY code
PREPARE one (int) AS SELECT name FROM item WHERE id = $1
EXECUTE one (1)
EXECUTE one (2)
ALTER FOREIGN TABLE item ALTER name OPTIONS (SET column_name 'code'), OPTIONS (ADD fetch_size '7')
EXECUTE one (2)
SELECT count(name) FROM item
ALTER FOREIGN TABLE item ALTER name OPTIONS (DROP column_name)
UPDATE own SET id = twice FROM item WHERE item.id = own.id
MERGE INTO own USING item ON item.id = own.id WHEN MATCHED THEN DELETE
CREATE MATERIALIZED VIEW kept AS SELECT id FROM item WHERE id < 4
REFRESH MATERIALIZED VIEW kept
TABLE kept
! SELECT * FROM item TABLESAMPLE SYSTEM (1)
! COPY item TO STDOUT

-- Cursors outlast savepoints, failures of other scans, and with HOLD their transaction.
BEGIN
DECLARE a CURSOR FOR SELECT id FROM item
DECLARE b CURSOR WITH HOLD FOR SELECT id FROM item WHERE id > 2900
FETCH 10 FROM a
FETCH 2 FROM b
SAVEPOINT s
! TABLE failing
ROLLBACK TO s
FETCH 10 FROM a
SELECT * FROM postgres_fdw_get_connections()
SELECT postgres_fdw_disconnect('far')
COMMIT
FETCH ALL FROM b
CREATE PROCEDURE copy_some() LANGUAGE plpgsql AS 'DECLARE r record; BEGIN FOR r IN SELECT id FROM item WHERE id < 20 LOOP INSERT INTO own SELECT twice FROM item WHERE id = r.id; COMMIT; END LOOP; END'
CALL copy_some()
SELECT count(*), sum(id) FROM own

-- Definitions that do not fit.
CREATE FOREIGN TABLE wrong (name int, missing int) SERVER far OPTIONS (schema_name 'remote', table_name 'item')
! SELECT name FROM wrong
! SELECT missing FROM wrong
SELECT count(*) FROM wrong
CREATE DOMAIN small AS int CHECK (VALUE < 10)
CREATE FOREIGN TABLE narrow (id small, name varchar(3)) SERVER far OPTIONS (schema_name 'remote', table_name 'item')
! SELECT id FROM narrow
! SELECT name FROM narrow
ALTER FOREIGN TABLE narrow ADD CHECK (id > 5), ADD gone int NOT NULL, ALTER name SET NOT NULL
ALTER FOREIGN TABLE narrow ALTER id TYPE bigint, DROP gone
SELECT max(id) FROM narrow

-- Whose mapping counts.
CREATE ROLE app; GRANT USAGE ON SCHEMA f TO app; GRANT SELECT ON nothing TO app; GRANT SELECT (id) ON item TO app
CREATE VIEW lent AS SELECT count(*) FROM item; CREATE VIEW invoked WITH (security_invoker) AS SELECT count(*) FROM item; GRANT SELECT ON lent, invoked TO app
SET ROLE app
TABLE lent
! TABLE invoked
! TABLE failing
! SELECT name FROM item
RESET ROLE; CREATE USER MAPPING FOR app SERVER far OPTIONS (user 'reader'); SET ROLE app
! TABLE nothing
RESET ROLE; ALTER USER MAPPING FOR app SERVER far OPTIONS (password 'unasked'); SET ROLE app
! TABLE nothing
RESET ROLE; ALTER USER MAPPING FOR app SERVER far OPTIONS (password_required 'false'); SET ROLE app
SELECT count(*) FROM nothing
! SELECT id FROM item
RESET ROLE

-- A NULL meets the constraints of its domain.
CREATE DOMAIN given AS text NOT NULL; CREATE FOREIGN TABLE gaps (a given) SERVER far OPTIONS (schema_name 'typed')
! TABLE gaps

-- A loop that commits reads all its rows.
CREATE FOREIGN TABLE long (id int) SERVER far OPTIONS (schema_name 'typed'); CREATE TABLE done (id int)
DO $$ DECLARE r record; BEGIN FOR r IN TABLE long LOOP CONTINUE WHEN r.id % 100 > 0; INSERT INTO done VALUES (r.id); COMMIT; END LOOP; END $$
DO $$ DECLARE c CURSOR FOR TABLE long; BEGIN FOR r IN c LOOP CONTINUE WHEN r.id % 100 > 0; INSERT INTO done VALUES (r.id); COMMIT; END LOOP; END $$
SELECT count(*), sum(id) FROM done

-- Connections.
SELECT postgres_fdw_disconnect_all()
SELECT postgres_fdw_disconnect('far')
! SELECT postgres_fdw_disconnect('missing')
ALTER SERVER far OPTIONS (keep_connections 'off')
SELECT count(*) FROM nothing
SELECT * FROM postgres_fdw_get_connections()
ALTER SERVER far OPTIONS (SET dbname 'missing')
! TABLE nothing
