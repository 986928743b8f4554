-- The key keeps an index that is no longer the oldest.
CREATE TABLE hosts (id int NOT NULL CONSTRAINT rebuilt UNIQUE);
ALTER TABLE hosts ADD PRIMARY KEY (id);
CREATE TABLE guests (early int REFERENCES hosts (id), late int);
REINDEX INDEX CONCURRENTLY rebuilt;

-- In both tables the older key, which would cascade, fires last.
CREATE TABLE parents (id int PRIMARY KEY);
CREATE TABLE retyped (a int REFERENCES parents ON DELETE CASCADE, b int REFERENCES parents);
ALTER TABLE retyped ALTER a TYPE bigint;
CREATE TABLE whole (a int REFERENCES parents ON DELETE CASCADE, b int) PARTITION BY LIST (a);
CREATE TABLE detached PARTITION OF whole DEFAULT;
ALTER TABLE detached ADD FOREIGN KEY (b) REFERENCES parents;
ALTER TABLE whole DETACH PARTITION detached;
INSERT INTO parents VALUES (1), (2);
INSERT INTO retyped VALUES (1, 1);
INSERT INTO detached VALUES (2, 2);

-- The constraint means the built-in operator, not the older one out of sight.
CREATE SCHEMA aside;
CREATE FUNCTION aside.never(int4range, int4range) RETURNS bool IMMUTABLE RETURN false;
CREATE OPERATOR aside.&& (LEFTARG = int4range, RIGHTARG = int4range, FUNCTION = aside.never);
CREATE TABLE spans (r int4range, EXCLUDE USING gist (r WITH &&));
INSERT INTO spans VALUES ('[1,3)');
