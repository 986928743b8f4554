-- More rights, as in rights.sql, for the places of unreached.sql. No index may have these functions, and their queries are inlined
-- for a role that has all privileges.

-- SELECT.
probe.stable_table($K)

probe.stable_column($K)

probe.stable_view($K)

probe.stable_nested($K)

probe.stable_rows($K)

-- Rows.
probe.stable_policy($K)

-- EXECUTE, on the function or within its query.
probe.stable_closed($K)

probe.stable_caller($K)
