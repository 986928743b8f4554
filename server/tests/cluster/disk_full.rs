//! A disk that fills up: writes that let the store grow are refused, reads and what frees space go
//! on, and so do writes once there is space again. On a small file system of its own, which only
//! root can mount.

use crate::common::{Cluster, eventually, value};
use crate::http::{ask, metric};
use crate::placement::{PLACES, wait_for, wait_for_voters};
use crate::space::{create, load, run, set, stored_megabytes};
use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use storage::{Durability, Engine, EngineOptions, Keyspace, WriteBatch};
use tokio_postgres::Client;

const DISK_BYTES: u64 = 256 << 20;
const RESERVE_BYTES: u64 = 32 << 20;

/// A mounted tmpfs; unmounted when dropped.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(at: &Path) -> Option<SmallDisk> {
        let size = format!("size={DISK_BYTES},nr_inodes=2000");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &size, "sharddb-test"]).arg(at);
        let is_mounted = mount.status().is_ok_and(|status| status.success());
        is_mounted.then(|| SmallDisk(at.to_owned()))
    }

    fn free(&self) -> u64 {
        let output = Command::new("df").args(["-B1", "--output=avail"]).arg(&self.0).output();
        let text = String::from_utf8(output.expect("df runs").stdout).expect("text");
        text.lines().nth(1).and_then(|line| line.trim().parse().ok()).expect("a number")
    }

    /// Takes space until about so many bytes are free.
    fn fill(&self, left: u64) {
        let path = self.0.join("filler");
        let mut file = OpenOptions::new().create(true).append(true).open(path).expect("filler");
        let piece = vec![0; 64 << 10];
        while let excess @ 1.. = self.free().saturating_sub(left) {
            // The last piece may not fit any more.
            if (0..excess.div_ceil(piece.len() as u64)).any(|_| file.write_all(&piece).is_err()) {
                break;
            }
        }
    }

    /// Takes inodes until so many are free.
    fn take_inodes(&self, left: u64) {
        let (folder, free) =
            (self.0.join("fillers"), || rustix::fs::statvfs(&self.0).expect("a disk").f_favail);
        std::fs::create_dir_all(&folder).expect("a folder");
        for name in (0..).take_while(|_| free() > left) {
            // The node may have taken the last one.
            let _ = std::fs::write(folder.join(format!("{name}")), "");
        }
    }

    fn release(&self) {
        let removed = std::fs::remove_file(self.0.join("filler"));
        removed.or_else(|_| std::fs::remove_dir_all(self.0.join("fillers"))).expect("a filler");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Lazily: a node that is still ending may hold files open.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

fn code(result: Result<Vec<tokio_postgres::SimpleQueryMessage>, tokio_postgres::Error>) -> String {
    match result {
        Ok(_) => "ok".to_owned(),
        Err(error) => error.code().map_or(format!("{error:?}"), |code| code.code().to_owned()),
    }
}

async fn insert(client: &Client, id: i64) -> String {
    code(client.simple_query(&format!("INSERT INTO t VALUES ({id}, repeat('x', 100000))")).await)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_refuses_growth_only_and_writes_go_on_when_there_is_space() {
    let mut cluster = Cluster::start(1).await;
    cluster.kill(0);
    std::fs::remove_dir_all(&cluster.nodes[0].dir).expect("an empty place");
    std::fs::create_dir_all(&cluster.nodes[0].dir).expect("an empty place");
    let disk = SmallDisk::mount(&cluster.nodes[0].dir)
        .expect("the right to mount a tmpfs: run as root, or pass `--skip disk_full`");
    let reserve = RESERVE_BYTES.to_string();
    cluster.restart_with(0, &[("SHARDDB_RESERVE_BYTES", &reserve)]);
    let client = cluster.client(0).await;
    for sql in [
        "CREATE TABLE t (id int8 PRIMARY KEY, pad text STORAGE PLAIN)",
        "CREATE TABLE doomed (id int8 PRIMARY KEY)",
        "INSERT INTO doomed SELECT generate_series(1, 10)",
    ] {
        client.simple_query(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
    }
    for id in 0..60 {
        assert_eq!(insert(&client, id).await, "ok");
    }

    disk.fill(RESERVE_BYTES * 3 / 4);
    // The node looks at the disk after every megabyte that it has written.
    let mut id = 60;
    eventually("growth is refused", async || {
        let refused = insert(&client, id).await == "53100";
        id += i64::from(!refused);
        refused
    })
    .await;
    let rows: i64 = value(&client, "SELECT count(*) FROM t").await.parse().expect("a count");
    assert_eq!(rows, id, "what was acknowledged is there, what was refused is not");
    let update = "UPDATE t SET pad = repeat('y', 100000) WHERE id = 1";
    let refusal = client.simple_query(update).await.expect_err("no space");
    let refusal = refusal.as_db_error().map(|error| (error.code().code(), error.message()));
    assert_eq!(refusal, Some(("53100", "could not write: no space left on device of node 1")));
    for sql in ["SELECT lo_from_bytea(0, 'grows')", "NOTIFY grows"] {
        assert_eq!(code(client.simple_query(sql).await), "53100", "{sql}");
    }
    for sql in ["DELETE FROM t WHERE id < 50", "TRUNCATE doomed", "DROP TABLE doomed"] {
        assert_eq!(code(client.simple_query(sql).await), "ok", "{sql}");
    }
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, (rows - 50).to_string());
    disk.release();
    eventually("inserts go on by themselves", async || {
        id += 1;
        insert(&client, id).await == "ok"
    })
    .await;

    // To the last byte, under a node that wants to write.
    disk.fill(0);
    let refusal = loop {
        match insert(&client, id + 1).await.as_str() {
            "ok" => id += 1,
            refused => break refused.to_owned(),
        }
    };
    println!("full to the last byte: {refusal}");
    let acknowledged = id;
    disk.release();
    let port = cluster.nodes[0].sql;
    let mut ended = false;
    eventually("the node goes on, or has ended and starts again", async || {
        if cluster.has_ended(0) {
            ended = true;
            assert!(cluster.nodes[0].log().contains("fatal: "), "it ended without a word");
            cluster.restart_with(0, &[("SHARDDB_RESERVE_BYTES", &reserve)]);
        }
        match crate::common::connect(port).await {
            Ok(client) => insert(&client, 1_000_000).await == "ok",
            Err(_) => false,
        }
    })
    .await;
    println!("on a disk full to the last byte the node {}", if ended { "ended" } else { "waited" });
    let client = cluster.client(0).await;
    let sql = format!("SELECT count(*) FROM t WHERE id IN (59, {acknowledged})");
    assert_eq!(value(&client, &sql).await, "2", "acknowledged and lost");
    cluster.kill(0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_node_sheds_its_leaders_and_replicas_and_no_write_fails() {
    check_shedding(|disk| disk.fill(60 << 20)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_does_a_node_without_inodes() {
    check_shedding(|disk| disk.take_inodes(50)).await;
}

async fn check_shedding(exhaust: fn(&SmallDisk)) {
    let mut cluster = Cluster::plan(&[None; 3]);
    std::fs::create_dir_all(&cluster.nodes[0].dir).expect("an empty place");
    let disk = SmallDisk::mount(&cluster.nodes[0].dir).expect("the right to mount a tmpfs");
    (0..3).for_each(|i| cluster.restart_with(i, &[PLACES]));
    let (client, port) = (cluster.client(1).await, cluster.nodes[0].http);
    value(&client, "SELECT sharddb.set_setting('placement.mode', 'repair')").await;
    client
        .batch_execute("CREATE TABLE t (id int8 PRIMARY KEY, pad text STORAGE PLAIN)")
        .await
        .expect("creates");
    let lead = "SELECT sharddb.transfer_leader(1, 1)";
    eventually("it leads", async || client.batch_execute(lead).await.is_ok()).await;

    exhaust(&disk);
    let mut rows = 0;
    eventually("it leads nothing", async || {
        rows += 1;
        client.batch_execute(&format!("INSERT INTO t VALUES ({rows})")).await.expect("inserts");
        ["disk_full", "leaders", "meta_is_leader"]
            .map(|name| metric(port, &format!("sharddb_{name}")))
            == [1.0, 0.0, 0.0]
    })
    .await;
    let (status, reason) = ask(port, "GET /health", "");
    assert!(status == 500 && reason.contains("the disk of node 1 is full"), "{status}: {reason}");
    assert!(cluster.nodes[0].log().contains("the disk of node 1 is full"));

    let fourth = cluster.plan_another(None);
    cluster.restart_with(fourth, &[PLACES]);
    wait_for_voters(&client, "{2,3,4}").await;
    wait_for(&client, "bool_or(reason = 'the disk of node 1 is full') FROM sharddb.events").await;
    assert_eq!(insert(&cluster.client(0).await, 0).await, "ok");
    assert_eq!(value(&client, "SELECT count(*) - 1 FROM t").await, rows.to_string());

    disk.release();
    eventually("it is healthy again", async || ask(port, "GET /health", "").0 == 200).await;
    cluster.kill(0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn drop_and_delete_free_a_disk_that_rows_have_filled() {
    let mut cluster = Cluster::plan(&[None]);
    let dir = cluster.nodes[0].dir.clone();
    std::fs::create_dir_all(&dir).expect("an empty place");
    let _disk = SmallDisk::mount(&dir).expect("the right to mount a tmpfs");
    cluster.restart(0);
    let (client, tables) = (cluster.client(0).await, ["dropped", "kept", "deleted"]);
    for table in tables {
        create(&client, table).await;
    }

    // In turns, so that they share their files. Early refusals last only until compactions have caught up.
    let mut loaded = 0;
    eventually("the disk is full", async || {
        let refusal = loop {
            match load(&client, tables[loaded % 3], 1).await {
                Ok(()) => loaded += 1,
                Err(error) => break error,
            }
        };
        assert_eq!(code(Err(refusal)), "53100");
        loaded >= 135
    })
    .await;

    for sql in ["DROP TABLE dropped", "DELETE FROM deleted"] {
        eventually(sql, async || client.batch_execute(sql).await.is_ok()).await;
    }
    set(&client, "gc.retention_ms", "1000").await;
    eventually("the space is back", async || stored_megabytes(&dir) < loaded as u64 / 2).await;
    assert_eq!(
        value(&client, "SELECT count(*) / 10 FROM kept").await,
        ((loaded + 1) / 3).to_string()
    );
    run(&client, "INSERT INTO kept DEFAULT VALUES").await;
    cluster.kill(0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_smallest_disk_of_three_stops_growing_and_is_rebuilt_after_a_drop() {
    let mut cluster = Cluster::plan(&[None; 3]);
    std::fs::create_dir_all(&cluster.nodes[2].dir).expect("an empty place");
    let disk = SmallDisk::mount(&cluster.nodes[2].dir).expect("a tmpfs");
    (0..3).for_each(|i| cluster.restart_with(i, &[PLACES]));
    let client = cluster.client(0).await;
    set(&client, "placement.mode", "repair").await;
    set(&client, "repair.after_ms", "5000").await;
    set(&client, "gc.retention_ms", "1000").await;
    let lead = "SELECT sharddb.transfer_leader(1, 1)";
    eventually("it leads", async || client.batch_execute(lead).await.is_ok()).await;

    for (table, megabytes) in [("kept", 1), ("dropped", 280)] {
        create(&client, table).await;
        load(&client, table, megabytes).await.expect("two nodes have room");
    }
    // A compaction may be running.
    eventually("a reserve is left", async || disk.free() > RESERVE_BYTES / 2).await;
    assert!(!cluster.has_ended(2));
    cluster.kill(2);
    cluster.restart_with(2, &[PLACES]);

    run(&client, "DROP TABLE dropped").await;
    wait_for(&client, "bool_or(reason = 'node 3 has no room to catch up') FROM sharddb.events")
        .await;
    eventually("its space is back", async || disk.free() > 190 << 20).await;
    wait_for_voters(&client, "{1,2,3}").await;

    cluster.kill(0);
    let client = cluster.client(2).await;
    let insert = "INSERT INTO kept VALUES (0) ON CONFLICT DO NOTHING";
    eventually("it counts again", async || client.batch_execute(insert).await.is_ok()).await;
    assert_eq!(value(&client, "SELECT count(*) FROM kept").await, "11");
    cluster.kill(2);
}

#[tokio::test]
async fn after_a_failed_flush_a_part_of_the_reserve_lets_writes_go_on() {
    let dir = tempfile::tempdir().expect("a folder");
    let disk = SmallDisk::mount(dir.path()).expect("root can mount a tmpfs");
    let engine = Engine::open(dir.path(), &EngineOptions::default()).expect("opens");
    let write = |value: &[u8]| {
        let mut batch = WriteBatch::new();
        batch.put(Keyspace::Raft, b"key", value);
        engine.write_if_room(&batch, Durability::Buffered).expect("no other error")
    };
    assert!(write(&vec![1; 3 << 20]));

    disk.fill(1 << 20);
    engine.start_flush();
    eventually("writes stop", async || !write(b"")).await;

    let filler = OpenOptions::new().write(true).open(dir.path().join("filler")).expect("a filler");
    filler.set_len(filler.metadata().expect("a size").len() - (12 << 20)).expect("shrinks");
    eventually("writes go on", async || write(b"")).await;
}

/// One node on a small disk, with the table `t`.
async fn start_on_small_disk() -> (Cluster, SmallDisk, Client) {
    let mut cluster = Cluster::plan(&[None]);
    std::fs::create_dir_all(&cluster.nodes[0].dir).expect("an empty place");
    let disk = SmallDisk::mount(&cluster.nodes[0].dir).expect("the right to mount a tmpfs");
    cluster.restart_with(0, &[("SHARDDB_RESERVE_BYTES", &RESERVE_BYTES.to_string())]);
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int8 PRIMARY KEY, pad text STORAGE PLAIN)").await;
    (cluster, disk, client)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_inodes_are_kept_for_what_frees_space() {
    let (mut cluster, disk, client) = start_on_small_disk().await;
    run(&client, "INSERT INTO t SELECT generate_series(1, 20000); SET work_mem = '64kB'").await;

    disk.take_inodes(100);
    assert_eq!(code(client.simple_query("SELECT FROM t ORDER BY -id").await), "53100");
    assert_eq!(insert(&client, 0).await, "ok");

    disk.take_inodes(50);
    let growth = "UPDATE t SET pad = '' WHERE id = 1";
    eventually("growth is refused", async || code(client.simple_query(growth).await) == "53100")
        .await;
    run(&client, "DELETE FROM t WHERE id > 10").await;

    disk.release();
    eventually("it goes on", async || client.batch_execute(growth).await.is_ok()).await;
    assert_eq!(value(&client, "SELECT count(*) FROM t").await, "11");
    cluster.kill(0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sweep_that_has_failed_is_taken_up_again() {
    let (mut cluster, disk, client) = start_on_small_disk().await;
    run(&client, "INSERT INTO t SELECT generate_series(1, 100)").await;
    run(&client, "DROP TABLE t").await;
    disk.fill(RESERVE_BYTES / 4);
    cluster.logs(0, "dropped data could not be deleted").await;

    disk.release();
    eventually("the rows are gone", async || crate::sweeps::users_keys(&cluster) == 0).await;
    cluster.kill(0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_waits_for_its_full_place_without_reading_it() {
    let (cluster, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let disk = SmallDisk::mount(dir.path()).expect("root can mount a tmpfs");
    let (client, place) = (cluster.client(0).await, format!("file://{}/b", dir.path().display()));
    run(&client, "CREATE TABLE t (a int)").await;
    run(&client, &format!("SELECT sharddb.backup('{place}', continuous => true)")).await;

    disk.fill(0);
    run(&client, "INSERT INTO t VALUES (1)").await;
    let moment = crate::past::moment(&client).await;

    // That is the first step of an attempt. The next would read all files.
    let waits = "SELECT error ~ 'write backup file \"HEADER\"' FROM sharddb.jobs";
    eventually("the error", async || value(&client, waits).await == "t").await;

    disk.release();
    let has_it = format!("SELECT as_of > '{moment}' FROM sharddb.jobs");
    eventually("the next layer", async || value(&client, &has_it).await == "t").await;
    let options = format!("at => '{moment}', database => 'postgres', new_name => 'copy'");
    run(&client, &format!("SELECT sharddb.restore('{place}', {options})")).await;
    let url = crate::backup::in_database(&cluster.url(0), "copy");
    let copy = crate::common::connect_to(&url).await.expect("connects");
    assert_eq!(value(&copy, "TABLE t").await, "1");
}
