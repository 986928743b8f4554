-- A user's database has the name of a template.
CREATE DATABASE template1;

-- The slot has changes from before there were change logs.
CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE);
INSERT INTO t VALUES (1, 1), (2, 2);
CREATE PUBLICATION p FOR TABLE t;
SELECT pg_create_logical_replication_slot('s', 'pgoutput');
INSERT INTO t VALUES (4, 4) \; DELETE FROM t WHERE id = 1;
BEGIN;
INSERT INTO t VALUES (6, 6), (5, 5);
PREPARE TRANSACTION 'x';

CREATE DATABASE earlier;
\c earlier
CREATE TABLE t AS SELECT to_tsvector('russian', 'ёлками') v;
CREATE INDEX ON t USING gin (v);
