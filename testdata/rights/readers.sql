-- The rows of `t`, and the ways to it that statements.sql takes.
INSERT INTO t VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c')
CREATE VIEW mine AS SELECT k, n, upper(secret) AS made FROM t
CREATE VIEW whole AS SELECT k, n, t::text AS made FROM t
CREATE VIEW theirs AS SELECT k, n, upper(secret) AS made FROM t
CREATE VIEW invoker WITH (security_invoker) AS SELECT k, n, upper(secret) AS made FROM t
CREATE FUNCTION all_rows() RETURNS SETOF t STABLE LANGUAGE sql AS 'TABLE t'
CREATE FUNCTION secrets() RETURNS text STABLE LANGUAGE sql AS $$SELECT string_agg(secret, '' ORDER BY k) FROM t$$
CREATE FUNCTION opened(query text) RETURNS void SECURITY DEFINER LANGUAGE plpgsql AS $$DECLARE c refcursor := 'c'; BEGIN OPEN c FOR EXECUTE query; END$$
ALTER VIEW mine OWNER TO app
ALTER VIEW whole OWNER TO app
ALTER VIEW theirs OWNER TO other
ALTER VIEW invoker OWNER TO other
ALTER FUNCTION opened OWNER TO other
GRANT ALL ON t, theirs, invoker TO app, other
