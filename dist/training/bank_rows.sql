-- A bank, for the scripts routines, values and batches. :rows is the number of its payments.
CREATE EXTENSION pg_trgm;
CREATE EXTENSION btree_gist;
CREATE TABLE holder (id int PRIMARY KEY, name text NOT NULL, iban text UNIQUE, balance numeric(14, 2) DEFAULT 0, roles text[], profile jsonb);
CREATE TABLE payment (id bigint PRIMARY KEY, holder int NOT NULL REFERENCES holder ON DELETE CASCADE, at timestamptz, amount numeric(12, 2),
    purpose text, token uuid, details jsonb);
CREATE INDEX ON payment (holder, at);
INSERT INTO holder SELECT g, initcap(md5(g::text)::char(9)) || ' Müller', 'DE' || lpad((g::bigint * 7919)::text, 20, '0'), 0, ARRAY['r' || g % 7, 'g' || g % 90],
    jsonb_build_object('limit', g % 40 * 500, 'home', jsonb_build_object('town', 'town ' || g % 70, 'code', g)) FROM generate_series(1, :rows / 20) g;
INSERT INTO payment SELECT g, 1 + g * 13 % (:rows / 20), timestamptz '2023-05-01' + g * interval '11 minutes', g % 7001 / 3.0 - 900,
    format('Invoice %s for %s services, paid by card ending %s', g, (ARRAY['cleaning', 'hosting', 'legal'])[1 + g % 3], left(md5(g::text), 4)),
    gen_random_uuid(), ('{"channel": "c' || g % 6 || '", "risk": ' || g % 100 / 100.0 || ', "steps": [{"n": 1, "ok": true}, {"n": ' || g % 9 || '}]}')::jsonb
    FROM generate_series(1, :rows) g;
ANALYZE holder, payment;
