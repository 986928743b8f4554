//! Definitions that only earlier releases wrote keep their meaning.

use super::fixture::{address, expect_answers, expect_no_problems, start};
use crate::backup::in_database;
use crate::common::{Cluster, connect_to, rows, value};
use crate::letters::{EVRY, OUTDATED, searches_by_index};
use crate::past::{failure, run};
use tokio_postgres::Client;

async fn open(name: &str) -> (Cluster, Client) {
    let cluster = start(name).await;
    expect_answers(name, &address(&cluster)).await;
    let client = cluster.client(0).await;
    (cluster, client)
}

async fn client_in(cluster: &Cluster, database: &str) -> Client {
    connect_to(&in_database(&cluster.url(0), database)).await.expect("connects")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_templates_whose_names_are_free_are_added() {
    let (cluster, client) = open("format-6-definitions").await;
    let listed = "SELECT datname || ':' || datistemplate FROM pg_database WHERE datname ~ 'template' ORDER BY 1";
    assert_eq!(rows(&client, listed).await.concat(), ["template0:true", "template1:false"]);
    expect_no_problems(&address(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_and_its_copy_keep_their_stems() {
    let (cluster, client) = open("format-6-definitions").await;
    run(&client, "CREATE DATABASE copied TEMPLATE earlier").await;
    run(&client, "CREATE DATABASE later TEMPLATE template0").await;
    let table = "CREATE TABLE t AS SELECT to_tsvector('russian', 'ёлками') v";
    run(&client_in(&cluster, "later").await, table).await;

    let found = "SELECT v FROM t WHERE v @@ to_tsquery('russian', 'ёлками')";
    for (name, stem) in [("copied", "'ёлкам':1"), ("later", "'елк':1")] {
        assert_eq!(rows(&client_in(&cluster, name).await, found).await, [[stem]], "{name}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_from_before_change_logs_come_as_their_net_effect() {
    let (_cluster, client) = open("format-6-definitions").await;
    run(&client, "INSERT INTO t VALUES (8, 8), (7, 7)").await;
    run(&client, "COMMIT PREPARED 'x'").await;

    let sent = crate::slots::changes(&client).await.join("; ").replace(" t(id*,u)", "");
    assert_eq!(sent, "D key[1,Null]; I 4,4; COMMIT; I 8,8; I 7,7; COMMIT; I 5,5; I 6,6; COMMIT");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn definitions_without_bindings_keep_their_meaning() {
    let (_cluster, client) = open("format-7-definitions").await;
    let later = "CREATE VIEW newer AS SELECT cardinality(tags) FROM t;
        CREATE TABLE child (CONSTRAINT positive CHECK (id > 0), CONSTRAINT small CHECK (id < 9)) INHERITS (t);
        CREATE FUNCTION cardinality(int[]) RETURNS int LANGUAGE sql RETURN -1;
        ALTER TYPE pair ADD ATTRIBUTE z int, DROP ATTRIBUTE x";
    run(&client, later).await;

    let bound = "SELECT conname FROM pg_constraint WHERE conbin::text LIKE '%bound%' AND (conrelid = 't'::regclass OR conname = 'small')";
    assert_eq!(rows(&client, bound).await, [["small"]]);
    assert_eq!(rows(&client, "TABLE older").await, [["-1"]]);
    assert_eq!(rows(&client, "TABLE newer").await, [["2"]]);
    assert_eq!(rows(&client, "SELECT c || p::text FROM t").await, [["x(2,)"]]);

    let changed = "SELECT ARRAY[tags]::text[], 'a'::char(2) IN ('a '::text, 'b') FROM t";
    assert_ne!(rows(&client, changed).await, rows(&client, "TABLE changed").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn older_indexes_keep_their_letters_until_reindex() {
    let (cluster, _) = open("format-7-definitions").await;

    // The locale C has no letters beyond ASCII, so the same indexes are up to date there.
    assert!(rows(&client_in(&cluster, "plain").await, OUTDATED).await.is_empty());

    let client = client_in(&cluster, "german").await;
    let other = client_in(&cluster, "german").await;
    let named = ["by_trigrams", "towns_pkey", "visits_town_idx"]
        .map(|index| [format!("{index} outdated_index")]);
    assert_eq!(rows(&client, OUTDATED).await, named);
    assert!(!searches_by_index(&client).await);

    // Duplicates fail the change, and leave all as it was.
    run(&client, "INSERT INTO towns VALUES ('київ')").await;
    assert_eq!(failure(&client, "REINDEX TABLE visits").await, "23505");
    assert_eq!(value(&other, EVRY).await, "0");
    run(&client, "DELETE FROM towns WHERE name = 'київ'").await;

    run(&client, "REINDEX TABLE visits").await;
    run(&client, "REINDEX INDEX CONCURRENTLY by_trigrams").await;
    assert_eq!(value(&other, EVRY).await, "1");
    assert_eq!(failure(&other, "INSERT INTO towns VALUES ('київ')").await, "23505");
    assert!(searches_by_index(&other).await);
    assert!(rows(&other, OUTDATED).await.is_empty());
    expect_no_problems(&address(&cluster));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn constraints_of_format_8_keep_their_order_an_index_and_their_operator() {
    let (cluster, client) = open("format-8-definitions").await;
    assert_eq!(failure(&client, "DELETE FROM parent").await, "23503", "a acts first");
    assert_eq!(failure(&client, "ALTER TABLE parent DROP CONSTRAINT parent_pkey").await, "2BP01");
    run(&client, "ALTER TABLE child ALTER a TYPE int").await;
    run(&client, "DELETE FROM parent").await;
    assert_eq!(value(&client, "SELECT count(*) FROM child").await, "0");

    let namesake = "CREATE SCHEMA other; CREATE OPERATOR other.&& (LEFTARG = int, RIGHTARG = int, FUNCTION = differ)";
    run(&client, namesake).await;
    run(&client, "INSERT INTO t VALUES (2)").await;
    assert_eq!(failure(&client, "INSERT INTO t VALUES (1)").await, "23P01");
    expect_no_problems(&address(&cluster));
}
