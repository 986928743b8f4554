//! A standby of a release, and the continuous backup that it followed.

use super::fixture::{expect_answers, expect_no_problems, unpack};
use crate::common::{Cluster, connect_to, eventually, value};
use crate::past::{failure, run};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_of_format_8_opens_and_is_promoted() {
    open_and_promote("format-8-standby").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_of_format_9_opens_and_is_promoted() {
    open_and_promote("format-9-standby").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_of_format_10_opens_and_is_promoted() {
    open_and_promote("format-10-standby").await;
}

async fn open_and_promote(fixture: &str) {
    let (folder, mut cluster) = (unpack(fixture), Cluster::plan(&[None]));
    std::fs::rename(folder.path().join("n1"), &cluster.nodes[0].dir).expect("moves");
    cluster.restart(0);
    let client = cluster.client(0).await;
    let address = format!("127.0.0.1:{}", cluster.nodes[0].sql);
    assert_eq!(value(&client, "SELECT pg_is_in_recovery()").await, "t");
    expect_answers(fixture, &address).await;

    let place = format!("file://{}/backup", folder.path().display());
    run(&client, &format!("SELECT sharddb.follow_backup('{place}')")).await;
    run(&client, "SELECT sharddb.promote()").await;
    read_and_write(fixture, &address).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_with_merged_layers_and_large_values_is_restored() {
    restore("format-8-standby").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_with_a_timeline_and_stored_extensions_is_restored() {
    restore("format-9-standby").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_of_format_10_is_restored() {
    restore("format-10-standby").await;
}

async fn restore(fixture: &str) {
    let (folder, cluster) = (unpack(fixture), Cluster::start(3).await);
    let place = format!("file://{}/backup", folder.path().display());
    run(&cluster.client(0).await, &format!("SELECT sharddb.restore('{place}')")).await;
    read_and_write(fixture, &format!("127.0.0.1:{}", cluster.nodes[1].sql)).await;
}

async fn read_and_write(fixture: &str, address: &str) {
    expect_answers(fixture, address).await;
    let url = format!("postgresql://postgres@{address}/library");
    let client = connect_to(&url).await.expect("connects");

    for sql in [
        "INSERT INTO books (author) VALUES ('new')",
        "UPDATE books SET title = upper(title), body = body || '?'",
        "UPDATE loans SET id = id + 1, due = due + '1 hour'",
        "DELETE FROM covers WHERE id % 100 = 0",
        "INSERT INTO holds VALUES (3, '2020-01-01')",
    ] {
        run(&client, sql).await;
    }
    assert_eq!(failure(&client, "INSERT INTO books (author) VALUES ('émile 7')").await, "23505");
    expect_no_problems(address);

    let holds = "SELECT array_agg(id ORDER BY id) FROM holds";
    eventually("the row expires", async || value(&client, holds).await == "{1,2}").await;
}
