//! Backup and restore.

mod demotion;
mod guarantees;
mod histories;
mod object_keys;
mod refused_deletes;
mod retention;
mod single_database;
mod standby;
mod templates;

use crate::bank::Bank;
use crate::common::{Cluster, connect_to, eventually, fails, one_line, rows, succeeds, value};
use crate::past::{failure, go_to, moment, run};
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio_postgres::Client;

pub(crate) const SCHEMA: &str = include_str!("../../../testdata/backup/schema.sql");

fn url_of(dir: &Path) -> String {
    format!("file://{}", dir.display())
}

fn s3_place(folder: &str) -> String {
    let parent = std::env::var("S3_PLACE").expect("S3_PLACE, with endpoint and keys");
    let (path, options) = parent.split_once('?').unwrap_or((&parent, ""));
    format!("{path}/{folder}?{options}")
}

/// The URL of another database on the same server.
pub(crate) fn in_database(url: &str, database: &str) -> String {
    format!("{}/{database}", url.rsplit_once('/').expect("a URL").0)
}

/// Its lines in order, without the ends of sequences' blocks and what is random.
pub(crate) fn dump(url: &str) -> Vec<String> {
    let output = Command::new("pg_dump")
        .args(["--no-publications", "--no-subscriptions", url])
        .output()
        .expect("runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("text");
    let is_kept =
        |line: &&str| !["restrict ", "setval", "-- Dumped"].iter().any(|word| line.contains(word));
    let mut lines: Vec<String> = text.lines().filter(is_kept).map(str::to_owned).collect();
    lines.sort();
    lines
}

/// Indexes, sequences, triggers and constraints of [`SCHEMA`] are at work.
pub(crate) async fn check_shop(client: &Client) {
    let found = "SET enable_seqscan = off; SELECT (SELECT count(*) FROM shop.users WHERE m = 'sad' AND lower(name) > '' AND s > 0),
        (SELECT who FROM shop.orders WHERE doc @> '{\"n\": 7}'), (SELECT (p).m FROM shop.users WHERE name = 'USER 3'), shop.count_of('glad')";
    assert_eq!(rows(client, found).await, [["25", "8", "sad", "25"]]);
    run(client, "INSERT INTO shop.users (name) VALUES ('new'); INSERT INTO shop.orders (day, who) VALUES ('2020-01-05', 1)").await;
    assert_eq!(value(client, "SELECT count(*) FROM shop.log").await, "51");
    assert_eq!(failure(client, "DELETE FROM shop.users WHERE id = 1").await, "23503");
    assert_eq!(failure(client, "UPDATE shop.users SET s = 1000").await, "23514");
}

async fn restores_five_moments(place: &str) {
    let mut cluster = Cluster::start(3).await;
    let (bank, client) = (Bank::open(&cluster, 0).await, cluster.client(0).await);
    run(&client, "CREATE INDEX ON accounts (balance); CREATE TABLE ballast AS SELECT i, md5(i::text) FROM generate_series(1, 100000) i").await;

    // The node that has the job dies at once.
    let job = value(
        &cluster.client(1).await,
        &format!("SELECT sharddb.backup('{place}', continuous => true, detached => true)"),
    )
    .await;
    cluster.kill(1);
    let covers = async |time: &str| {
        value(&client, &format!("SELECT as_of > {time} FROM sharddb.jobs WHERE job_id = {job}"))
            .await
            == "t"
    };
    eventually("the first layer", async || covers("'epoch'").await).await;

    let mut moments = Vec::new();
    for step in 1..=5 {
        value(&client, &format!("SELECT sharddb.split_table('accounts', '{}')", step * 16 + 1))
            .await;
        run(&client, &format!("DELETE FROM ballast WHERE i % 1000 = {step}")).await;
        match step {
            2 => {
                cluster.restart(1);
                cluster.client(1).await;
            }
            3 => cluster.kill(2),
            _ => {}
        }
        bank.goes_on().await;
        moments.push(moment(&client).await);
    }
    bank.close().await;
    eventually("the last moment", async || covers(&format!("'{}'", moments[4])).await).await;
    value(&client, &format!("SELECT sharddb.cancel_job({job})")).await;

    let other = Cluster::start(1).await;
    let all = "SELECT sum(balance), md5(string_agg(a::text, '' ORDER BY id)), (SELECT count(*) FROM ballast) FROM accounts a";
    for (step, time) in (1..).zip(&moments) {
        value(&other.client(0).await, &format!("SELECT sharddb.restore('{place}', at => '{time}', database => 'postgres', new_name => 'm{step}')")).await;
        let copy =
            connect_to(&in_database(&other.url(0), &format!("m{step}"))).await.expect("connects");
        let found = rows(&copy, all).await;
        assert_eq!([&found[0][0], &found[0][2]], ["9000", &(100_000 - step * 100).to_string()]);
        go_to(&client, time).await;
        assert_eq!(found, rows(&client, all).await, "{time}");

        let by_index = "SET enable_seqscan = off; SELECT id, balance FROM accounts WHERE balance > -9000 ORDER BY balance, id";
        assert_eq!(
            rows(&copy, by_index).await,
            rows(&copy, "SELECT id, balance FROM accounts ORDER BY balance + 0, id").await
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_moment_is_restored_over_splits_and_kills() {
    restores_five_moments(&url_of(tempfile::tempdir().expect("a folder").path())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs a server of S3: make s3"]
async fn any_moment_is_restored_from_s3() {
    restores_five_moments(&s3_place("moments")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_kinds_of_objects_come_back_beside_their_originals_and_elsewhere() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place, url) = (cluster.client(0).await, url_of(dir.path()), cluster.url(0));
    run(&client, SCHEMA).await;
    succeeds(&["backup", "create", &place, "--url", &url]);
    run(&client, "SELECT lo_from_bytea(77, 'later'); ALTER TABLE shop.log ALTER said TYPE varchar(20); CREATE TABLE later AS SELECT 1").await;
    succeeds(&["backup", "create", &place, "--url", &url]);
    let before = dump(&url);

    run(&client, "DROP TABLE shop.orders CASCADE").await;
    assert_eq!(failure(&client, &format!("SELECT sharddb.restore('{place}')")).await, "42P04");
    succeeds(&[
        "backup",
        "restore",
        &place,
        "--url",
        &url,
        "--database",
        "postgres",
        "--new-name",
        "copy",
    ]);
    assert_eq!(dump(&in_database(&url, "copy")), before);
    check_shop(&connect_to(&in_database(&url, "copy")).await.expect("connects")).await;
    assert_eq!(value(&client, "SELECT count(*) FROM shop.log").await, "50");

    let other = Cluster::start(3).await;
    value(&other.client(0).await, &format!("SELECT sharddb.restore('{place}')")).await;
    assert_eq!(dump(&other.url(2)), before);
    let roles = "SELECT rolname, rolpassword, pg_has_role(oid, 'readers', 'member') FROM pg_authid ORDER BY 1";
    assert_eq!(rows(&other.client(1).await, roles).await, rows(&client, roles).await);
    check_shop(&other.client(1).await).await;
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(dir).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_backup_is_refused_with_the_name_of_the_file() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    for change in [
        "CREATE TABLE t AS SELECT generate_series(1, 1000) i",
        "DELETE FROM t WHERE i < 10",
        "INSERT INTO t VALUES (0)",
    ] {
        run(&client, change).await;
        value(&client, &format!("SELECT sharddb.backup('{place}')")).await;
    }

    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')");
    for file in files(dir.path()) {
        let (whole, name) = (
            std::fs::read(&file).expect("reads"),
            file.strip_prefix(dir.path()).expect("inside").to_string_lossy(),
        );
        for cut in [Some(&whole[..whole.len() - 1]), None]
            .into_iter()
            .filter(|cut| cut.is_some() || name != "LATEST")
        {
            cut.map_or_else(|| std::fs::remove_file(&file), |cut| std::fs::write(&file, cut))
                .expect("damages");
            one_line(&fails(&["backup", "verify", &place]).1, &name);
            let error = client.batch_execute(&restore).await.expect_err(&name);
            assert!(
                error.as_db_error().is_some_and(|error| error.message().contains(&*name)),
                "{name}: {error:?}"
            );
        }
        std::fs::write(&file, whole).expect("mends");
    }

    assert_eq!(
        value(&client, "SELECT count(*) FROM pg_database WHERE datname = 'copy'").await,
        "0"
    );
    assert!(succeeds(&["backup", "verify", &place]).contains("layers: 3"));
    run(&client, &restore).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encrypted_backup_needs_its_passphrase_and_is_pruned() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place, url) =
        (cluster.client(0).await, url_of(&dir.path().join("b")), cluster.url(0));
    let key = dir.path().join("key");
    std::fs::write(&key, "it's secret\n").expect("writes");
    let command = |more: &[&str]| {
        succeeds(
            &[&["backup"], more, &[&place, "--passphrase-file", key.to_str().expect("text")]]
                .concat(),
        )
    };

    run(&client, "CREATE TABLE t AS SELECT 'first' AS a; CREATE ROLE plain").await;
    command(&["create", "--url", &url]);
    let first = moment(&client).await;
    run(&client, "UPDATE t SET a = 'second'").await;
    command(&["create", "--url", &url, "--full"]);
    assert_eq!(command(&["list"]).lines().count(), 3);
    assert!(command(&["prune", "--keep-days", "1"]).contains("layers: 0"));
    assert!(command(&["prune", "--keep-days", "0"]).contains("layers: 1"));

    let restore = |more: &str| {
        format!(
            "SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy'{more})"
        )
    };
    assert_eq!(failure(&client, &restore("")).await, "28P01");
    assert_eq!(failure(&client, &restore(", passphrase => 'other'")).await, "28P01");
    assert_eq!(
        failure(&client, &restore(&format!(", passphrase => 'it''s secret', at => '{first}'")))
            .await,
        "22023"
    );
    assert_eq!(failure(&client, &format!("SET ROLE plain; {}", restore(""))).await, "42501");
    command(&["restore", "--url", &url, "--database", "postgres", "--new-name", "copy"]);
    assert_eq!(
        value(&connect_to(&in_database(&url, "copy")).await.expect("connects"), "TABLE t").await,
        "second"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_backup_keeps_its_history_and_goes_on() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, url_of(dir.path()));
    run(
        &client,
        "CREATE TABLE t AS SELECT 1 AS a; SELECT sharddb.set_setting('gc.retention_ms', '0')",
    )
    .await;
    let job =
        value(&client, &format!("SELECT sharddb.backup('{place}', continuous => true)")).await;
    let shown = async |what: &str| {
        value(&client, &format!("SELECT {what} FROM sharddb.jobs WHERE job_id = {job}")).await
    };

    value(&client, &format!("SELECT sharddb.pause_job({job})")).await;
    assert_eq!(shown("state").await, "paused");
    run(&client, "UPDATE t SET a = 2").await;
    let then = moment(&client).await;
    run(&client, "DROP TABLE t").await;
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;

    value(&client, &format!("SELECT sharddb.resume_job({job})")).await;
    eventually("a later layer", async || shown(&format!("as_of > '{then}'")).await == "t").await;
    value(&client, &format!("SELECT sharddb.cancel_job({job})")).await;
    eventually("the end", async || shown("state").await == "cancelled").await;
    value(&client, &format!("SELECT sharddb.restore('{place}', '{then}', 'postgres', 'copy')"))
        .await;
    assert_eq!(
        value(
            &connect_to(&in_database(&cluster.url(0), "copy")).await.expect("connects"),
            "TABLE t"
        )
        .await,
        "2"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_kept_backup_of_format_1_is_restored() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/backup/format-1.tar.gz");
    assert!(
        Command::new("tar")
            .args(["-xzf", archive, "-C"])
            .arg(dir.path())
            .status()
            .expect("tar runs")
            .success()
    );

    let client = cluster.client(0).await;
    value(
        &client,
        &format!("SELECT sharddb.restore('{}', passphrase => 'fixture')", url_of(dir.path())),
    )
    .await;
    check_shop(&client).await;
    assert_eq!(value(&client, "TABLE later").await, "in the second layer");
    succeeds(&["check", "--url", &cluster.url(0)]);
}
