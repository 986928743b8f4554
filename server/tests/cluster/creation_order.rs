//! What depends on the age of objects does not depend on the nodes that have created them.

use crate::common::{Cluster, connect_to, rows, value};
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
async fn a_foreign_key_takes_the_oldest_index() {
    let cluster = Cluster::start(3).await;
    let (first, second) = with_high_and_low_oids(&cluster).await;
    run(&first, "CREATE TABLE parent (id int NOT NULL CONSTRAINT older UNIQUE)").await;
    run(&second, "ALTER TABLE parent ADD PRIMARY KEY (id), ADD UNIQUE (id) INCLUDE (id)").await;

    let index = "SELECT conindid::regclass FROM pg_constraint WHERE contype = 'f'";
    run(&second, "CREATE TABLE child (ref int REFERENCES parent (id))").await;
    assert_eq!(value(&first, index).await, "older");
    run(&second, "ALTER TABLE child ALTER ref TYPE bigint").await;
    assert_eq!(value(&first, index).await, "older");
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

#[tokio::test]
async fn a_copy_of_the_database_keeps_the_firing_order_and_the_indexes_of_keys() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    let open = async |node: usize, name: &str| {
        let url = format!("postgres://postgres@127.0.0.1:{}/{name}", cluster.nodes[node].sql);
        connect_to(&url).await.expect("the database is there")
    };
    run(&admin, "CREATE DATABASE original").await;
    run(
        &open(1, "original").await,
        "CREATE TABLE parent (id int NOT NULL CONSTRAINT older UNIQUE);
         CREATE TABLE child (id int, a int REFERENCES parent (id) ON DELETE CASCADE, b int REFERENCES parent (id));
         ALTER TABLE parent ADD CONSTRAINT newer PRIMARY KEY (id);
         INSERT INTO parent VALUES (1); INSERT INTO child VALUES (7, 1, 1)",
    )
    .await;
    run(&open(0, "original").await, "ALTER TABLE child ALTER a TYPE bigint").await;
    run(&admin, "CREATE DATABASE copy TEMPLATE original").await;

    let copy = open(2, "copy").await;
    run(&copy, "ALTER TABLE parent DROP CONSTRAINT newer").await;
    let error = copy.simple_query("DELETE FROM parent").await.expect_err("b acts first");
    assert_eq!(error.code(), Some(&SqlState::FOREIGN_KEY_VIOLATION));
}
