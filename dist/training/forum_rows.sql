-- The rows of the forum, and its job queue.
INSERT INTO category (name) SELECT md5(g::text) FROM generate_series(1, 20) g;
INSERT INTO account (email, name, bio) SELECT g || '@example.org', md5(g::text), repeat(md5(g::text), 3) FROM generate_series(1, 2000) g;
INSERT INTO topic (category_id, account_id, title) SELECT 1 + g % 20, 1 + g * 7 % 2000, md5(g::text) FROM generate_series(1, 1000) g;
INSERT INTO post (topic_id, account_id, body) SELECT 1 + g % 1000, 1 + g * 13 % 2000, repeat(md5(g::text), 4) FROM generate_series(1, 8000) g;
CREATE TABLE job (id bigserial PRIMARY KEY, due timestamptz NOT NULL DEFAULT now(), body jsonb);
CREATE INDEX ON job (due);
INSERT INTO job (body) SELECT '{}' FROM generate_series(1, 100);
ANALYZE;
