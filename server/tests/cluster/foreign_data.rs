//! What foreign tables and `dblink` do beyond PostgreSQL's answers, which `compare::foreign` has: their guards, and what they
//! refuse.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::past::{client_of, failure, run};
use crate::postgres::{Postgres, programs};
use crate::tls::support::{Secured, text};
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use tokio_postgres::{Client, NoTls};

const HBA: &str = "host all reader 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n";

const REMOTE: &str = "CREATE ROLE reader LOGIN PASSWORD 'hush'; CREATE TABLE t AS SELECT 1 AS a; CREATE TABLE log (a int);
    CREATE VIEW slow AS SELECT pg_sleep(600)::text AS a; GRANT ALL ON t, log, slow TO reader";

const SLEEPERS: &str = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'";

/// A cluster with the server `far`, whose tables `app` may read by a password.
struct Ends {
    server: Postgres,
    cluster: Cluster,
    remote: Client,
    admin: Client,
    app: Client,
}

impl Ends {
    async fn start(nodes: usize) -> Ends {
        let hba = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&hba, HBA).expect("writes");
        std::fs::set_permissions(&hba, PermissionsExt::from_mode(0o644)).expect("is ours");
        let args = ["-c", &format!("hba_file={}", hba.path().display())];
        let server = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), &args);
        let remote = connect_to(&server.url()).await.expect("connects");
        run(&remote, REMOTE).await;

        let cluster = Cluster::start(nodes).await;
        let (admin, port) = (cluster.client(0).await, server.port);
        let shared = "CREATE EXTENSION postgres_fdw; CREATE EXTENSION dblink; CREATE ROLE app LOGIN;
            GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO app; GRANT CREATE ON SCHEMA public TO app";
        run(&admin, shared).await;

        let app = client_of(&cluster, nodes - 1, "app").await;
        let own = format!(
            "CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{port}', dbname 'postgres');
            CREATE USER MAPPING FOR app SERVER far OPTIONS (user 'reader', password 'hush');
            IMPORT FOREIGN SCHEMA public FROM SERVER far INTO public"
        );
        run(&app, &own).await;
        Ends { server, cluster, remote, admin, app }
    }

    fn address(&self, rest: &str) -> String {
        format!("host=127.0.0.1 port={} dbname=postgres {rest}", self.server.port)
    }

    async fn await_sleepers(&self, count: &str) {
        eventually("the remote queries", async || value(&self.remote, SLEEPERS).await == count)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ordinary_role_needs_a_password_that_is_asked_for() {
    let ends = Ends::start(3).await;
    let Ends { admin, app, .. } = &ends;
    assert_eq!(value(app, "TABLE t").await, "1");

    let connect = |rest| format!("SELECT dblink_connect('{}')", ends.address(rest));
    run(app, &connect("user=reader password=hush")).await;
    for (sql, code) in [
        (&*connect("user=reader password=wrong"), "08001"),
        (&*connect("user=reader"), "2F003"),
        (&*connect("user=postgres password=hush"), "2F003"),
        (&*connect("user=reader password=hush sslkey=node.key"), "42501"),
        ("ALTER SERVER far OPTIONS (sslcert 'node.crt')", "42501"),
        ("ALTER USER MAPPING FOR app SERVER far OPTIONS (password_required 'false')", "42501"),
        ("ALTER USER MAPPING FOR app SERVER far OPTIONS (SET user 'postgres'); TABLE t", "2F003"),
        ("CREATE FOREIGN DATA WRAPPER own HANDLER postgres_fdw_handler", "42501"),
        ("BEGIN; TABLE t; PREPARE TRANSACTION 'far'", "0A000"),
    ] {
        assert_eq!(failure(app, sql).await, code, "{sql}");
    }

    // A connection that a superuser has opened is not handed on.
    let shared = "DROP USER MAPPING FOR app SERVER far;
        CREATE USER MAPPING FOR PUBLIC SERVER far OPTIONS (user 'postgres', password 'unasked')";
    run(admin, shared).await;
    assert_eq!(value(admin, "TABLE t").await, "1");
    assert_eq!(failure(admin, "SET ROLE app; TABLE t").await, "2F003");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_only_read() {
    let ends = Ends::start(1).await;
    run(&ends.admin, "CREATE PUBLICATION everything FOR ALL TABLES").await;
    run(&ends.app, "CREATE VIEW v AS TABLE t; CREATE TABLE parted (a int) PARTITION BY LIST (a)")
        .await;
    for sql in [
        "INSERT INTO t VALUES (2)",
        "UPDATE t SET a = 2",
        "DELETE FROM v",
        "MERGE INTO t USING log ON true WHEN MATCHED THEN DELETE",
        "COPY t FROM STDIN",
        "TRUNCATE t",
        "SELECT * FROM t FOR UPDATE",
        "SELECT ctid FROM t",
        "ALTER TABLE parted ATTACH PARTITION t DEFAULT",
        "CREATE FOREIGN TABLE part PARTITION OF parted DEFAULT SERVER far",
        "CREATE TABLE child () INHERITS (t)",
    ] {
        assert_eq!(failure(&ends.app, sql).await, "0A000", "{sql}");
    }

    let published = "SELECT count(*) FROM pg_publication_tables WHERE tablename = 't'";
    assert_eq!(value(&ends.admin, published).await, "0");
    assert_eq!(rows(&ends.remote, "TABLE t").await, [["1"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_has_one_snapshot_and_follows_migrations() {
    let ends = Ends::start(3).await;
    let Ends { remote, admin, app, .. } = &ends;
    run(app, "BEGIN; TABLE t").await;
    run(remote, "INSERT INTO log VALUES (1)").await;
    run(app, "SAVEPOINT s; ALTER FOREIGN TABLE t ADD missing int").await;
    assert_eq!(failure(app, "TABLE t").await, "42703");
    assert_eq!(value(app, "ROLLBACK TO s; SELECT count(*) FROM log").await, "0");
    assert_eq!(value(app, "COMMIT; SELECT count(*) FROM log").await, "1");

    // A connection that was lost between two transactions is made anew.
    let end =
        "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'reader'";
    assert_eq!(value(remote, end).await, "t");
    let statement = app.prepare("SELECT a FROM t WHERE a = $1").await.expect("prepares");
    assert_eq!(app.query(&statement, &[&2]).await.expect("reads").len(), 0);

    run(remote, "INSERT INTO log VALUES (2)").await;
    run(admin, "ALTER FOREIGN TABLE t OPTIONS (SET table_name 'log')").await;
    assert_eq!(app.query(&statement, &[&2]).await.expect("reads").len(), 1);
    run(admin, "DROP USER MAPPING FOR app SERVER far").await;
    assert_eq!(failure(app, "TABLE t").await, "42704");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_called_dblink_is_not_run_again() {
    let ends = Ends::start(3).await;
    let schema = "CREATE TABLE own (id int PRIMARY KEY, v int); INSERT INTO own VALUES (1, 0);
        CREATE FUNCTION noted() RETURNS int LANGUAGE plpgsql AS $$ BEGIN
            PERFORM dblink_exec('far', 'INSERT INTO log VALUES (1)'), dblink_exec('far', 'BEGIN; LOCK t; COMMIT'); RETURN 1;
        END $$;
        CREATE PROCEDURE nested() LANGUAGE plpgsql AS
            'DECLARE c int; BEGIN WITH u AS (UPDATE own SET v = v + n FROM noted() n WHERE id = 1 RETURNING 1) SELECT count(*) FROM u INTO c; END'";
    run(&ends.app, schema).await;

    let holder = connect_to(&ends.server.url()).await.expect("connects");
    let update = "WITH u AS (UPDATE own SET v = v + n FROM noted() n WHERE id = 1 RETURNING 1) SELECT count(*) FROM u";
    for sql in [update, &format!("BEGIN; {update}"), "CALL nested()"] {
        // The row changes while the statement waits on the other server.
        run(&holder, "TRUNCATE log").await;
        run(&holder, "BEGIN; LOCK t").await;
        let conflict = async {
            let count = "SELECT count(*) FROM log";
            eventually("the remote write", async || value(&holder, count).await == "1").await;
            run(&ends.admin, "UPDATE own SET v = v + 10").await;
            run(&holder, "COMMIT").await;
        };
        assert_eq!(tokio::join!(failure(&ends.app, sql), conflict).0, "40001", "{sql}");
        run(&ends.app, "ROLLBACK").await;
        assert_eq!(rows(&holder, "TABLE log").await, [["1"]], "{sql}");
    }

    // From each node, and often enough for a route to be learned.
    run(&holder, "TRUNCATE log").await;
    for node in 0..3 {
        let client = client_of(&ends.cluster, node, "app").await;
        for _ in 0..10 {
            run(&client, "CALL nested()").await;
        }
    }
    assert_eq!(value(&holder, "SELECT count(*) FROM log").await, "30");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn passwords_stay_out_of_logs_and_views() {
    let ends = Ends::start(1).await;
    let Ends { admin, app, .. } = &ends;
    let logged = "ALTER ROLE app SET log_statement = 'all'; ALTER ROLE app SET pgaudit.log = 'all';
        ALTER ROLE app SET pgaudit.log_parameter = on; CREATE EXTENSION pg_stat_statements; CREATE ROLE other LOGIN";
    run(admin, logged).await;

    let (client, address) =
        (client_of(&ends.cluster, 0, "app").await, ends.address("user=reader password=hush"));
    let url = format!("postgres://reader:hush@127.0.0.1:{}/postgres", ends.server.port);
    run(&client, "ALTER USER MAPPING FOR app SERVER far OPTIONS (SET password 'hush')").await;
    client.execute("SELECT dblink_connect('a', $1)", &[&address]).await.expect("connects");
    failure(&client, &format!("SELECT dblink_exec('{url}', 'nonsense')")).await;
    run(&client, &format!("SELECT dblink_exec('{address}', 'RESET ALL')")).await;

    for view in ["pg_stat_activity", "pg_stat_statements", "sharddb.statements", "sharddb.ddl_log"]
    {
        let all = format!("{:?}", rows(admin, &format!("TABLE {view}")).await);
        assert!(!all.contains("hush"), "{view}: {all}");
    }
    ends.cluster.logs(0, "RESET ALL").await;
    assert!(!ends.cluster.nodes[0].log().contains("hush"), "{}", ends.cluster.nodes[0].log());

    let shown = "SELECT count(umoptions) FROM pg_user_mappings";
    let other = client_of(&ends.cluster, 0, "other").await;
    assert_eq!([value(app, shown).await, value(&other, shown).await], ["1", "0"]);
    assert_eq!(failure(&other, "TABLE pg_user_mapping").await, "42501");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interruptions_reach_the_other_server() {
    let ends = Ends::start(1).await;
    run(&ends.app, "SELECT dblink_connect('kept', 'far')").await;
    for sql in [
        "TABLE slow",
        "SELECT * FROM dblink('kept', 'TABLE slow') t (a text)",
        "SELECT * FROM dblink('far', 'TABLE slow') t (a text)",
    ] {
        let cancel = async {
            ends.await_sleepers("1").await;
            ends.app.cancel_token().cancel_query(NoTls).await.expect("is sent");
        };
        assert_eq!(tokio::join!(failure(&ends.app, sql), cancel).0, "57014", "{sql}");
        ends.await_sleepers("0").await;

        let limited = format!("SET LOCAL statement_timeout = '500ms'; {sql}");
        assert_eq!(failure(&ends.app, &limited).await, "57014", "{sql}");
        ends.await_sleepers("0").await;
    }
    let both = "SELECT * FROM t, dblink('kept', 'SELECT 2') d (b int)";
    assert_eq!(rows(&ends.app, both).await, [["1", "2"]]);

    let leaving = client_of(&ends.cluster, 0, "app").await;
    run(&leaving, "SELECT dblink_connect('a', 'far'), dblink_send_query('a', 'TABLE slow')").await;
    ends.await_sleepers("1").await;
    drop(leaving);
    ends.await_sleepers("0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_and_rows_have_limits() {
    let mut ends = Ends::start(1).await;
    let address = ends.address("user=postgres");
    let many = format!("SELECT dblink_connect(g::text, '{address}') FROM generate_series(1, 65) g");
    assert_eq!(failure(&ends.admin, &many).await, "53300");
    assert_eq!(value(&ends.admin, "SELECT cardinality(dblink_get_connections())").await, "64");
    run(&ends.admin, &format!("SELECT dblink_disconnect('1'), dblink_connect('{address}')")).await;

    ends.cluster.roll(0, &[("SHARDDB_MEMORY_BYTES", "536870912")]).await;
    let app = client_of(&ends.cluster, 0, "app").await;
    let large = "SELECT count(*) FROM dblink('far', 'SELECT repeat(''x'', 100000), generate_series(1, 15000)') t (a text, b int)";
    assert_eq!(failure(&app, large).await, "53200");
    assert_eq!(value(&app, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_end_of_a_remote_session_is_an_error_and_no_more() {
    let ends = Ends::start(1).await;
    let Ends { remote, app, .. } = &ends;
    run(app, "SELECT dblink_connect('kept', 'far'); BEGIN; TABLE t").await;
    let end = "SELECT count(pg_terminate_backend(pid, 60000)) FROM pg_stat_activity WHERE usename = 'reader'";
    assert_eq!(value(remote, end).await, "2");

    assert_eq!(failure(app, "TABLE t").await, "08006");
    assert_eq!(failure(app, "ROLLBACK; SELECT dblink_exec('kept', 'RESET ALL')").await, "08006");
    assert_eq!(failure(app, "DO 'BEGIN RAISE admin_shutdown; END'").await, "57P01");
    assert_eq!(value(app, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn options_choose_the_host_and_restrict_the_login() {
    let ends = Ends::start(1).await;
    run(&ends.remote, "ALTER ROLE postgres SET default_transaction_read_only = on").await;
    let (theirs, ours) = (ends.server.port, ends.cluster.nodes[0].sql);
    let port_of = |options: &str| {
        let both = format!("host=127.0.0.1,127.0.0.1 port={theirs},{ours} dbname=postgres");
        format!("SELECT * FROM dblink('{both} {options}', 'SELECT inet_server_port()') t (a int)")
    };

    for (options, port) in [
        ("target_session_attrs=read-write", ours),
        ("target_session_attrs=read-only", theirs),
        ("target_session_attrs=primary keepalives_idle=60 tcp_user_timeout=5000", theirs),
        ("target_session_attrs=prefer-standby keepalives=0", theirs),
        ("user=reader password=hush require_auth=md5,scram-sha-256", theirs),
        ("require_auth=!password", theirs),
    ] {
        assert_eq!(value(&ends.admin, &port_of(options)).await, port.to_string(), "{options}");
    }
    for options in [
        "target_session_attrs=standby",
        "target_session_attrs=nearest",
        "require_auth=scram-sha-256",
        "require_auth=!none",
        "user=reader password=hush require_auth=none",
        "sslcertmode=require",
        "sslnegotiation=direct",
        "sslrootcert=system sslmode=prefer",
    ] {
        assert_eq!(failure(&ends.admin, &port_of(options)).await, "08001", "{options}");
    }

    let (balanced, mut seen) = (port_of("load_balance_hosts=random"), BTreeSet::new());
    eventually("both hosts", async || {
        seen.insert(value(&ends.admin, &balanced).await);
        seen.len() == 2
    })
    .await;

    // The authorities of the system are no file that a role could probe.
    run(&ends.app, "ALTER SERVER far OPTIONS (sslrootcert 'system')").await;
    assert_eq!(failure(&ends.app, "TABLE t").await, "08001");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newer_options_of_tls_are_obeyed() {
    let (other, mut cluster) = (Secured::start("", &[]).await, Cluster::plan(&[None]));
    cluster.restart_with(0, &[("SSL_CERT_FILE", text(&other.path("ca.crt")))]);
    let client = cluster.client(0).await;
    run(&client, "CREATE EXTENSION dblink").await;

    let (port, files) = (other.cluster.nodes[0].sql, other.path("client.ann"));
    let own = format!("sslcert={0}.crt sslkey={0}.key", files.display());
    let session = |options: &str| {
        let address = format!("host=localhost hostaddr=127.0.0.1 port={port} sslrootcert=system");
        let shown =
            "SELECT concat(version, client_dn) FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
        format!("SELECT * FROM dblink('{address} {options}', '{shown}') t (a text)")
    };

    for (options, shown) in [
        ("", "TLSv1.3"),
        ("sslnegotiation=direct ssl_max_protocol_version=TLSv1.2", "TLSv1.2"),
        (&*format!("{own} sslcertmode=require"), "TLSv1.3/CN=ann"),
        (&*format!("{own} sslcertmode=disable"), "TLSv1.3"),
    ] {
        assert_eq!(value(&client, &session(options)).await, shown, "{options}");
    }
    for options in ["host=wrong", "sslcertmode=require"] {
        assert_eq!(failure(&client, &session(options)).await, "08001", "{options}");
    }
}
