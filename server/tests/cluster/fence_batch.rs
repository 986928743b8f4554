//! DDL that fences several tables waits for them one after the other, as in PostgreSQL.

use crate::common::{Cluster, eventually, value};
use crate::past::{failure, run};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_writer_on_another_node_goes_on_to_the_second_table() {
    let cluster = Cluster::start(3).await;
    let (ddl, watcher, writer) =
        (cluster.client(0).await, cluster.client(0).await, cluster.client(1).await);
    run(&ddl, "CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (parent int)").await;
    run(&writer, "BEGIN").await;
    run(&writer, "INSERT INTO child VALUES (1), (2)").await;

    let finish = async {
        let waits =
            "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'child'::regclass";
        eventually("the DDL waits", async || value(&watcher, waits).await != "0").await;
        run(&writer, "INSERT INTO parent VALUES (1)").await;
        run(&writer, "COMMIT").await;
    };
    let add = failure(&ddl, "ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent");
    assert_eq!(tokio::join!(add, finish).0, "23503");
}
