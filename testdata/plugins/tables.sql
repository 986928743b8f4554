-- Tables with each kind of replica identity, and with types whose names and values need care.
\set ECHO none
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE "Pair" AS (a int, b text);
CREATE DOMAIN price AS numeric(6, 2);
CREATE SCHEMA "Other one";
CREATE SCHEMA aside;
CREATE TYPE aside.size AS ENUM ('s');
CREATE TABLE keyed (id serial PRIMARY KEY, gone int, name varchar(10) NOT NULL DEFAULT 'x', cost price);
ALTER TABLE keyed DROP gone;
CREATE TABLE whole (a int, b text);
ALTER TABLE whole REPLICA IDENTITY FULL;
CREATE TABLE indexed (id int PRIMARY KEY, b int NOT NULL, a int NOT NULL, v text, CONSTRAINT pair UNIQUE (a, b));
ALTER TABLE indexed REPLICA IDENTITY USING INDEX pair;
CREATE TABLE keyless (a int, twice int GENERATED ALWAYS AS (a * 2) STORED);
CREATE TABLE nothing (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v int);
ALTER TABLE nothing REPLICA IDENTITY NOTHING;
CREATE TABLE "Other one"."a.b" ("Select" int PRIMARY KEY, "order" aside.size);
CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10);
CREATE TABLE high PARTITION OF parted DEFAULT;
CREATE UNLOGGED TABLE unlogged (a int);
CREATE TABLE kinds (
    a int2, b int8, c oid, d float4, e float8, f numeric, g bool, h bytea, i bit(3), j varbit, k char(3), l "char", m bpchar,
    n text, o int[], p varchar(5)[], q timestamp(2), r timestamptz, s interval day, t uuid, u jsonb, v mood, w mood[], x "Pair",
    y money, z regclass
);
\set ECHO all
