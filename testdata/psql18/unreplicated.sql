-- What a dump has besides schema.sql, and an import does not move.
CREATE UNLOGGED TABLE scratch (id serial);
DO $$ BEGIN PERFORM lo_from_bytea(70001, 'abc'), lo_from_bytea(70002, 'de'); END $$;
GRANT SELECT ON LARGE OBJECT 70002 TO shop_reader;
CREATE PUBLICATION items FOR TABLES IN SCHEMA "Shop" WITH (publish_generated_columns = stored);
CREATE PUBLICATION towns FOR TABLE customer (id, town) WHERE (id > 1) WITH (publish = 'insert');
