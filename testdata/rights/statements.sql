-- `app` runs each line in a transaction of its own. It owns the views `mine` and `whole`, `other` owns `theirs` and the
-- function `opened`, and `invoker` is a view of `other` with security_invoker.
TABLE t
SELECT k FROM t FOR UPDATE
SELECT k FROM theirs FOR UPDATE
SELECT k FROM invoker FOR SHARE
SELECT k FROM all_rows() FOR UPDATE
INSERT INTO t VALUES (4, 0, 'x'), (5, 0, 'y')
INSERT INTO t VALUES (4, 7, 'x') RETURNING 1 + 1
INSERT INTO t VALUES (4, 0, 'x') RETURNING k
INSERT INTO t VALUES (1, 0, 'x') ON CONFLICT (k) DO UPDATE SET n = 1
INSERT INTO t VALUES (2, 0, 'x') ON CONFLICT (k) DO UPDATE SET n = 1 RETURNING secret
INSERT INTO mine (k) VALUES (4) RETURNING made
UPDATE t SET n = 1
UPDATE t SET n = 7 RETURNING 'done'::text
UPDATE t SET n = 1 RETURNING k
UPDATE t SET n = 1 RETURNING (SELECT secret)
UPDATE t SET n = v.x FROM (VALUES (1)) v (x) RETURNING v.x
UPDATE t SET k = k + 10 RETURNING n
UPDATE mine SET n = 1
UPDATE mine SET n = 1 RETURNING made
UPDATE mine SET n = length(made)
UPDATE mine SET n = 1 WHERE made = 'B'
UPDATE whole SET n = 1 RETURNING made
UPDATE theirs SET n = 1 RETURNING made
UPDATE invoker SET n = 1 RETURNING made
DELETE FROM t
DELETE FROM t RETURNING current_user
DELETE FROM t RETURNING t
DELETE FROM mine RETURNING made
DELETE FROM invoker WHERE made = 'B'
MERGE INTO t USING (VALUES (1), (2), (4)) v (x) ON k = x WHEN MATCHED THEN UPDATE SET n = 1 WHEN NOT MATCHED THEN INSERT VALUES (x + 10)
MERGE INTO t USING (VALUES (1)) v (x) ON true WHEN MATCHED THEN UPDATE SET n = 7
MERGE INTO t USING (VALUES (1)) v (x) ON true WHEN MATCHED THEN UPDATE SET n = k
MERGE INTO t USING (VALUES (1)) v (x) ON true WHEN MATCHED THEN DELETE
MERGE INTO t USING (VALUES (1)) v (x) ON true WHEN MATCHED AND t IS NOT NULL THEN DELETE
LOCK mine
LOCK mine IN ACCESS SHARE MODE
LOCK theirs
LOCK invoker
SELECT opened('SELECT current_user::text'); FETCH ALL FROM c
SELECT opened('SELECT k FROM t'); FETCH ALL FROM c
SELECT opened('SELECT secrets()'); FETCH ALL FROM c
DECLARE c CURSOR FOR SELECT k FROM t; FETCH ALL FROM c
