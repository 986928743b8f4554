//! A backup that reports success can be restored, at a cost in proportion to its size, and gives nothing away.

use super::{files, in_database, url_of};
use crate::common::{
    Cluster, connect_to, eventually, fails, http, one_line, rows, succeeds, value,
};
use crate::past::{failure, moment, run};
use sha2::{Digest, Sha256};
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use tokio_postgres::Client;

const TABLE: &str = "CREATE TABLE t (i int PRIMARY KEY, v text); INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 2000) i";

/// Restores a copy, and counts the rows of its table `t` through the last node.
pub(super) async fn restored(cluster: &Cluster, place: &str, name: &str, more: &[&str]) -> String {
    let url = cluster.url(0);
    succeeds(
        &[
            &[
                "backup",
                "restore",
                place,
                "--url",
                &url,
                "--database",
                "postgres",
                "--new-name",
                name,
            ],
            more,
        ]
        .concat(),
    );
    let copy = connect_to(&in_database(&cluster.url(cluster.nodes.len() - 1), name))
        .await
        .expect("connects");
    value(&copy, "SELECT count(*) FROM t").await
}

fn largest(files: Vec<PathBuf>) -> PathBuf {
    files.into_iter().max_by_key(|file| file.metadata().map_or(0, |own| own.len())).expect("a file")
}

fn flip_a_bit(file: &Path) {
    let mut bytes = std::fs::read(file).expect("reads");
    bytes[9] ^= 1;
    std::fs::write(file, bytes).expect("writes");
}

