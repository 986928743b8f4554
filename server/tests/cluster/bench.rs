//! `sharddb bench` against a real node: it makes its tables, runs, and its sums agree.

use crate::common::{Cluster, sharddb};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_workload_runs_without_errors() {
    let cluster = Cluster::start(1).await;
    for workload in ["mixed", "read", "tpcb"] {
        let output = sharddb()
            .args(["bench", "--url", &cluster.url(0), "--workload", workload])
            .args(["--concurrency", "4", "--duration", "2"])
            .output()
            .expect("runs");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
        assert!(text.contains("\nerrors:         0"), "{workload}: {text}");
        for line in ["   1 s ", "total requests: ", "requests/s: ", "mean: ", "p50: ", "p99: "] {
            assert!(text.contains(&format!("\n{line}")), "{workload}: {line} is missing in {text}");
        }
    }
    let client = cluster.client(0).await;
    let sums = "SELECT (SELECT sum(balance) FROM sharddb_bench_accounts)::bigint, \
                       (SELECT sum(balance) FROM sharddb_bench_tellers)::bigint, \
                       (SELECT sum(balance) FROM sharddb_bench_branches)::bigint, \
                       (SELECT sum(delta) FROM sharddb_bench_history)::bigint";
    let row = client.query_one(sums, &[]).await.expect("answers");
    let sums: Vec<i64> = (0..4).map(|column| row.get(column)).collect();
    assert!(sums.iter().all(|sum| *sum == sums[0]), "{sums:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tpcc_keeps_its_tables_consistent_and_notices_if_they_are_not() {
    let cluster = Cluster::start(3).await;
    let run = |node: usize, warehouses: &str, shrink: &str| {
        let output = sharddb()
            .args(["bench", "--url", &cluster.url(node), "--workload", "tpcc"])
            .args(["--warehouses", warehouses, "--shrink", shrink])
            .args(["--concurrency", "4", "--duration", "2"])
            .output()
            .expect("runs");
        let text = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8_lossy(&text).into_owned())
    };

    let (is_good, text) = run(0, "1", "100");
    assert!(is_good && text.contains("\nerrors:         0\nnew orders/min: "), "{text}");

    // The second warehouse gets ranges of its own, and remote lines and payments span them.
    let client = cluster.client(1).await;
    for table in ["stock", "customer"] {
        let split = format!("SELECT sharddb.split_table('sharddb_bench_tpcc.{table}', 2)");
        client.batch_execute(&split).await.expect("splits");
    }
    let (is_good, text) = run(1, "2", "100");
    assert!(is_good && text.starts_with("made warehouse 2\n"), "{text}");
    assert!(
        text.contains("\nerrors:         0") && text.contains("all 11 conditions hold"),
        "{text}"
    );

    let (is_good, text) = run(2, "2", "50");
    assert!(!is_good && text.contains("the tables have 1000 items, not 2000"), "{text}");

    let damage = "SET search_path = sharddb_bench_tpcc;
                  UPDATE district SET d_ytd = d_ytd + 1 WHERE d_w_id = 2 AND d_id = 3;
                  DELETE FROM order_line WHERE (ol_w_id, ol_d_id, ol_o_id, ol_number) = (1, 1, 1, 1)";
    client.batch_execute(damage).await.expect("damages");
    let (is_good, text) = run(2, "2", "100");
    let broken = [1, 4, 6, 9].map(|number| format!("condition {number} fails for 1 rows"));
    assert!(!is_good && text.trim_end().ends_with(&broken.join(", ")), "{text}");
}
