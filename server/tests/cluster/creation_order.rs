//! What depends on the age of objects does not depend on the nodes that have created them.

use crate::common::{Cluster, rows, value};
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

async fn run(client: &Client, sql: &str) {
    client.simple_query(sql).await.unwrap_or_else(|e| panic!("{sql}: {e:?}"));
}

/// The first has drawn its block of OIDs after the second.
async fn with_high_and_low_oids(cluster: &Cluster) -> (Client, Client) {
    let (high, low) = (cluster.client(1).await, cluster.client(2).await);
    run(&low, "CREATE SCHEMA low").await;
    run(&high, "CREATE SCHEMA high").await;
    let is_higher = "SELECT 'high'::regnamespace::oid > 'low'::regnamespace::oid";
    assert_eq!(value(&high, is_higher).await, "t");
    (high, low)
}

#[tokio::test]
async fn foreign_keys_act_in_the_order_of_their_creation() {
    let cluster = Cluster::start(3).await;
    let (first, second) = with_high_and_low_oids(&cluster).await;
    run(
        &first,
        "CREATE TABLE parent (id int PRIMARY KEY);
         CREATE TABLE child (id int, ref int REFERENCES parent ON DELETE SET NULL);
         INSERT INTO parent VALUES (1); INSERT INTO child VALUES (7, 1)",
    )
    .await;
    run(&second, "ALTER TABLE child ADD FOREIGN KEY (ref) REFERENCES parent ON DELETE CASCADE")
        .await;

    run(&second, "DELETE FROM parent").await;
    assert_eq!(rows(&first, "SELECT id, ref IS NULL FROM child").await, [["7", "t"]]);
}

#[tokio::test]
async fn so_do_their_copies_for_a_new_partition() {
    let cluster = Cluster::start(3).await;
    let (first, second) = with_high_and_low_oids(&cluster).await;
    run(
        &first,
        "CREATE TABLE parent (id int PRIMARY KEY) PARTITION BY RANGE (id);
         CREATE TABLE part (id int PRIMARY KEY);
         CREATE TABLE child (id int, ref int REFERENCES part ON DELETE SET NULL,
           FOREIGN KEY (ref) REFERENCES parent ON DELETE CASCADE)",
    )
    .await;
    run(&second, "ALTER TABLE parent ATTACH PARTITION part DEFAULT").await;

    run(&second, "INSERT INTO parent VALUES (1); INSERT INTO child VALUES (7, 1)").await;
    run(&second, "DELETE FROM parent").await;
    assert_eq!(rows(&first, "SELECT id, ref IS NULL FROM child").await, [["7", "t"]]);
}

#[tokio::test]
async fn an_exclusion_constraint_keeps_its_operator_beside_a_namesake() {
    let cluster = Cluster::start(3).await;
    let (first, second) = with_high_and_low_oids(&cluster).await;
    run(
        &first,
        "CREATE FUNCTION overlap(int, int) RETURNS bool IMMUTABLE RETURN $1 = $2;
         CREATE FUNCTION differ(int, int) RETURNS bool IMMUTABLE RETURN $1 <> $2;
         CREATE OPERATOR && (LEFTARG = int, RIGHTARG = int, FUNCTION = overlap, COMMUTATOR = &&);
         CREATE EXTENSION btree_gist;
         CREATE TABLE t (n int, EXCLUDE USING gist (n WITH &&)); INSERT INTO t VALUES (1)",
    )
    .await;
    run(&second, "CREATE OPERATOR low.&& (LEFTARG = int, RIGHTARG = int, FUNCTION = differ)").await;

    run(&second, "INSERT INTO t VALUES (2)").await;
    let error = second.simple_query("INSERT INTO t VALUES (1)").await.expect_err("a conflict");
    assert_eq!(error.code(), Some(&SqlState::EXCLUSION_VIOLATION));
}
