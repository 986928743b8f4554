-- Definitions that format 1 kept, and that PostgreSQL refuses.

CREATE TABLE old_name (id int PRIMARY KEY) WITH (no_such_parameter = 1);
INSERT INTO old_name VALUES (1), (2);
CREATE VIEW broken AS SELECT id FROM old_name;
ALTER TABLE old_name RENAME TO new_name;

CREATE TABLE drawn (id int PRIMARY KEY, lot float8 GENERATED ALWAYS AS (random()) STORED);
INSERT INTO drawn (id) VALUES (1), (2);
CREATE TABLE records AS SELECT ROW(1, 'a "b"', NULL) AS r;