pub(super) async fn of_job(client: &Client, job: &str, what: &str) -> String {
    value(client, &format!("SELECT {what} FROM sharddb.jobs WHERE job_id = {job}")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_create_nor_prune_relies_on_a_damaged_file() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    let create = format!("SELECT sharddb.backup('{place}')");
    run(&client, TABLE).await;
    run(&client, &create).await;

    flip_a_bit(&largest(files(dir.path())));
    run(&client, &create).await;
    assert_eq!(restored(&cluster, &place, "flipped", &[]).await, "2000");
    std::fs::remove_file(largest(files(dir.path()))).expect("removes");
    files(&dir.path().join("layers")).iter().for_each(|file| flip_a_bit(file));
    run(&client, &create).await;
    assert_eq!(restored(&cluster, &place, "missing", &[]).await, "2000");
    assert!(cluster.nodes[0].log().contains("a backup has a gap"));

    let before = files(dir.path());
    run(&client, "UPDATE t SET v = md5(v)").await;
    run(&client, &format!("SELECT sharddb.backup('{place}', incremental => false)")).await;
    flip_a_bit(&largest(
        files(dir.path()).into_iter().filter(|file| !before.contains(file)).collect(),
    ));
    one_line(&fails(&["backup", "prune", &place, "--keep-days", "0"]).1, "nothing was removed");
    assert!(before.iter().all(|file| file.exists()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_continuous_backup_reports_a_lost_folder_and_replaces_a_lost_file() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, folder, away) =
        (cluster.client(0).await, dir.path().join("a"), dir.path().join("b"));
    let create =
        |more| format!("SELECT sharddb.backup('{}', continuous => true{more})", url_of(&folder));
    let fulls = || succeeds(&["backup", "list", &url_of(&folder)]).lines().count() - 1;
    run(&client, TABLE).await;
    let job = value(&client, &create("")).await;
    assert_eq!(
        (value(&client, &create(", incremental => false")).await, fulls()),
        (job.clone(), 2)
    );

    std::fs::remove_file(largest(files(&folder))).expect("removes");
    eventually("another full layer", async || fulls() == 3).await;
    assert_eq!(restored(&cluster, &url_of(&folder), "copy", &[]).await, "2000");

    std::fs::rename(&folder, &away).expect("moves");
    eventually("the error", async || of_job(&client, &job, "error").await.contains("HEADER")).await;
    let metric = "sharddb_jobs{role=\"proxy\",kind=\"backup\",state=\"retrying\"} 1";
    eventually(metric, async || {
        http(cluster.nodes[0].http, "GET /metrics", "").expect("answers").1.contains(metric)
    })
    .await;
    assert!(cluster.nodes[0].log().contains("a job is interrupted"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_schedule_outlives_its_node_and_prunes_only_after_verifying() {
    let (mut cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    let schedule = |options: &str| format!("SELECT sharddb.schedule_backup('{place}', {options})");
    for bad in ["'0'", "NULL", "'2 years'", "keep => '-1 day'", "keep => '14'", "'1 s', ' 0.5'"] {
        assert_eq!(failure(&client, &schedule(bad)).await, "22023", "{bad}");
    }

    run(&client, TABLE).await;
    let job = value(&cluster.client(1).await, &schedule("origin => '2020-01-01 03:00+00'")).await;
    assert_eq!(of_job(&client, &job, "(next_run AT TIME ZONE 'UTC')::time").await, "03:00:00");
    let first = largest(files(dir.path()));
    run(&client, "DELETE FROM t WHERE i % 2 = 0").await;
    flip_a_bit(&first);
    let (_, output) =
        fails(&["backup", "schedule", &place, "--keep", "0", "--url", &cluster.url(0)]);
    assert!(output.contains("damaged") && first.exists(), "{output}");

    flip_a_bit(&first);
    assert_eq!(value(&client, &schedule("'1 s', keep => '1 hour'")).await, job);
    assert!(first.exists());
    run(&client, &schedule("'1 s', keep => '0', detached => true")).await;
    cluster.kill(1);
    run(&client, "DELETE FROM t WHERE i > 1000").await;
    let is_pruned = format!("restorable_from > '{}'", moment(&client).await);
    eventually("a run on another node", async || of_job(&client, &job, &is_pruned).await == "t")
        .await;
    assert_eq!(restored(&cluster, &place, "copy", &[]).await, "500");

    let metric =
        format!("sharddb_backup_due_timestamp_seconds{{role=\"proxy\",schedule=\"{job}\"}}");
    eventually(&metric, async || {
        http(cluster.nodes[0].http, "GET /metrics", "").expect("answers").1.contains(&metric)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_ranges_are_restored_to_a_moment_before_a_full_layer() {
    let (cluster, dir) = (Cluster::start(3).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    run(&client, TABLE).await;
    run(&client, "SELECT sharddb.split_table('t', (i * 30)::text) FROM generate_series(1, 55) i")
        .await;
    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;

    run(&client, "DELETE FROM t WHERE i % 2 = 0").await;
    let between = moment(&client).await;
    run(&client, "DELETE FROM t WHERE i > 1000").await;
    run(&client, &format!("SELECT sharddb.backup('{place}', incremental => false)")).await;
    assert_eq!(restored(&cluster, &place, "earlier", &["--at", &between]).await, "1000");
    assert_eq!(restored(&cluster, &place, "newest", &[]).await, "500");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_layers_are_restored_over_a_restart_without_a_large_log() {
    let (mut cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    for change in ["CREATE TABLE t (i serial)", "INSERT INTO t DEFAULT VALUES"] {
        run(&client, change).await;
        run(&client, &format!("SELECT sharddb.backup('{place}')")).await;
    }

    // The last manifest is repeated under later names.
    let last = files(&dir.path().join("layers")).into_iter().max().expect("a layer");
    let (file, name) =
        (std::fs::read(&last).expect("reads"), last.file_name().expect("a name").to_string_lossy());
    let numbers: Vec<u64> =
        name.split('-').map(|part| u64::from_str_radix(part, 16).expect("hex")).collect();
    let body = &file[..file.len() - 32];
    for n in 1..=2400 {
        let name = format!(
            "layers/{:016x}-{:016x}-{:016x}",
            numbers[0] + n,
            numbers[0] + n - 1,
            numbers[2] + n
        );
        let sum = Sha256::digest([name.as_bytes(), body].concat());
        std::fs::write(dir.path().join(name), [body, &sum[..]].concat()).expect("writes");
    }

    let job = value(
        &client,
        &format!("SELECT sharddb.restore('{place}', NULL, 'postgres', 'copy', detached => true)"),
    )
    .await;
    eventually("a checkpoint", async || of_job(&client, &job, "bytes_done > 0").await == "t").await;
    cluster.kill(0);
    cluster.restart(0);
    let client = cluster.client(0).await;
    eventually("the end", async || of_job(&client, &job, "state").await == "succeeded").await;
    let copy = connect_to(&in_database(&cluster.url(0), "copy")).await.expect("connects");
    assert_eq!(rows(&copy, "TABLE t").await, [["1"]]);

    let (_, metrics) = http(cluster.nodes[0].http, "GET /metrics", "").expect("answers");
    let line = metrics.lines().find(|line| line.starts_with("sharddb_raft_proposals_total"));
    let proposals: u64 =
        line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("a count");
    assert!(proposals < 500, "{proposals}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_secret_is_shown_and_no_dropped_role_regains_its_rights() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, watcher, place) =
        (cluster.client(0).await, cluster.client(0).await, url_of(dir.path()));
    run(&client, "SET log_statement = 'all'; CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'hush' IN ROLE postgres, pg_read_all_data; CREATE SCHEMA AUTHORIZATION boss").await;
    run(&client, &format!("SELECT sharddb.backup('{place}', passphrase => 'hush')")).await;
    let shown = rows(
        &watcher,
        "SELECT query FROM pg_stat_activity; SELECT query, sample FROM sharddb.statements",
    )
    .await
    .concat()
    .concat();
    assert!(shown.contains("sharddb.backup($1") && !shown.contains("hush"), "{shown}");
    assert_eq!(
        value(&watcher, "SET ROLE pg_monitor; SELECT count(sample) FROM sharddb.statements").await,
        "0"
    );

    run(&client, "DROP SCHEMA boss; DROP ROLE boss").await;
    client
        .execute("SELECT sharddb.restore($1, NULL, 'postgres', 'copy', $2)", &[&place, &"hush"])
        .await
        .expect("restores");
    let boss = "SELECT rolsuper, rolcanlogin, rolpassword, (SELECT count(*) FROM pg_auth_members WHERE member = a.oid) FROM pg_authid a WHERE rolname = 'boss'";
    assert_eq!(rows(&client, boss).await, [["f", "f", "NULL", "0"]]);
    assert!(
        value(&client, "SELECT description FROM sharddb.jobs WHERE kind = 'restore'")
            .await
            .ends_with("\"boss\"")
    );
    let log = cluster.nodes[0].log();
    assert!(log.contains("sharddb.restore(") && !log.contains("hush"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_of_s3_is_no_outage() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");

    // The bucket's name is the status of reads. Lists are forbidden.
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head: String = BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let status = head.get(5..8).filter(|_| !head.contains("list-type")).unwrap_or("403");
            let _ = write!(
                stream,
                "HTTP/1.1 {status} No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
            );
        }
    });
    let cluster = Cluster::start(1).await;
    for (status, code) in [(400, "58030"), (404, "58030"), (503, "08006")] {
        let place = format!(
            "s3://{status}/a?endpoint=http://{address}&allow_http=true&access_key_id=a&secret_access_key=b"
        );
        assert_eq!(
            failure(&cluster.client(0).await, &format!("SELECT sharddb.backup('{place}')")).await,
            code,
            "{status}"
        );
    }

    for wrong in [
        format!("endpoint={address}"),
        format!("endpoint=http://{address}%0A"),
        format!("endpoint=http:///{address}"),
        "allow_http=false".to_owned(),
        "access_key_id=a%0A".to_owned(),
        "session_token=a%0A".to_owned(),
        "region=a%0A".to_owned(),
    ] {
        let call = format!(
            "SELECT sharddb.backup('s3://400/a?endpoint=http://{address}&allow_http=true&access_key_id=a&secret_access_key=b&{wrong}')"
        );
        assert_eq!(failure(&cluster.client(0).await, &call).await, "22023", "{wrong}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_to_s3_has_a_checksum_unless_the_url_says_none() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let (sender, writes) = std::sync::mpsc::channel();

    // The bucket is empty, and refuses all writes.
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let lines = reader.by_ref().lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let field = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
            let mut body = vec![0; field("content-length: ").map_or(0, |n| n.parse().expect(n))];
            reader.read_exact(&mut body).expect("a body");

            let (status, answer) = match (field("PUT "), field("GET ")) {
                (Some(_), _) => {
                    let checksum = field("x-amz-checksum-sha256: ").map(str::to_owned);
                    sender.send((checksum, body)).expect("the test waits");
                    (403, "")
                }
                (_, Some(path)) if path.contains("list-type") => (200, "<ListBucketResult/>"),
                _ => (404, ""),
            };
            let length = answer.len();
            let _ = write!(
                &stream,
                "HTTP/1.1 {status} X\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{answer}"
            );
        }
    });

    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for (option, has_checksum) in [("checksum_algorithm=sha256", true), ("", false)] {
        let call = format!(
            "SELECT sharddb.backup('s3://b/a?endpoint=http://{address}&allow_http=true&access_key_id=a&secret_access_key=b&{option}')"
        );
        assert_eq!(failure(&client, &call).await, "58030");
        let (checksum, body) = writes.try_recv().expect("a write");
        let expected = client.query_one("SELECT encode(sha256($1), 'base64')", &[&body]).await;
        assert_eq!(checksum, has_checksum.then(|| expected.expect("answers").get(0)));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_restore_keeps_the_login_of_its_caller() {
    let (mut cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    run(&client, "CREATE ROLE boss VALID UNTIL '2001-01-01'; CREATE ROLE app LOGIN PASSWORD 'old'")
        .await;
    run(&client, &format!("SELECT sharddb.backup('{place}')")).await;

    cluster = Cluster::start(1).await;
    let roles =
        "CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'new'; CREATE ROLE app LOGIN PASSWORD 'new'";
    run(&cluster.client(0).await, roles).await;
    cluster.kill(0);
    cluster.restart_with(0, &[("SHARDDB_SQL_TRUST", "none"), ("SHARDDB_SQL_AUTH", "scram")]);
    let url = |login: &str| cluster.url(0).replace("postgres@", &format!("{login}@"));
    eventually("the start", async || connect_to(&url("boss:new")).await.is_ok()).await;

    let output = succeeds(&["backup", "restore", &place, "--url", &url("boss:new")]);
    let note = r#"roles changed by the backup: "app"; roles that keep their present login: "boss""#;
    assert!(output.contains(note), "{output}");
    let boss = connect_to(&url("boss:new")).await.expect("logs in");
    assert_eq!(value(&boss, "SHOW is_superuser").await, "on");
    connect_to(&url("app:old")).await.expect("has the password of the backup");
}
