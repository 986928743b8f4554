//! A wrong bit in a table file is reported, ends no node, and fails a statement only if there is no
//! other copy. The other copies repair it.

use crate::common::{Cluster, answered_by, eventually, fails, http, one_line, succeeds, value};
use crate::http::{ask, metric};
use rustix::process::Signal;
use std::fs;
use std::path::{Path, PathBuf};

const ERRORS: &str = "sharddb_storage_damage_errors_total";
const SUM: &str = "SELECT sum(length(v)) FROM t";
const RIGHT_SUM: &str = "640064";

/// The node that gets the damage.
const DAMAGED: usize = 0;
const LEAD: &str = "SELECT sharddb.transfer_leader(1, 1)";

/// Such a node gets no help from the others, so its damage can be watched.
const UNREPAIRED: [(&str, &str); 1] = [("SHARDDB_FAILPOINT", "no-repair")];

/// Inserts rows into `t`, and starts the node anew: that moves them from its log into a table file.
async fn insert_and_flush(cluster: &mut Cluster, series: &[String], env: &[(&str, &str)]) {
    let client = cluster.client(DAMAGED).await;
    for bounds in series {
        let insert =
            format!("INSERT INTO t SELECT i, md5(i::text) FROM generate_series({bounds}) i");
        client.batch_execute(&insert).await.expect("inserts");
    }

    // This read waits until the node's own replica has the rows.
    client
        .batch_execute("SET sharddb.follower_reads = on; SELECT count(*) FROM t")
        .await
        .expect("reads");
    cluster.kill(DAMAGED);
    cluster.restart_with(DAMAGED, env);
    cluster.client(DAMAGED).await;
}

/// Fills the table `t`, and flips a bit among its rows on one node, which is left stopped.
async fn fill_and_damage(cluster: &mut Cluster, env: &[(&str, &str)]) {
    let client = cluster.client(DAMAGED).await;
    client.batch_execute("CREATE TABLE t (id int PRIMARY KEY, v text)").await.expect("creates");

    // RocksDB soon rewrites a file that has no older one below it. So the large file gets one.
    insert_and_flush(cluster, &["0, 20001, 20001".to_owned()], env).await;
    let batches = (0..20).map(|n| format!("{}, {}", n * 1_000 + 1, (n + 1) * 1_000));
    insert_and_flush(cluster, &batches.collect::<Vec<_>>(), env).await;
    cluster.kill(DAMAGED);
    change_rows(&cluster.nodes[DAMAGED].dir, |bytes| flip(bytes, 50));
}

fn flip(bytes: &mut [u8], percent: usize) {
    bytes[(bytes.len() - 1) * percent / 100] ^= 0x40;
}

/// Changes the largest table files of rows, and returns them.
fn change_rows(dir: &Path, change: impl Fn(&mut Vec<u8>)) -> Vec<PathBuf> {
    // Only the files of rows name this prefix extractor.
    let name = b"sharddb.without_timestamp";
    let files = fs::read_dir(dir.join("store")).expect("a store");
    let files: Vec<_> = files
        .map(|file| file.expect("a file").path())
        .filter(|path| path.extension().is_some_and(|ending| ending == "sst"))
        .map(|path| (fs::read(&path).expect("reads"), path))
        .filter(|(bytes, _)| bytes.windows(name.len()).any(|window| window == name))
        .collect();

    // The kill may have left both the input and the output of a compaction.
    let largest = files.iter().map(|(bytes, _)| bytes.len()).max().expect("a table file");
    let mut changed = Vec::new();
    for (mut bytes, path) in files.into_iter().filter(|(bytes, _)| 2 * bytes.len() > largest) {
        change(&mut bytes);
        fs::write(&path, bytes).expect("writes");
        changed.push(path);
    }
    changed
}

/// Three nodes, of which the leader has damage that it has not found yet. It may lose the lead
/// before it does: the others hold an election when they notice its restart.
async fn with_damaged_leader() -> Cluster {
    let mut cluster = Cluster::plan(&[None; 3]);
    (0..3).for_each(|node| cluster.restart_with(node, &UNREPAIRED));
    fill_and_damage(&mut cluster, &UNREPAIRED).await;
    cluster.restart_with(DAMAGED, &UNREPAIRED);
    let client = cluster.client(DAMAGED).await;
    eventually("it leads", async || client.batch_execute(LEAD).await.is_ok()).await;
    assert_eq!(ask(cluster.nodes[DAMAGED].http, "GET /health", "").0, 200);
    cluster
}

