CREATE ROLE clerk LOGIN PASSWORD 'secret';
CREATE ROLE readers;
GRANT readers TO clerk;
ALTER ROLE clerk SET work_mem = '8MB';
CREATE EXTENSION citext;
CREATE SCHEMA shop AUTHORIZATION clerk;
CREATE TYPE shop.mood AS ENUM ('sad', 'glad');
CREATE TYPE shop.pair AS (a int, m shop.mood);
CREATE DOMAIN shop.small AS int CHECK (VALUE < 1000);
CREATE TABLE shop.users (id serial PRIMARY KEY, name citext UNIQUE, m shop.mood DEFAULT 'glad', ms shop.mood[], p shop.pair, s shop.small);
CREATE INDEX ON shop.users (m, lower(name)) WHERE s > 0;
CREATE TABLE shop.orders (
    id int GENERATED ALWAYS AS IDENTITY, day date, who int REFERENCES shop.users, doc jsonb, twice int GENERATED ALWAYS AS (who * 2) STORED,
    PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
CREATE TABLE shop.old PARTITION OF shop.orders FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE shop.new PARTITION OF shop.orders DEFAULT;
CREATE INDEX ON shop.orders USING gin (doc);
CREATE TABLE shop.log (said text);
CREATE FUNCTION shop.note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO shop.log VALUES (NEW.name); RETURN NEW; END $$;
CREATE TRIGGER noted AFTER INSERT ON shop.users FOR EACH ROW EXECUTE FUNCTION shop.note();
CREATE FUNCTION shop.count_of(wanted shop.mood) RETURNS bigint BEGIN ATOMIC SELECT count(*) FROM shop.users WHERE m = wanted; END;
CREATE VIEW shop.glad AS SELECT id, name FROM shop.users WHERE m = 'glad';
ALTER TABLE shop.users ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON shop.users TO readers USING (name = current_user::text);
GRANT SELECT (id) ON shop.users TO readers;
COMMENT ON TABLE shop.users IS 'who buys';
INSERT INTO shop.users (name, m, ms, p, s) SELECT 'User ' || i, ('{sad,glad}'::shop.mood[])[i % 2 + 1], '{sad,NULL}', (i, 'sad')::shop.pair, i FROM generate_series(1, 50) i;
INSERT INTO shop.orders (day, who, doc) SELECT date '2019-12-01' + i, i % 50 + 1, jsonb_build_object('n', i) FROM generate_series(1, 100) i;
CREATE MATERIALIZED VIEW shop.totals AS SELECT who, count(*) FROM shop.orders GROUP BY who;
