-- In each paragraph a superuser commits the first line. `app` may see that commit only if it may read the past and all rows of
-- `t`, and may undo it only if PostgreSQL also lets it run the second line with row_security off.

UPDATE t SET n = 5
UPDATE t SET k = 1, n = 0, secret = 'a' WHERE false

DELETE FROM t WHERE k > 1
INSERT INTO t VALUES (9, 0, 'x')

INSERT INTO t VALUES (0, 0, 'x')
DELETE FROM t WHERE false
