//! A backup has one history, whatever is done with copies of the cluster's disks.

use super::guarantees::{of_job, restored};
use super::url_of;
use crate::common::{Cluster, eventually, fails, one_line, succeeds, value};
use crate::past::{failure, moment, run};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// Adds the files of a folder to another one.
fn copy_folder(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-rT").args([from, to]).status().expect("runs").success());
}

/// Restarts a single node. The copy of its directory is not started yet.
fn copy_of(original: &mut Cluster) -> Cluster {
    let copy = Cluster::plan(&[None]);
    original.kill(0);
    copy_folder(&original.nodes[0].dir, &copy.nodes[0].dir);
    original.restart(0);
    copy
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_the_disk_adds_nothing_to_the_backup_of_the_original() {
    let (mut original, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let [place, other] = ["a", "b"].map(|name| url_of(&dir.path().join(name)));
    let client = original.client(0).await;
    run(&client, "CREATE TABLE t AS SELECT 1 AS i").await;
    let job = value(&client, &format!("SELECT sharddb.backup('{place}', true)")).await;

    let mut copy = copy_of(&mut original);
    let client = original.client(0).await;
    let add_row = async || {
        run(&client, "INSERT INTO t VALUES (2)").await;
        let is_saved = format!("as_of > '{}'", moment(&client).await);
        eventually(&is_saved, async || of_job(&client, &job, &is_saved).await == "t").await;
    };
    add_row().await;

    // It runs beside the original.
    copy.restart(0);
    let staging = copy.client(0).await;
    run(&staging, "INSERT INTO t SELECT generate_series(1, 100)").await;
    let is_refused = "error ~ 'not from this cluster''s history'";
    eventually(is_refused, async || of_job(&staging, &job, is_refused).await == "t").await;
    add_row().await;
    assert_eq!(restored(&original, &place, "copy", &[]).await, "3");

    // It takes the place of the original.
    original.kill(0);
    for call in ["backup('@')", "backup('@', incremental => false)", "schedule_backup('@')"] {
        let call = format!("SELECT sharddb.{}", call.replace('@', &place));
        assert_eq!(failure(&staging, &call).await, "58P02", "{call}");
    }
    succeeds(&["backup", "verify", &place]);
    run(&staging, &format!("SELECT sharddb.backup('{other}')")).await;
    assert_eq!(restored(&copy, &other, "own", &[]).await, "101");
}

/// Each writes to a folder of its own, and these are then put together: so releases up to 0.3.0 have mixed them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_histories_are_noticed_by_their_timelines() {
    let (mut original, dir) = (Cluster::start(1).await, tempfile::tempdir().expect("a folder"));
    let [folder, beside] = ["a", "b"].map(|name| dir.path().join(name));
    let (place, second) = (url_of(&folder), Cluster::start(1).await);
    let backup = |folder: &Path| format!("SELECT sharddb.backup('{}')", url_of(folder));
    let client = original.client(0).await;
    run(&client, "CREATE TABLE t AS SELECT 1 AS i").await;
    let shared = of_job(&client, &value(&client, &backup(&folder)).await, "as_of").await;

    copy_folder(&folder, &beside);
    let mut copy = copy_of(&mut original);
    copy.restart(0);
    let (client, staging) = (original.client(0).await, copy.client(0).await);

    // The sample of a restart counts after a second.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    run(&client, "INSERT INTO t VALUES (2)").await;
    run(&client, &backup(&folder)).await;
    let standby = second.client(0).await;
    let job = value(&standby, &format!("SELECT sharddb.follow_backup('{place}')")).await;

    let end = value(&client, "SELECT pg_current_wal_lsn()").await;
    let is_later = format!("SELECT pg_current_wal_lsn() > '{end}'");
    eventually(&is_later, async || value(&staging, &is_later).await == "t").await;
    run(&staging, "INSERT INTO t VALUES (3), (4)").await;
    assert_eq!(failure(&staging, &backup(&folder)).await, "58P02");
    run(&staging, &backup(&beside)).await;
    copy_folder(&beside, &folder);

    one_line(&fails(&["backup", "verify", &place]).1, "belong to different histories");
    let restore = format!("SELECT sharddb.restore('{place}', NULL, 'postgres', 'mixed')");
    assert_eq!(failure(&client, &restore).await, "XX001");
    assert_eq!(restored(&original, &place, "earlier", &["--at", &shared]).await, "1");

    let is_noticed = "error ~ 'another history'";
    eventually(is_noticed, async || of_job(&standby, &job, is_noticed).await == "t").await;
    one_line(&fails(&["standby", "promote", "--url", &second.url(0)]).1, "another history");
    assert_eq!(value(&standby, "SELECT sum(i) FROM t").await, "3");
}
