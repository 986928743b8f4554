-- Changes of the tables in tables.sql.
\set ECHO none
INSERT INTO keyed (cost) VALUES (1.5);
UPDATE keyed SET cost = NULL;
BEGIN;
UPDATE keyed SET id = 2;
DELETE FROM keyed;
INSERT INTO whole VALUES (1, NULL);
UPDATE whole SET a = 2;
DELETE FROM whole;
INSERT INTO indexed VALUES (1, 2, 3, 'v');
UPDATE indexed SET id = 4;
UPDATE indexed SET a = 5;
DELETE FROM indexed;
COMMIT;
BEGIN;
INSERT INTO keyless VALUES (1);
UPDATE keyless SET a = 2;
DELETE FROM keyless;
INSERT INTO nothing (v) VALUES (1);
UPDATE nothing SET v = 2;
DELETE FROM nothing;
COMMIT;
BEGIN;
INSERT INTO "Other one"."a.b" VALUES (1, 's');
INSERT INTO unlogged VALUES (1);
CREATE TEMPORARY TABLE brief ON COMMIT DROP AS SELECT 1 a;
INSERT INTO parted VALUES (1);
UPDATE parted SET id = 11;
COMMIT;
INSERT INTO kinds VALUES
    (-1, 9007199254740993, 7, 1.5e-7, 1e100, 0.10, true, '\x00ff', '101', '', 'a', 'b', 'c ', E'it''s "é"\\\t\n\x01', '{1,NULL}', '{"a b"}',
     '2020-01-02 03:04:05.678', 'infinity', '3 days', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"a": [1]}', 'sad', '{glad}',
     (1, 'x y'), 12.5, 'keyed');
INSERT INTO kinds (d, e, f, g, h) VALUES ('NaN', '-Infinity', 'Infinity', false, '');
TRUNCATE keyed, whole RESTART IDENTITY;
TRUNCATE parted CASCADE;
TRUNCATE keyless;
CREATE INDEX ON keyless (a);
\set ECHO all
