-- The tables of the prepared transaction and of the index build. The build waits at row 151 while a session holds the lock.

CREATE TABLE ledger (id int PRIMARY KEY, note text);
CREATE INDEX by_note ON ledger (note);
INSERT INTO ledger SELECT i, 'early' FROM generate_series(1, 20) i;
CREATE TABLE stock AS SELECT i AS id FROM generate_series(1, 200) i;
CREATE FUNCTION held(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql
    AS 'BEGIN IF n > 150 THEN PERFORM pg_advisory_xact_lock_shared(1); END IF; RETURN -n; END';
