-- Constraints were validated against the rows that a policy showed.
CREATE ROLE app;
GRANT ALL ON SCHEMA public TO app;
SET ROLE app;
CREATE DOMAIN amount AS int;
CREATE TABLE orders (id int PRIMARY KEY, mail text, total int, fee amount);
INSERT INTO orders VALUES (1, NULL, 1, 1), (2, 'b', -1, 1), (3, 'c', 1, -1), (4, 'd', 1, NULL), (5, 'e', 1, 1);
CREATE TABLE events (tenant text) PARTITION BY LIST (tenant);
CREATE TABLE rest PARTITION OF events DEFAULT;
CREATE TABLE of_b (tenant text);
INSERT INTO events VALUES ('a'), ('z');
INSERT INTO of_b VALUES ('b'), ('c');
ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE rest ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE of_b ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE orders ALTER mail SET NOT NULL, ADD CONSTRAINT positive CHECK (total > 0);
ALTER DOMAIN amount ADD CONSTRAINT no_debt CHECK (VALUE >= 0);
ALTER DOMAIN amount SET NOT NULL;
CREATE TABLE of_a PARTITION OF events FOR VALUES IN ('a');
ALTER TABLE events ATTACH PARTITION of_b FOR VALUES IN ('b');
RESET ROLE;

-- ATTACH took a plain unique index for one with NULLS NOT DISTINCT.
CREATE TABLE codes (kind int, code int, UNIQUE NULLS NOT DISTINCT (kind, code)) PARTITION BY LIST (kind);
CREATE TABLE codes_1 (kind int, code int, UNIQUE (kind, code));
ALTER TABLE codes ATTACH PARTITION codes_1 FOR VALUES IN (1);

-- Each of the following lines has two statements. The second runs while the transaction of the first is open.
CREATE TABLE keyless (id int PRIMARY KEY);
CREATE TABLE emptied (id int PRIMARY KEY);
CREATE TABLE shrunk (id int PRIMARY KEY) PARTITION BY LIST (id);
CREATE TABLE shrunk_1 PARTITION OF shrunk FOR VALUES IN (1);
CREATE TABLE grown (id int PRIMARY KEY) PARTITION BY LIST (id);
CREATE TABLE grown_1 (id int NOT NULL);
CREATE TABLE children (keyless int, emptied int, shrunk int, grown int);
INSERT INTO emptied VALUES (1);
INSERT INTO children (emptied) VALUES (1);
CREATE TABLE gone (id int);
CREATE TABLE narrowed (id int, note text);
CREATE TABLE notes (id int);
CREATE FUNCTION answer() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 42; END';
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TYPE mood AS ENUM ('fine');
CREATE SCHEMA attic;
CREATE ROLE guest;
-- races
ALTER TABLE children ADD FOREIGN KEY (keyless) REFERENCES keyless; ALTER TABLE keyless DROP CONSTRAINT keyless_pkey
ALTER TABLE children ADD FOREIGN KEY (emptied) REFERENCES emptied; TRUNCATE emptied
ALTER TABLE children ADD FOREIGN KEY (shrunk) REFERENCES shrunk; DROP TABLE shrunk_1
ALTER TABLE grown ATTACH PARTITION grown_1 FOR VALUES IN (1); ALTER TABLE children ADD FOREIGN KEY (grown) REFERENCES grown
CREATE VIEW of_gone AS TABLE gone; DROP TABLE gone
CREATE VIEW of_narrowed AS TABLE narrowed; ALTER TABLE narrowed DROP note
ALTER TABLE notes ALTER id SET DEFAULT answer(); DROP FUNCTION answer
CREATE TRIGGER pass BEFORE INSERT ON notes FOR EACH ROW EXECUTE FUNCTION pass(); DROP FUNCTION pass
CREATE TABLE moods (id int, mood mood); DROP TYPE mood
CREATE TABLE attic.boxes AS SELECT 1 AS id; DROP SCHEMA attic
GRANT SELECT ON notes TO guest; DROP ROLE guest
