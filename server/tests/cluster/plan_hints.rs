//! Settings and stored hints reach the cached plans of all nodes, as `auto_explain` shows.

use crate::common::{Cluster, rows, value};
use crate::past::{failure, run};

const TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY, k int); CREATE INDEX ON t (k);
    INSERT INTO t SELECT g, g FROM generate_series(1, 2000) g; ANALYZE t";

/// The lines of a node's log that have a plan.
fn plans(cluster: &Cluster, node: usize) -> Vec<String> {
    cluster.nodes[node]
        .log()
        .lines()
        .filter(|line| line.contains("Query Text"))
        .map(str::to_owned)
        .collect()
}

#[tokio::test]
async fn cached_plans_follow_settings_and_stored_hints() {
    let cluster = Cluster::start(3).await;
    let (operator, client) = (cluster.client(0).await, cluster.client(1).await);
    run(&operator, TABLE).await;
    run(&operator, "CREATE EXTENSION pg_hint_plan").await;
    run(&client, "SET sharddb.delegation = off; SET auto_explain.log_min_duration = 0").await;
    let prepared = client.prepare("SELECT id FROM t WHERE k = $1").await.unwrap();

    // From its second run on, a simple query has a cached plan too.
    let expect = async |scan: &str| {
        let before = plans(&cluster, 1).len();
        assert_eq!(client.query_one(&prepared, &[&7]).await.unwrap().get::<_, i32>(0), 7);
        for k in 1..4 {
            assert_eq!(
                value(&client, &format!("select id from t where k = {k}")).await,
                k.to_string()
            );
        }
        let logged = plans(&cluster, 1).split_off(before);
        assert!(
            logged.len() == 4 && logged.iter().all(|plan| plan.contains(scan)),
            "{scan}: {logged:#?}"
        );
    };
    expect("Index Only Scan").await;
    run(&client, "BEGIN; SET LOCAL enable_indexscan = off").await;
    expect("Bitmap Heap Scan").await;
    run(&client, "COMMIT").await;
    expect("Index Only Scan").await;

    let id = value(
        &operator,
        "SELECT query_id FROM sharddb.statements WHERE query ILIKE 'select id from t%'",
    )
    .await;
    let explained =
        rows(&operator, "EXPLAIN (VERBOSE) SELECT id FROM t WHERE k = 9").await.concat();
    assert_eq!(explained.last(), Some(&format!("Query Identifier: {id}")));
    let insert = |application: &str, hints: &str| {
        format!(
            "INSERT INTO hint_plan.hints (query_id, application_name, hints) VALUES ({id}, '{application}', '{hints}')"
        )
    };

    run(&operator, &format!("BEGIN; {}", insert("", "SeqScan(t)"))).await;
    expect("Index Only Scan").await;
    run(&operator, &format!("{}; COMMIT", insert("shop", "BitmapScan(t)"))).await;
    expect("Seq Scan").await;
    run(&client, "SET application_name = shop").await;
    expect("Bitmap Heap Scan").await;
    run(&operator, "DELETE FROM hint_plan.hints WHERE id = 2").await;
    expect("Seq Scan").await;
    run(&operator, "DROP EXTENSION pg_hint_plan").await;
    expect("Index Only Scan").await;
}

#[tokio::test]
async fn a_stored_hint_matches_lists_of_any_length() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, TABLE).await;
    run(&client, "CREATE EXTENSION pg_hint_plan").await;
    let query = |list: &str| format!("SELECT id FROM t WHERE k IN ({list})");
    let scan = async |list: &str| value(&client, &format!("EXPLAIN {}", query(list))).await;
    let store = async |id: &str, hints: &str| {
        let columns = "hint_plan.hints (query_id, application_name, hints)";
        run(&client, &format!("INSERT INTO {columns} VALUES ({id}, '', '{hints}')")).await;
    };

    run(&client, &query("1, 2")).await;
    let id = "SELECT query_id FROM sharddb.statements WHERE query LIKE 'SELECT id FROM t%'";
    store(&value(&client, id).await, "SeqScan(t)").await;
    for list in ["1", "1, 2", "1, 2, 3", "-1, 2, 3, 4"] {
        assert!(scan(list).await.contains("Seq Scan"), "{list}");
    }

    // Release 0.3.0 shows this id for a list of three.
    store("7772927317144863260", "BitmapScan(t)").await;
    assert!(scan("4, 5, 6").await.contains("Bitmap Heap Scan"));
    assert!(scan("4, 5").await.contains("Seq Scan"));
}

#[tokio::test]
async fn only_the_plans_that_were_asked_for_are_logged() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, TABLE).await;
    let nested = "DO 'BEGIN PERFORM FROM t WHERE k = 5; END'";
    run(&client, "LOAD 'auto_explain'; SET auto_explain.log_min_duration = '1h'; TABLE t").await;
    run(&client, &format!("SET auto_explain.log_min_duration = 0; {nested}")).await;
    run(&client, "SET auto_explain.sample_rate = 0; TABLE t; RESET auto_explain.sample_rate").await;
    assert_eq!(plans(&cluster, 0), Vec::<String>::new());

    run(&client, &format!("SET auto_explain.log_nested_statements = on; {nested}")).await;
    run(&client, "SET auto_explain.log_analyze = on; /*+ SeqScan(t) */ DELETE FROM t WHERE k = 5")
        .await;
    failure(&client, "SET auto_explain.log_format = json; SELECT 1 / (k - 9) FROM t").await;
    let logged = plans(&cluster, 0);
    assert_eq!(logged.len(), 3, "{logged:#?}");
    for (plan, part) in
        logged.iter().zip(["Index Cond: (k = 5)", "Hints: SeqScan(t)", "Actual Rows"])
    {
        assert!(plan.contains(part), "{plan}");
    }

    run(&client, "RESET auto_explain.log_format; SELECT k FROM t ORDER BY -k LIMIT 3").await;
    let counted = plans(&cluster, 0).pop().unwrap();
    assert!(counted.contains(" rows=3 loops=1") && !counted.contains(" rows=0 loops"), "{counted}");
}
