-- | TLS | is configured by the parameters `ssl_…`, and supports revocation lists | is configured by [the setting `tls_dir`](security.md#certificates), and has no revocation lists. It supports the direct TLS negotiation of PostgreSQL 17 |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | authentication | is configured in `pg_hba.conf` | is configured in [the same format](security.md#rules), with trust, reject, scram-sha-256, md5, cert, peer, [LDAP, tokens and user name maps](sso.md). Host names, Kerberos, PAM and RADIUS are not supported |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | a Unix-domain socket | exists by default | connections are refused unless you [configure a socket](security.md#unix-domain-sockets). The socket cannot have an abstract name or a group of its own, and has no lock file |
-- Class: stricter
-- Not shown: it needs the server's settings.

-- | `pg_hba_file_rules` for a file with mistakes | has a row for each line | has one row, for the first mistake |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | many logins with wrong passwords | all attempts are checked | [their rate is limited](security.md#limits-on-logins), so further attempts wait or are refused |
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

-- | notices and warnings, such as those of RAISE NOTICE | are sent at once | are sent within 20 ms. Those of COPY and COMMIT are sent when the statement ends |
-- Class: unspecified
-- Not shown: it is a matter of time.

-- | notifications for a node that is cut off from the cluster | – | are kept for ten minutes. After that, the node's listening sessions are ended |
-- Class: stricter
-- Not shown: it needs several nodes.

-- | WHERE CURRENT OF with a portal of the extended protocol | works | works only for a named portal whose first Execute asks for fewer than 10 rows, and is refused otherwise (0A000) |
-- Class: stricter
-- Not shown: it needs the extended protocol.

-- | the snapshot of a portal | is taken by Bind | is taken by the portal's first Execute. For a named portal it is taken earlier if its transaction runs another statement first |
-- Class: unspecified
-- Not shown: it needs the extended protocol.

-- | a cursor declared without SCROLL | can move backwards if its plan can | can move backwards likewise, but only within its first 10,000 rows |
-- Class: stricter
BEGIN; DECLARE c CURSOR FOR SELECT * FROM generate_series(1, 20000); MOVE 15000 IN c;
FETCH PRIOR FROM c;
--   PostgreSQL: 14999
--   ShardDB:    ERROR:  55000
ROLLBACK;

-- | `lc_monetary`, `lc_numeric`, `lc_time` | accept the locales that are installed on the machine, and refuse others | accept the locales of glibc, which are compiled in. An amount that is written exactly as the locale `C` prints it, such as `$1,234.50`, has that meaning in every locale |
-- Class: lenient
-- Not shown: it needs the machine's locales.

-- | a string with a backslash in a function, a DO block or EXECUTE, under `standard_conforming_strings = off` | the backslash begins an escape sequence | the string is refused (0A000); write `E'…'` |
-- Class: stricter
SET standard_conforming_strings = off; SET escape_string_warning = off;
DO $$ BEGIN PERFORM '\n'; END $$;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | other values than the default for `allow_system_table_mods`, `exit_on_error`, `extension_control_path`, `icu_validation_level`, `ignore_checksum_failure`, `lo_compat_privileges`, `log_lock_failures`, `log_min_duration_sample`, `log_parameter_max_length_on_error`, `log_replication_commands`, `log_statement_sample_rate`, `log_temp_files`, `log_transaction_sample_rate`, `output_plugin_libraries`, `pg_stat_statements.save`, `.track`, `.track_planning` and `.track_utility`, `pgcrypto.builtin_crypto_enabled`, `timezone_abbreviations`, `track_activities`, `track_counts`, `track_functions` and `zero_damaged_pages`; `backslash_quote = off`, `stats_fetch_consistency = snapshot`, `lc_messages` other than English, preloading a library that is not built in | work | are refused (0A000). An unknown parameter of `sharddb.`, `cron.`, `pgaudit.`, `pgcrypto.` or `pg_stat_statements.` is refused too (42602) |
-- Class: stricter
SET timezone_abbreviations = 'India';
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000
SET sharddb.unknown = 1;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  42602

-- | `a = NULL` in a new view, constraint or other stored definition, under `transform_null_equals = on` | is stored as `a IS NULL` | is refused (0A000) |
-- Class: stricter
SET transform_null_equals = on;
CREATE VIEW v AS SELECT 1 = NULL;
--   PostgreSQL: (no output)
--   ShardDB:    ERROR:  0A000

-- | parameters that tune the planner, WAL, vacuum and JIT | work | [`enable_seqscan` and the other `enable_…` parameters](hints.md#disable-a-method) work. [Parameters that only tune PostgreSQL](configuration.md#which-parameters-count) have no effect |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g; CREATE INDEX ON t (a); ANALYZE t;
SET random_page_cost = 1000000;
EXPLAIN (COSTS OFF) SELECT * FROM t WHERE a = 1 \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Seq Scan
--   ShardDB:    Index Only Scan

-- | a session that begins between ALTER SYSTEM and `pg_reload_conf()` | has the new value only if something else has reloaded or restarted the server meanwhile | [always has the new value](configuration.md#alter-system-and-reloading) |
-- Class: unspecified
ALTER SYSTEM SET default_statistics_target = 50;
\connect postgres
SHOW default_statistics_target;
--   PostgreSQL: 100
--   ShardDB:    50
ALTER SYSTEM RESET default_statistics_target;
