CREATE EXTENSION pg_cron;
SELECT cron.schedule('yearly', '@yearly', 'ANALYZE');
CREATE DATABASE library TEMPLATE template0 LOCALE 'en_US.UTF-8';
\connect library
CREATE EXTENSION citext;
CREATE EXTENSION isn;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION vector;

CREATE TABLE books (id serial PRIMARY KEY, isbn isbn13 UNIQUE, author citext UNIQUE, title text, body text);
INSERT INTO books (author, title) SELECT 'Émile ' || g, 'Война ' || g FROM generate_series(1, 100) g;
UPDATE books SET isbn = '978-0-393-04002-9', body = repeat('several chunks ', 40000) WHERE id = 1;
UPDATE books SET body = repeat(title, 1000) WHERE id IN (2, 3);
CREATE INDEX books_trigrams ON books USING gin (title gin_trgm_ops);
CREATE INDEX books_reversed ON books (reverse(title));

-- The view keeps the operator that it was made with.
CREATE VIEW labels AS SELECT id, title || id AS label FROM books;
CREATE OPERATOR || (LEFTARG = text, RIGHTARG = int, FUNCTION = repeat);

-- Older rows keep their former key, and the tag of their former type.
SET TimeZone = 'UTC';
CREATE TABLE loans (id int PRIMARY KEY, due timestamp UNIQUE, fee int);
INSERT INTO loans SELECT g, '2020-01-01'::date + g, g FROM generate_series(1, 100) g;
CREATE INDEX loans_fee ON loans USING brin (fee);
ALTER TABLE loans DROP CONSTRAINT loans_pkey;
ALTER TABLE loans ALTER due TYPE timestamptz;
INSERT INTO loans VALUES (7, '2021-01-01', 7);

CREATE TABLE holds (id int PRIMARY KEY, expires timestamptz) WITH (expire_column = expires, expire_every = '1 s');
INSERT INTO holds VALUES (1, 'infinity'), (2, NULL);

-- So many lists of so many dimensions need two levels of centroids.
CREATE TABLE covers (id int PRIMARY KEY, embedding halfvec(4000));
INSERT INTO covers SELECT g, ARRAY[g % 40, g / 40] || array_fill(0, '{3998}') FROM generate_series(1, 1100) g;
CREATE INDEX covers_near ON covers USING ivfflat (embedding halfvec_l2_ops) WITH (lists = 270);
ANALYZE;
