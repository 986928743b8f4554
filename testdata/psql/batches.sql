-- Many rows under an EXCLUDE constraint: the later one of two is at fault.
CREATE EXTENSION btree_gist;
CREATE TABLE booking (id serial PRIMARY KEY, room int, during int4range, is_void bool DEFAULT false, EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (NOT is_void));
INSERT INTO booking (room, during) SELECT g % 10, int4range(g / 10 * 2, g / 10 * 2 + 2) FROM generate_series(0, 2999) g;
INSERT INTO booking (room, during) SELECT g % 10, int4range(g / 10 + 600, g / 10 + 601 + (g = 433)::int) FROM generate_series(0, 999) g;
INSERT INTO booking (room, during) SELECT g, int4range(599 + (g <> 7)::int, 700) FROM generate_series(0, 19) g;
INSERT INTO booking (room, during) VALUES (20, '[1,100)'), (20, '[200,300)'), (21, '[5,6)'), (21, '[6,7)'), (20, '[100,200)'), (20, '[50,51)');
INSERT INTO booking (room, during) VALUES (22, '(,5)'), (22, '[5,9)'), (22, '[9,)'), (23, '(,)'), (24, '(,)'), (23, '[0,1)');
INSERT INTO booking (room, during) VALUES (1, 'empty'), (1, 'empty'), (NULL, '[1,9)'), (NULL, '[1,9)'), (1, NULL), (1, 'empty'), (1, 'empty');
INSERT INTO booking (room, during, is_void) SELECT g % 2, '[0,1)', true FROM generate_series(1, 20) g;
UPDATE booking SET room = room + 100 WHERE room < 5;
UPDATE booking SET room = room + 3, during = '[0,1)' WHERE lower(during) = 10 AND room IN (6, 7, 8, 9, 102);
UPDATE booking SET is_void = false WHERE is_void AND id = (SELECT min(id) FROM booking WHERE is_void) OR lower(during) = 20;
SELECT count(*) FROM booking;
-- Few rows among many neighbours, of which one is long.
INSERT INTO booking (room, during) VALUES (5, '[1000,900000)');
INSERT INTO booking (room, during) VALUES (6, '[800000,800001)'), (7, '[800000,800001)'), (8, '[800000,800001)'), (5, '[800000,800001)');
INSERT INTO booking (room, during) VALUES (6, '[-5,-4)'), (7, '[700,701)'), (8, '[701,702)'), (9, '[301,302)');
-- DO NOTHING leaves out what conflicts with a stored row, an earlier one or a key, but not with one that was left out.
INSERT INTO booking SELECT 90000 + g % 95, 40 + g % 3, int4range(g, g + 3 + (g % 10 = 0)::int) FROM generate_series(1, 100) g ON CONFLICT DO NOTHING;
INSERT INTO booking SELECT 91000 + g, 41 + g % 3, int4range(g * 2, g * 2 + 1) FROM generate_series(1, 100) g ON CONFLICT DO NOTHING;
SELECT count(*), md5(string_agg(booking::text, '' ORDER BY id)) FROM booking WHERE id >= 90000;
-- COPY names the line.
COPY booking (room, during) FROM stdin WITH (FORMAT csv, HEADER) WHERE room <> 99;
room,during
30,"[1,2)"
99,"[1,2)"
30,"[2,
3)"
31,"[1,9)"
32,"[1,9)"
31,"[8,10)"
33,"[1,9)"
\.
COPY booking (room, during) FROM stdin;
30	[1,2)
30	[2,3)
9	[2,3)
30	[3,4)
30	[4,5)
\.
COPY booking (room, during) FROM stdin;
30	[1,2)
30	[2,3)
30	[3,4)
31	[3,4)
31	[4,5)
\.
-- Other operators, expressions, ordered indexes and deferred checks.
CREATE TABLE cage (name text, animal text, stay numrange, EXCLUDE USING gist (lower(name) WITH =, animal WITH <>, stay WITH &&));
INSERT INTO cage SELECT 'c' || g % 5, 'a' || g % 5, numrange(g, g + 30) FROM generate_series(1, 50) g;
INSERT INTO cage VALUES ('d', 'a', '[1,2]'), ('e', 'a', '[1,2]'), ('D', 'a', '[1,2]'), ('E', 'b', '[2.00,3]');
INSERT INTO cage VALUES ('d', 'a', '[1,2]'), ('e', 'a', '[1,2]'), ('f', 'a', '[1,2]'), ('C0', 'b', '[79,99]');
CREATE TABLE pair (a numeric, b char(3), EXCLUDE (a WITH =, b WITH =));
INSERT INTO pair SELECT g / 2, g % 2 FROM generate_series(1, 100) g;
INSERT INTO pair VALUES (1, '2'), (1, '3'), (2, '2'), (7.00, '1 ');
INSERT INTO pair VALUES (1, '2'), (1, '3'), (2, '2'), (1.0, '3');
CREATE TABLE shift (id int PRIMARY KEY, at daterange, EXCLUDE USING gist (at WITH &&) DEFERRABLE INITIALLY DEFERRED);
BEGIN;
INSERT INTO shift SELECT g, daterange(date '2024-01-01' + g, date '2024-01-03' + g) FROM generate_series(1, 9) g;
UPDATE shift SET at = daterange(lower(at), upper(at) - 1);
COMMIT;
BEGIN;
INSERT INTO shift SELECT g, daterange(date '2024-01-01' + g, date '2024-01-02' + g) FROM generate_series(10, 19) g;
INSERT INTO shift VALUES (20, '[2024-01-15,2024-01-16)');
COMMIT;
SELECT count(*) FROM shift;
-- A late constraint.
CREATE TABLE stay (room int, during int4range, is_void bool);
INSERT INTO stay SELECT g % 7, int4range(g, g + 7), false FROM generate_series(1, 500) g;
INSERT INTO stay VALUES (NULL, '[1,9)', false), (NULL, '[1,9)', false), (1, 'empty', false), (1, NULL, false), (2, '[-9,-5)', true), (2, '(,-5)', false);
\set VERBOSITY terse
ALTER TABLE stay ADD EXCLUDE USING gist (room WITH =, during WITH &&);
ALTER TABLE stay ADD EXCLUDE USING gist (during WITH &&) WHERE (room < 2);
\set VERBOSITY default
ALTER TABLE stay ADD EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (NOT is_void);
ALTER TABLE stay ADD EXCLUDE USING gist (during WITH &&) WHERE (room = 1);
-- A late primary key: rows with large values, partial and expression indexes, and faults far apart.
CREATE TABLE late (id int, n int, w text, tags int[]);
INSERT INTO late SELECT g * 7919 % 30011, nullif(g % 100, 0), CASE WHEN g % 5000 = 0 THEN (SELECT string_agg(md5((g + i)::text), '') FROM generate_series(1, 2000) i) ELSE 'w' || g END, ARRAY[g % 7, g % 11] FROM generate_series(1, 30000) g;
CREATE INDEX ON late (n) WHERE tags[1] = 3;
CREATE UNIQUE INDEX ON late (md5(w));
CREATE INDEX ON late USING gin (tags);
INSERT INTO late VALUES (NULL, 1, 'none');
ALTER TABLE late ADD PRIMARY KEY (id);
UPDATE late SET id = 7919 WHERE id IS NULL;
ALTER TABLE late ADD PRIMARY KEY (id);
DELETE FROM late WHERE w = 'none';
ALTER TABLE late ADD PRIMARY KEY (id);
SELECT count(*), md5(string_agg(late::text, '' ORDER BY id)) FROM late;
SET enable_seqscan = off;
SELECT count(*), sum(id) FROM late WHERE n = 3 AND tags[1] = 3;
SELECT count(*), sum(id) FROM late WHERE tags @> '{6,10}';
SELECT id FROM late WHERE md5(w) = md5('w77');
UPDATE late SET tags = tags || 12, n = n + 1 WHERE id < 50;
SELECT count(*), sum(n) FROM late WHERE tags @> '{12}';
ALTER TABLE late ADD extra int DEFAULT 5, DROP CONSTRAINT late_pkey;
ALTER TABLE late ADD PRIMARY KEY (id, extra);
SELECT count(*), md5(string_agg(late::text, '' ORDER BY id)) FROM late;
