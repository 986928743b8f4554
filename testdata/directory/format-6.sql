CREATE EXTENSION vector;
CREATE EXTENSION pg_trgm;
CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE COLLATION numbered (provider = icu, locale = 'en-u-kn-true');
CREATE TEXT SEARCH CONFIGURATION words (COPY = english);
CREATE TYPE tier AS ENUM ('free', 'paid');
CREATE FUNCTION is_even(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n % 2 = 0; END';

CREATE TABLE accounts (
    id serial PRIMARY KEY, email text COLLATE nocase UNIQUE, room text COLLATE numbered, name text, tier tier, balance int,
    doubled int GENERATED ALWAYS AS (2 * balance) STORED);
INSERT INTO accounts (email, room, name, tier, balance)
    SELECT 'User' || g || '@example.com', 'room ' || g, 'Name ' || g, (enum_range(NULL::tier))[1 + g % 2], g FROM generate_series(1, 200) g;
CREATE INDEX accounts_room ON accounts (room);
CREATE INDEX accounts_lower ON accounts (lower(name));
CREATE INDEX CONCURRENTLY accounts_sum ON accounts ((id + balance)) INCLUDE (name);
CREATE INDEX accounts_paid ON accounts (balance DESC) WHERE tier = 'paid';
CREATE INDEX accounts_even ON accounts (name) WHERE is_even(balance);
SELECT sharddb.split_table('accounts', 100);

CREATE TABLE documents (id int PRIMARY KEY, body text, tags jsonb, embedding vector(3));
CREATE INDEX documents_words ON documents USING gin (to_tsvector('words', body));
INSERT INTO documents
    SELECT g, (ARRAY['running dogs', 'sleeping cats', 'singing birds'])[1 + g % 3] || ' ' || g, jsonb_build_object('shelf', g % 50),
        ARRAY[g, g % 7, g % 11]::vector
    FROM generate_series(1, 300) g;
CREATE INDEX documents_tags ON documents USING gin (tags);
CREATE INDEX documents_trigrams ON documents USING gin (body gin_trgm_ops);
CREATE INDEX documents_near ON documents USING hnsw (embedding vector_l2_ops);

CREATE TABLE bookings (seat int UNIQUE DEFERRABLE, during int4range, EXCLUDE USING gist (during WITH &&));
INSERT INTO bookings SELECT g, int4range(10 * g, 10 * g + 5) FROM generate_series(1, 20) g;

CREATE TABLE payments (id int PRIMARY KEY, account int REFERENCES accounts, amount numeric(10, 2)) PARTITION BY HASH (id);
CREATE TABLE payments_0 PARTITION OF payments FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE payments_1 PARTITION OF payments FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO payments SELECT g, g, g / 4.0 FROM generate_series(1, 40) g;
CREATE MATERIALIZED VIEW totals AS SELECT tier, sum(balance) FROM accounts GROUP BY tier;
CREATE UNIQUE INDEX ON totals (tier);

CREATE ROLE clerk;
GRANT SELECT ON accounts TO clerk;
ALTER TABLE accounts ENABLE ROW LEVEL SECURITY;
CREATE POLICY paid ON accounts TO clerk USING (tier = 'paid');
CREATE TABLE events (id int PRIMARY KEY, what text);
CREATE PUBLICATION news FOR TABLE events;
ANALYZE;

-- restart
SELECT sharddb.backup(:'place');
SELECT sharddb.restore(:'place', database => 'postgres', new_name => 'restored');
SELECT sharddb.pause_job(sharddb.backup(:'place', continuous => true));

SELECT pg_create_logical_replication_slot('pending', 'pgoutput');
INSERT INTO events VALUES (1, 'one'), (2, 'two');
UPDATE events SET what = 'first' WHERE id = 1;
DELETE FROM events WHERE id = 2;

BEGIN;
UPDATE accounts SET balance = balance + 1000 WHERE id IN (1, 101);
INSERT INTO payments VALUES (41, 50, 1);
INSERT INTO events VALUES (3, 'prepared');
PREPARE TRANSACTION 'transfer';
BEGIN;
ALTER TABLE bookings ADD COLUMN guest text DEFAULT 'nobody';
PREPARE TRANSACTION 'migration';
