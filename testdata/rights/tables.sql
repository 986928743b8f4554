-- Each paragraph makes a kind of table `t`, which gets a guard of guards.sql and meets all of statements.sql.

CREATE TABLE t (k int PRIMARY KEY, n int, secret text)

CREATE TABLE t (k int PRIMARY KEY, n int, secret text) PARTITION BY RANGE (k)
CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (2)
CREATE TABLE high (secret text, n int, k int NOT NULL)
ALTER TABLE t ATTACH PARTITION high DEFAULT
