-- Constraints that note neither their index, their firing order nor their operator.
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child (id int, a int REFERENCES parent, b int);
INSERT INTO parent VALUES (1);
INSERT INTO child VALUES (7, 1, 1);
ALTER TABLE child ADD FOREIGN KEY (b) REFERENCES parent ON DELETE CASCADE;
ALTER TABLE child ALTER a TYPE bigint;

CREATE FUNCTION overlap(int, int) RETURNS bool IMMUTABLE RETURN $1 = $2;
CREATE FUNCTION differ(int, int) RETURNS bool IMMUTABLE RETURN $1 <> $2;
CREATE OPERATOR && (LEFTARG = int, RIGHTARG = int, FUNCTION = overlap, COMMUTATOR = &&);
CREATE EXTENSION btree_gist;
CREATE TABLE t (n int, EXCLUDE USING gist (n WITH &&));
INSERT INTO t VALUES (1);
