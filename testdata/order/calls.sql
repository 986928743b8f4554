-- Calls that share a sequence or a setting, in the source of a write and in the write itself.
Q DROP SCHEMA IF EXISTS o CASCADE; CREATE SCHEMA o; SET search_path = o; SET app.n = 0; CREATE SEQUENCE s; SELECT nextval('s')
Q CREATE TABLE t (id int PRIMARY KEY, given bigint, drawn bigint DEFAULT nextval('s'), seen bigint DEFAULT current_setting('app.n')::int)
Q CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.seen := currval('s'); RETURN NEW; END $$
Q $B
Q SELECT * FROM t ORDER BY id; SELECT currval('s')

currval('s')
lastval()
nextval('s')
setval('s', currval('s') + 10)
set_config('app.n', (current_setting('app.n')::int + 1)::text, false)::int

INSERT INTO t (id, given) VALUES (1, $A), (2, $A), (3, $A)
INSERT INTO t (id, given) SELECT g, $A FROM generate_series(1, 4) g
WITH w AS (SELECT g, $A AS a FROM generate_series(1, 4) g) INSERT INTO t (id, given) SELECT * FROM w
INSERT INTO t (id, given) VALUES (1, $A), (2, $A), (1, $A) ON CONFLICT DO NOTHING
INSERT INTO t VALUES (1), (2); INSERT INTO t (id, given) VALUES (1, $A), (2, $A), (3, $A) ON CONFLICT (id) DO UPDATE SET given = currval('s')
INSERT INTO t VALUES (1), (2), (3), (4); UPDATE t SET given = currval('s') WHERE $A > 0
CREATE TRIGGER look BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION look(); INSERT INTO t VALUES (1, $A, 0), (2, $A, 0), (3, $A, 0)
CREATE TABLE p (LIKE t INCLUDING ALL) PARTITION BY HASH (id); CREATE TABLE p0 PARTITION OF p FOR VALUES WITH (MODULUS 1, REMAINDER 0); INSERT INTO p SELECT g, $A FROM generate_series(1, 4) g; INSERT INTO t TABLE p
CREATE TABLE v (LIKE t INCLUDING DEFAULTS); CREATE RULE r AS ON INSERT TO v DO ALSO INSERT INTO t VALUES (NEW.id, $A, 0); INSERT INTO v VALUES (1); INSERT INTO v VALUES (2)
CREATE TABLE v AS SELECT 1 AS id, 0::bigint AS n; CREATE RULE r AS ON UPDATE TO v DO ALSO INSERT INTO t VALUES (OLD.id); UPDATE v SET n = $A
INSERT INTO t (id) VALUES (1), (2), (3) RETURNING drawn, seen, $A
INSERT INTO t VALUES (2); INSERT INTO t (id) VALUES (1), (2), (3) ON CONFLICT (id) DO UPDATE SET given = nextval('s') RETURNING given, drawn, $A
INSERT INTO t VALUES (1), (2), (3); UPDATE t SET given = $A RETURNING given, currval('s'), current_setting('app.n')
INSERT INTO t VALUES (1), (2), (3); UPDATE t SET drawn = DEFAULT, seen = DEFAULT RETURNING drawn, seen, $A
INSERT INTO t VALUES (1), (2), (3); DELETE FROM t WHERE $A > 0 RETURNING currval('s')
WITH w AS (INSERT INTO t (id) SELECT generate_series(1, 3) RETURNING drawn, $A) TABLE w
MERGE INTO t USING (SELECT g, $A AS a FROM generate_series(1, 3) g) s ON false WHEN NOT MATCHED THEN INSERT (id, given) VALUES (g, a)
