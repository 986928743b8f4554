//! The output plugins and `pg_logical_emit_message`. `testdata/plugins` has scripts for psql, with what Debian's PostgreSQL 15
//! and its builds of `test_decoding` and `wal2json` print for them. `UPDATE=1` records that.

use crate::common::{Cluster, connect_to, eventually, value, wait};
use crate::past::{client_of, failure, run};
use crate::postgres::{Postgres, programs};
use std::fs::{self, File};
use std::process::Command;

fn program(name: &str) -> Command {
    Command::new(programs().expect("PostgreSQL 15").join(name))
}

/// What psql prints for a script in a new database. It may go on through the other two ports.
fn printed(script: &str, ports: [&str; 3]) -> String {
    let (folder, dir) = (testkit::repository_file("testdata/plugins"), tempfile::tempdir());
    let path = dir.as_ref().expect("a folder").path().join("out");
    let out = File::create(&path).expect("a file");

    let mut psql = program("psql");
    psql.args(["-XAtqa", "-h", "127.0.0.1", "-U", "postgres", "-p", ports[0]]).current_dir(&folder);
    for (name, value) in [("script", script), ("second", ports[1]), ("third", ports[2])] {
        psql.arg(format!("--set={name}={value}"));
    }
    psql.stdin(File::open(folder.join(format!("{script}.sql"))).expect("a script"));
    psql.stderr(out.try_clone().expect("a file")).stdout(out);
    assert!(psql.status().expect("runs").success());
    fs::read_to_string(path).expect("text")
}

fn port(url: &str) -> &str {
    url.rsplit(':').next().and_then(|rest| rest.split('/').next()).expect("a port")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plugins_print_what_those_of_postgresql_do() {
    let scripts = ["test_decoding", "wal2json", "messages"];
    let expected = |script| testkit::repository_file(&format!("testdata/plugins/{script}.out"));
    if testkit::is_update() {
        let server = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
        let client = connect_to(&server.url()).await.expect("connects");
        run(&client, "CREATE ROLE reader LOGIN REPLICATION CREATEDB").await;
        for script in scripts {
            let port = server.port.to_string();
            fs::write(expected(script), printed(script, [&port; 3].map(String::as_str)))
                .expect("writes");
        }
    }

    let cluster = Cluster::start(3).await;
    run(&cluster.client(0).await, "CREATE ROLE reader LOGIN REPLICATION CREATEDB").await;
    let urls = [0, 1, 2].map(|node| cluster.url(node));
    for script in scripts {
        let found = printed(script, urls.each_ref().map(|url| port(url)));
        let wanted = fs::read_to_string(expected(script)).expect("a recording");
        for (line, (found, wanted)) in (1..).zip(found.lines().zip(wanted.lines())) {
            assert_eq!(found, wanted, "{script}.out:{line}");
        }
        assert_eq!(found.len(), wanted.len(), "{script}");
    }
    streams_through_any_node(&cluster).await;
}

/// Each run of pg_recvlogical gets what the last one has not confirmed.
async fn streams_through_any_node(cluster: &Cluster) {
    let (client, dir) = (cluster.client(0).await, tempfile::tempdir().expect("a folder"));
    run(&client, "CREATE TABLE t (a text PRIMARY KEY)").await;
    let receive = |node: usize| {
        let mut command = program("pg_recvlogical");
        let url = cluster.url(node).replace("postgres@", "reader@");
        command.args(["-d", &url, "-S", "s", "--no-loop"]);
        command
    };

    for (plugin, option, lines) in
        [("test_decoding", "skip-empty-xacts", 4), ("wal2json", "format-version", 4)]
    {
        assert!(receive(0).args(["--create-slot", "-P", plugin]).status().expect("runs").success());
        for node in [1, 2] {
            let word = format!("{plugin}{node}");
            run(&client, &format!("INSERT INTO t VALUES ('{word}')")).await;
            let emit = format!("SELECT pg_logical_emit_message(false, 'end', '{word}')");
            let (end, file) = (value(&client, &emit).await, dir.path().join(&word));

            let mut reader = receive(node);
            reader.args(["--start", "-o", option, "-E", &end, "-f"]).arg(&file);
            assert!(wait(&mut reader.spawn().expect("runs")).await.success());
            let text = fs::read_to_string(file).expect("reads");
            assert_eq!([text.lines().count(), text.matches(&word).count()], [lines, 2], "{text}");

            let is_free = "SELECT NOT active FROM pg_replication_slots";
            eventually("a free slot", async || value(&client, is_free).await == "t").await;
        }
        assert!(receive(1).arg("--drop-slot").status().expect("runs").success());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slot_has_open_transactions_and_refuses_what_it_cannot_do() {
    let cluster = Cluster::start(1).await;
    let (client, writer) = (cluster.client(0).await, cluster.client(0).await);
    run(&client, "CREATE TABLE t (a int PRIMARY KEY); CREATE ROLE plain LOGIN").await;
    let changes = |options: &str| {
        format!(
            "SELECT string_agg(data, '; ') FROM pg_logical_slot_get_changes('s', NULL, NULL, 'include-xids', '0'{options})"
        )
    };

    // The slot does not wait for this writer, whose first row is in no log.
    run(&writer, "BEGIN; INSERT INTO t VALUES (1)").await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'test_decoding')").await;
    run(&writer, "INSERT INTO t VALUES (2); COMMIT").await;
    assert_eq!(
        value(&client, &changes("")).await,
        "BEGIN; table public.t: INSERT: a[integer]:1; table public.t: INSERT: a[integer]:2; COMMIT"
    );

    assert_eq!(failure(&client_of(&cluster, 0, "plain").await, &changes("")).await, "42501");
    assert_eq!(failure(&client, &changes(", 'include-rewrites', 'on'")).await, "0A000");
    run(&client, "SELECT pg_drop_replication_slot('s')").await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'wal2json')").await;
    assert_eq!(failure(&client, &changes(", 'filter-origins', '2'")).await, "0A000");

    // Debian's wal2json is older than this option.
    run(&client, "INSERT INTO t VALUES (3)").await;
    let quoted = value(&client, &changes(", 'numeric-data-types-as-string', 'on'")).await;
    assert!(quoted.contains(r#""columnvalues":["3"]"#), "{quoted}");

    // Under version 18 both functions have a further parameter, and a message alone begins its transaction.
    run(&client, "SELECT pg_drop_replication_slot('s')").await;
    run(&client, "ALTER DATABASE postgres SET sharddb.postgres_version = 18").await;
    let newer = cluster.client(0).await;
    run(&newer, "SELECT pg_create_logical_replication_slot('s', 'test_decoding')").await;
    run(&newer, "SELECT pg_logical_emit_message(true, 'a', 'b')").await;
    run(&newer, "SELECT pg_logical_emit_message(false, 'a', 'c', flush => true)").await;
    assert_eq!(
        value(&newer, &changes(", 'skip-empty-xacts', 'on'")).await,
        "BEGIN; message: transactional: 1 prefix: a, sz: 1 content:b; COMMIT; \
         message: transactional: 0 prefix: a, sz: 1 content:c"
    );

    run(
        &newer,
        "ALTER TABLE t ADD b int GENERATED ALWAYS AS (a) VIRTUAL; INSERT INTO t VALUES (4)",
    )
    .await;
    assert_eq!(
        value(&newer, &changes("")).await,
        "BEGIN; table public.t: INSERT: a[integer]:4 b[integer]:null; COMMIT"
    );
}
