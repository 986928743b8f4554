-- | TLS | by the parameters `ssl_…`, with revocation lists | by the setting `tls_dir`, without revocation lists; also with PostgreSQL 17's direct negotiation: see [security.md](security.md) |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | authentication | `pg_hba.conf` | [the same format](security.md#rules), with trust, reject, scram-sha-256, md5, cert, peer, [LDAP, tokens and user name maps](sso.md); no host names, Kerberos, PAM or RADIUS |
-- Class: internal
-- Not shown: it needs the server's settings.

-- | a Unix-domain socket | is there by default | refuses connections unless [it is set](security.md#unix-domain-sockets); has no abstract names, group of its own or lock file |
-- Class: stricter
-- Not shown: it needs the server's settings.

-- | `pg_hba_file_rules` for a file with mistakes | has a row for each line | has one row, for the first mistake |
-- Class: internal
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

-- | `lc_monetary`, `lc_numeric`, `lc_time` | take the locales of the machine, and refuse others | take those of glibc, which are compiled in. An amount that is written exactly as `C` prints it, such as `$1,234.50`, is read that way in every locale |
-- Class: lenient
-- Not shown: it needs the machine's locales.

-- | a string with a backslash in a function, a DO block or EXECUTE, under `standard_conforming_strings = off` | has escapes | is refused (0A000); write `E'…'` |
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

-- | parameters that tune the planner, WAL, vacuum and JIT | work | [`enable_seqscan` and its kin](hints.md#disable-a-method) work; [those that only tune PostgreSQL](configuration.md#which-parameters-count) have no effect |
-- Class: unspecified
CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g; CREATE INDEX ON t (a); ANALYZE t;
SET random_page_cost = 1000000;
EXPLAIN (COSTS OFF) SELECT * FROM t WHERE a = 1 \g |grep -oE '(Seq|Index|Index Only) Scan'
--   PostgreSQL: Seq Scan
--   ShardDB:    Index Only Scan

-- | a session that begins between ALTER SYSTEM and `pg_reload_conf()` | has the new value if anything else has reloaded or restarted the server meanwhile | [always has it](configuration.md#alter-system-and-reloading) |
-- Class: unspecified
ALTER SYSTEM SET default_statistics_target = 50;
\connect postgres
SHOW default_statistics_target;
--   PostgreSQL: 100
--   ShardDB:    50
ALTER SYSTEM RESET default_statistics_target;
