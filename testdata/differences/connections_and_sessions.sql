-- | TLS | by the parameters `ssl_…`, with revocation lists | by the setting `tls_dir`, without revocation lists; also with PostgreSQL 17's direct negotiation: see [security.md](security.md) |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | authentication | `pg_hba.conf` | [the same format](security.md#rules), with trust, reject, scram-sha-256, md5, cert, peer, [LDAP, tokens and user name maps](sso.md); no host names, Kerberos, PAM or RADIUS |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | a Unix-domain socket | is there by default; `client_port` is -1 | is there [if it is set](security.md#unix-domain-sockets), without abstract names, a group of its own or a lock file; `client_port` is NULL |
-- Class: wrong
-- Not shown: it needs the server's settings.

-- | `pg_hba_file_rules` | the file as it is now | the rules in force on the node; SIGHUP reloads them, `pg_reload_conf()` does not |
-- Class: wrong
-- Not shown: it needs the server's settings.

-- | many wrong passwords | all are checked | [their rate is limited](security.md#limits-on-logins), so further attempts wait or are refused |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | a client that closes its side of the connection | its statement runs on, unless `client_connection_check_interval` is set | the session ends with 08006 within a tenth of a second |
-- Class: stricter
-- Not shown: it needs several sessions.

-- | `transaction_timeout` | from version 17 on | as in 17: ends the session with 25P04, whether its transaction is idle, active or delegated |
-- Class: lenient
SET transaction_timeout = '1h';
--   PostgreSQL: ERROR:  42704
--   ShardDB:    (no output)

-- | notices and warnings, as of RAISE NOTICE | are sent at once | are sent within 20 ms, those of COPY and COMMIT at their end |
-- Class: unspecified
-- Not shown: it is a matter of time.

-- | notifications for a node that was cut off | – | kept for ten minutes; then its listening sessions are ended |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | WHERE CURRENT OF a portal of the protocol | works | needs a named portal whose first Execute asks for fewer than 10 rows; is refused otherwise (0A000) |
-- Class: stricter
-- Not shown: it needs the extended protocol.

-- | the unnamed portal in `pg_cursors` | is listed | is not |
-- Class: wrong
-- Not shown: it needs the extended protocol.

-- | the snapshot of a portal | is taken by Bind | is taken by its first Execute, or before the next statement of its transaction if it has a name |
-- Class: unspecified
-- Not shown: it needs the extended protocol.

-- | a cursor declared without SCROLL | goes back if its plan can | the same, over its first 10,000 rows |
-- Class: stricter
BEGIN; DECLARE c CURSOR FOR SELECT * FROM generate_series(1, 20000); MOVE 15000 IN c;
FETCH PRIOR FROM c;
--   PostgreSQL: 14999
--   ShardDB:    ERROR:  55000
ROLLBACK;

-- | `lc_monetary`, `lc_numeric`, `lc_time` | take the locales of the machine | take those of glibc, which are compiled in; an unknown one warns and means `C`. An amount that is written exactly as `C` prints it, such as `$1,234.50`, is read that way in every locale |
-- Class: wrong
SET lc_monetary = 'xx_YY';
--   PostgreSQL: ERROR:  22023
--   ShardDB:    WARNING:  01000

-- | `standard_conforming_strings = off` | also applies inside functions and DO blocks | applies only to the statements of the client, and warns |
-- Class: wrong
SET standard_conforming_strings = off;
--   PostgreSQL: (no output)
--   ShardDB:    WARNING:  01000
SET escape_string_warning = off;
DO $$ BEGIN PERFORM set_config('app.length', length('\n')::text, false); END $$;
SELECT length('\n'), current_setting('app.length');
--   PostgreSQL: 1|1
--   ShardDB:    1|2

-- | `array_nulls`, `backslash_quote`, `exit_on_error`, `lc_messages`, `lo_compat_privileges`, `quote_all_identifiers`, `timezone_abbreviations`, `transform_null_equals` | work | keep their default behaviour; another value warns. A client's SET of an unknown `sharddb.` parameter is refused (42602); elsewhere it warns |
-- Class: wrong
SET transform_null_equals = on;
--   PostgreSQL: (no output)
--   ShardDB:    WARNING:  01000
SELECT NULL = NULL;
--   PostgreSQL: t
--   ShardDB:    NULL
SET sharddb.unknown = 1;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42602

-- | parameters that tune the planner, WAL, vacuum and JIT | work | [`enable_seqscan` and its kin](hints.md#disable-a-method) work; most others have no effect, and change no answer |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g; CREATE INDEX ON t (a); ANALYZE t;
SET random_page_cost = 1000000;
EXPLAIN (COSTS OFF) SELECT * FROM t WHERE a = 1 \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Seq Scan
--   ShardDB:    Index Only Scan

-- | ALTER SYSTEM | changes a file, which counts from `pg_reload_conf()` on | sets what new sessions of the cluster begin with; `pg_reload_conf()` warns, and has no effect |
-- Class: wrong
ALTER SYSTEM SET default_statistics_target = 50;
\connect postgres
SHOW default_statistics_target;
--   PostgreSQL: 100
--   ShardDB:    50
ALTER SYSTEM RESET default_statistics_target;
SELECT pg_reload_conf();
--   PostgreSQL: t
--   ShardDB:    WARNING:  01000
--   ShardDB:    t
\connect postgres
