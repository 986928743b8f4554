-- Both tables are split, so that a transaction over ids below and above 100 commits in two phases.

CREATE TABLE accounts (id int PRIMARY KEY, owner text NOT NULL, balance int8 NOT NULL CHECK (balance >= 0));
CREATE INDEX by_owner ON accounts (owner);
CREATE TABLE events (id int PRIMARY KEY, serial bigserial, what text);
INSERT INTO accounts SELECT i, 'owner ' || i % 10, 1000 FROM generate_series(1, 300) i;
INSERT INTO events (id, what) SELECT i, 'early' FROM generate_series(10, 290, 10) i;
SELECT sharddb.split_table('accounts', 100);
SELECT sharddb.split_table('events', 0);
SELECT sharddb.split_table('events', 100);