fn assert_reported(cluster: &Cluster) {
    let node = &cluster.nodes[DAMAGED];
    let (status, reason) = ask(node.http, "GET /health", "");
    assert!(status == 500 && reason.contains(".sst"), "{status}: {reason}");
    assert!(metric(node.http, ERRORS) >= 1.0);
    assert!(node.log().contains("storage is damaged"), "{}", node.log());
    assert!(!node.log().contains("fatal"), "{}", node.log());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_good_copy_answers_in_place_of_a_damaged_leader() {
    let cluster = with_damaged_leader().await;
    let client = cluster.client(DAMAGED).await;

    eventually("it reads as the leader", async || {
        let _ = client.batch_execute(LEAD).await;
        assert_eq!(value(&client, SUM).await, RIGHT_SUM);
        metric(cluster.nodes[DAMAGED].http, ERRORS) >= 1.0
    })
    .await;
    assert_reported(&cluster);
    let other = cluster.nodes[1].http;
    assert_eq!((ask(other, "GET /health", "").0, metric(other, ERRORS)), (200, 0.0));

    let port = cluster.nodes[DAMAGED].http;
    eventually("it leads nothing", async || {
        metric(port, "sharddb_leaders") + metric(port, "sharddb_meta_is_leader") == 0.0
    })
    .await;

    // Not even rows that it could read.
    client.batch_execute("SET sharddb.follower_reads = on").await.expect("sets");
    let answered = answered_by(&client, "SELECT v FROM t WHERE id = 1").await;
    assert!(!answered.contains(&format!("(n{})", DAMAGED + 1)), "{answered}");
    client.batch_execute("UPDATE t SET v = upper(v) WHERE id % 10 = 0").await.expect("updates");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_replica_gets_its_snapshot_from_a_good_copy() {
    let mut cluster = with_damaged_leader().await;
    let new = cluster.add(None).await;
    let client = cluster.client(new).await;
    let (mut from, mut to) = (DAMAGED + 2, new + 1);

    eventually("it begins a snapshot as the leader", async || {
        let _ = client.batch_execute(LEAD).await;
        let moving = format!("SELECT sharddb.move_range(1, {from}, {to})");
        let transfer = format!("SELECT sharddb.transfer_leader(1, {to})");
        eventually("the new replica leads", async || {
            // The change of leader may end the first attempt.
            let _ = client.batch_execute(&moving).await;
            client.batch_execute(&transfer).await.is_ok()
        })
        .await;
        assert_eq!(value(&client, SUM).await, RIGHT_SUM);
        (from, to) = (to, from);
        metric(cluster.nodes[DAMAGED].http, ERRORS) >= 1.0
    })
    .await;
    assert_reported(&cluster);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_copy_serves_what_is_not_damaged() {
    let mut cluster = Cluster::start(1).await;
    fill_and_damage(&mut cluster, &[]).await;

    // Each start adds a table file, until a compaction has to read them all.
    for _ in 0..5 {
        cluster.kill(0);
        cluster.restart(0);
        let client = cluster.client(0).await;
        client.batch_execute("UPDATE t SET v = v WHERE id IN (1, 19999)").await.expect("updates");
    }
    let port = cluster.nodes[0].http;
    let is_found = async || http(port, "GET /health", "").is_ok_and(|(status, _)| status == 500);
    eventually("a compaction meets the damage", is_found).await;
    assert_reported(&cluster);

    let client = cluster.client(0).await;
    let error = client.simple_query(SUM).await.expect_err("rows are lost");
    let message = error.as_db_error().expect("an error of the server").message();
    assert!(message.starts_with("storage is damaged") && message.contains(".sst"), "{message}");
    client.batch_execute("INSERT INTO t VALUES (-1, 'new')").await.expect("inserts");
    assert_eq!(value(&client, "SELECT count(v) FROM t WHERE id < 1000").await, "1001");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_damage_of_a_single_copy_goes_with_its_table() {
    let mut cluster = Cluster::start(1).await;
    let kept = "CREATE TABLE kept AS SELECT generate_series(1, 100) i";
    cluster.client(0).await.batch_execute(kept).await.expect("creates");
    fill_and_damage(&mut cluster, &[]).await;
    cluster.restart_with(0, &SCRUBBING);
    cluster.logs(0, "the only copy of some keys is damaged, in or behind table").await;

    let drop = "SELECT sharddb.set_setting('gc.retention_ms', '1000'); DROP TABLE t";
    cluster.client(0).await.batch_execute(drop).await.expect("drops");
    let node = &cluster.nodes[0];
    eventually("the damage is gone", async || !node.dir.join("DAMAGED").exists()).await;

    // The scrub reads all files that are left.
    cluster.roll(0, &SCRUBBING).await;
    let (client, port) = (cluster.client(0).await, cluster.nodes[0].http);
    let scrubbed = || metric(port, "sharddb_scrub_timestamp_seconds");
    let before = scrubbed();
    eventually("a pass ends", async || scrubbed() > before).await;
    assert_eq!((ask(port, "GET /health", "").0, metric(port, ERRORS)), (200, 0.0));
    assert_eq!(value(&client, "SELECT sum(i) FROM kept").await, "5050");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_scrub_finds_damage_and_a_restart_remembers_it() {
    let mut cluster = Cluster::start(1).await;
    fill_and_damage(&mut cluster, &[]).await;
    cluster.restart_with(0, &[("SHARDDB_SCRUB_EVERY_S", "1")]);
    cluster.client(0).await;
    let port = cluster.nodes[0].http;
    eventually("a pass ends", async || metric(port, "sharddb_scrub_timestamp_seconds") > 0.0).await;
    assert_reported(&cluster);

    cluster.roll(0, &[]).await;
    assert_reported(&cluster);
    assert!(cluster.nodes[0].log().contains("remembered in"));
    eventually("the pass is known", async || metric(port, "sharddb_scrub_timestamp_seconds") > 0.0)
        .await;
}

const HASH: &str = "SELECT sum(hashtext(v)) FROM t";
const SCRUBBING: [(&str, &str); 1] = [("SHARDDB_SCRUB_EVERY_S", "1")];

async fn stop_all(cluster: &mut Cluster) {
    (0..3).for_each(|node| cluster.signal(node, Signal::TERM));
    for node in 0..3 {
        assert!(cluster.ended(node).await.success());
    }
}

/// Waits until the nodes are rid of these files. Then each has to have all rows.
async fn assert_repaired(cluster: &Cluster, damaged: &[PathBuf], right: &str) {
    for path in damaged {
        let is_gone = async || !path.exists() && !path.with_extension("lost").exists();
        eventually("the file is gone", is_gone).await;
    }
    for (at, node) in cluster.nodes.iter().enumerate() {
        cluster.client(at).await;
        let is_healthy =
            async || http(node.http, "GET /health", "").is_ok_and(|(status, _)| status == 200);
        eventually("it is healthy", is_healthy).await;
    }

    for node in 0..3 {
        let client = cluster.client(node).await;
        client.batch_execute("SET sharddb.follower_reads = on").await.expect("sets");
        assert_eq!(value(&client, HASH).await, right);
        let log = cluster.nodes[node].log();
        assert!(log.contains("storage is damaged") && !log.contains("from the majority"), "{log}");
    }
    succeeds(&["check", "--url", &cluster.url(0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_repair_each_other() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    let fill = "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (cached = off);
        INSERT INTO t SELECT i, md5(i::text) || md5(i || 'x') FROM generate_series(1, 20000) i";
    client.batch_execute(fill).await.expect("fills");
    let right = value(&client, HASH).await;
    succeeds(&["check", "--url", &cluster.url(0)]);
    for node in &cluster.nodes {
        eventually("it knows of its peers", async || node.dir.join("REPLICATED").exists()).await;
    }

    // A start moves the rows from the log into a table file.
    for node in 0..3 {
        cluster.roll(node, &[]).await;
    }

    // All at once, so no node has a whole replica.
    stop_all(&mut cluster).await;
    let mut damaged = Vec::new();
    for (node, percent) in [25, 50, 75].into_iter().enumerate() {
        damaged.extend(change_rows(&cluster.nodes[node].dir, |bytes| flip(bytes, percent)));
        cluster.restart_with(node, &SCRUBBING);
    }
    assert_repaired(&cluster, &damaged, &right).await;

    cluster.roll(2, &[]).await;
    cluster.kill(2);
    let cut = change_rows(&cluster.nodes[2].dir, |bytes| bytes.truncate(bytes.len() / 2));
    cluster.restart_with(2, &SCRUBBING);
    assert_repaired(&cluster, &cut, &right).await;

    // Nobody could repair these, so they have to stay repairable by hand.
    stop_all(&mut cluster).await;
    let mut taken = Vec::new();
    for node in 0..3 {
        let files = change_rows(&cluster.nodes[node].dir, |_| {});
        taken.extend(files.iter().map(|path| (path.clone(), fs::read(path).expect("reads"))));
        files.iter().for_each(|path| fs::remove_file(path).expect("removes"));
        cluster.restart(node);
    }
    for node in 0..3 {
        assert!(!cluster.ended(node).await.success());
        assert!(cluster.nodes[node].log().contains(".sst is missing, and too few other nodes"));
    }
    let (first, others): (Vec<_>, Vec<_>) =
        taken.into_iter().partition(|(path, _)| path.starts_with(&cluster.nodes[0].dir));
    first.iter().for_each(|(path, bytes)| fs::write(path, bytes).expect("writes"));
    (0..3).for_each(|node| cluster.restart(node));
    assert_repaired(
        &cluster,
        &others.into_iter().map(|(path, _)| path).collect::<Vec<_>>(),
        &right,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_proxies_bar_no_repair() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    let fill = "CREATE TABLE t (id int PRIMARY KEY, v text) WITH (cached = off);
        INSERT INTO t SELECT i, md5(i::text) FROM generate_series(1, 5000) i";
    client.batch_execute(fill).await.expect("fills");
    let right = value(&client, HASH).await;
    succeeds(&["check", "--url", &cluster.url(0)]);
    eventually("it knows of its peers", async || cluster.nodes[2].dir.join("REPLICATED").exists())
        .await;

    let proxies = [cluster.add(Some("proxy")).await, cluster.add(Some("proxy")).await];
    for proxy in proxies {
        cluster.client(proxy).await;
    }

    // A start tells the node of the proxies, and moves the rows from the log into a table file.
    cluster.roll(2, &[]).await;
    for node in proxies.into_iter().chain([2]) {
        cluster.kill(node);
    }
    let cut = change_rows(&cluster.nodes[2].dir, |bytes| bytes.truncate(bytes.len() / 2));
    cluster.restart(2);
    cluster.logs(2, "the damage of the store is repaired").await;

    let client = cluster.client(2).await;
    client.batch_execute("SET sharddb.follower_reads = on").await.expect("sets");
    assert_eq!(value(&client, HASH).await, right, "after the loss of {cut:?}");
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).expect("a folder").map(|entry| entry.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_with_any_file_changed_is_restored_right_or_names_it() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let (client, place) = (cluster.client(0).await, format!("file://{}", dir.path().display()));
    for change in [
        "CREATE TABLE t AS SELECT md5(i::text) v FROM generate_series(1, 1000) i",
        "DELETE FROM t WHERE v < '1'",
    ] {
        client.batch_execute(change).await.expect("changes");
        value(&client, &format!("SELECT sharddb.backup('{place}')")).await;
    }
    let right = value(&client, HASH).await;

    let restore =
        format!("SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'copy')");
    for file in files(dir.path()) {
        let (whole, name) =
            (fs::read(&file).expect("reads"), file.strip_prefix(dir.path()).expect("inside"));
        let flipped = [0, 50, 100].map(|percent| {
            let mut bytes = whole.clone();
            flip(&mut bytes, percent);
            Some(bytes)
        });

        for changed in flipped.into_iter().chain([
            Some(whole[..whole.len() / 2].to_vec()),
            Some(Vec::new()),
            None,
        ]) {
            changed
                .as_ref()
                .map_or_else(|| fs::remove_file(&file), |bytes| fs::write(&file, bytes))
                .expect("damages");
            if let Err(error) = client.batch_execute(&restore).await {
                let (name, message) =
                    (name.to_string_lossy(), error.as_db_error().expect("a refusal").message());
                assert!(message.contains(&*name), "{name}: {message}");
                one_line(&fails(&["backup", "verify", &place]).1, &name);
                continue;
            }

            let url = crate::backup::in_database(&cluster.url(0), "copy");
            let copy = crate::common::connect_to(&url).await.expect("connects");
            assert_eq!(value(&copy, HASH).await, right, "{}: {changed:?}", name.display());
            client.batch_execute("DROP DATABASE copy WITH (FORCE)").await.expect("drops");
        }
        fs::write(&file, whole).expect("mends");
    }
}
