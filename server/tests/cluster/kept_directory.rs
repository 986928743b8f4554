//! Data directories of formats 2 and 6 to 10 open in place. `testdata/directory/README.md` tells how they were made.

mod damaged;
mod definitions;
pub(crate) mod fixture;
// Other systems have one loopback address only.
#[cfg(target_os = "linux")]
mod killed_cluster;
mod killed_node;
mod old_peer;
mod standby;

use crate::common::{Cluster, rows, value};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_directory_opens() {
    let mut cluster = Cluster::plan(&[None]);
    let dir = cluster.nodes[0].dir.clone();
    std::fs::create_dir_all(&dir).expect("node directory");
    fixture::unpack_into("format-2", &dir);
    cluster.restart(0);
    let client = cluster.client(0).await;

    // What it held.
    let people = rows(&client, "SELECT id, name, born, pay FROM people ORDER BY id").await;
    assert_eq!(
        people,
        [
            ["1", "Ada", "1815-12-10", "10.50"],
            ["2", "Grace", "1906-12-09", "20.00"],
            ["3", "Edsger", "1930-05-11", "NULL"],
        ]
    );
    let found = "SELECT id FROM people WHERE name = 'Grace'";
    assert_eq!(value(&client, found).await, "2");
    assert_eq!(value(&client, "SELECT count(*) FROM rich").await, "1");
    assert_eq!(value(&client, "SELECT sum(amount) FROM payments").await, "5050");
    assert_eq!(
        value(&client, "SELECT obj_description('people'::regclass)").await,
        "who works here"
    );
    fixture::expect_no_problems(&format!("127.0.0.1:{}", cluster.nodes[0].sql));

    // It goes on from there.
    let sql = "INSERT INTO people (name) VALUES ('Barbara') RETURNING id > 3";
    assert_eq!(value(&client, sql).await, "t");
    client.batch_execute("ALTER TABLE people ADD COLUMN team int DEFAULT 7").await.expect("alters");
    assert_eq!(value(&client, "SELECT sum(team) FROM people").await, "28");
}
