-- Each paragraph is a kind of right that `app` lacks: an expression over $K, then statements that a superuser runs before the
-- second half of a place.

-- None is missing.
probe.low($K)

-- SELECT, in bodies that may be inlined and in others.
probe.of_table($K)

probe.of_atomic($K)

probe.of_code($K)

probe.of_column($K)

probe.of_view($K)

probe.of_catalog($K)

probe.of_member($K)

probe.of_foreign($K)

-- USAGE on a schema.
probe.of_schema($K)

probe.of_type($K)

-- Rows of another table.
probe.of_policy($K)

probe.of_rows($K)

-- Rows of the place's own tables.
probe.high($K)
CALL probe.hide_rows()

probe.low($K)
CALL probe.hide_rows()
SET row_security = off

-- EXECUTE.
probe.definer($K)

probe.inlined($K)

probe.of_definer($K)

(OPERATOR(probe.@@@) $K)

(ROW($K)::probe.amount::int)

lcm($K, 1000)

(probe.st_y(probe.st_point(0, $K + 1000))::int)

probe.of_sleep($K)

-- To be another role.
probe.of_role($K)

-- To choose the code that the server's own queries run.
probe.low($K)
SET search_path = work, trap, pg_catalog
