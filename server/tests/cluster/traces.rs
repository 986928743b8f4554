//! Spans reach a collector, which here is a socket of the test.

use crate::allocations::{counter, counting_node};
use crate::common::{Cluster, eventually, fails, http, one_line, value};
use crate::past::{failure, run};
use parking_lot::Mutex;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use tokio_postgres::error::ErrorPosition;

const PARENT: &str = "b7ad6b7169203331";

fn comment(trace: usize, flags: &str) -> String {
    format!("/*route='%2Fcart',traceparent='00-{trace:032x}-{PARENT}-{flags}'*/")
}

/// The spans of one request.
fn receive(mut stream: &TcpStream) -> Vec<Value> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    for wanted in
        ["POST /v1/traces HTTP/1.1", "content-type: application/json", "authorization: Bearer key"]
    {
        assert!(head.iter().any(|line| line == wanted), "{head:?}");
    }

    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let body: Value =
        serde_json::from_reader(reader.take(length.expect("a length"))).expect("JSON");
    stream
        .write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
        .expect("answers");
    body["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().expect("spans").clone()
}

async fn traced_cluster(nodes: usize, collector: &TcpListener) -> Cluster {
    let url = format!("http://{}/v1/traces", collector.local_addr().expect("an address"));
    let mut cluster = Cluster::plan(&vec![None; nodes]);
    for node in &mut cluster.nodes {
        node.spawn_with(&[("SHARDDB_TRACES_URL", &url), ("SHARDDB_TRACES_TOKEN", "key")]);
    }
    for i in 0..nodes {
        cluster.client(i).await;
    }
    cluster
}

fn attribute(span: &Value, key: &str) -> String {
    let found = span["attributes"].as_array().into_iter().flatten().find(|own| own["key"] == key);
    let value = found.and_then(|own| own["value"].as_object()?.values().next());
    value
        .map_or_else(String::new, |own| own.as_str().map_or_else(|| own.to_string(), str::to_owned))
}

fn shown(span: &Value) -> String {
    assert_eq!(span["parentSpanId"], PARENT);
    let keys = ["db.query.text", "sharddb.rows", "sharddb.delegated", "db.response.status_code"];
    let [text, rows, delegated, code] = keys.map(|key| attribute(span, key));
    let [trace, name] = ["traceId", "name"].map(|field| span[field].as_str().unwrap_or_default());
    format!("{trace} {name}: {text}; rows {rows}, delegated {delegated} {code}")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_sampled_statement_has_one_span_without_its_values() {
    let (collector, spans) =
        (TcpListener::bind("127.0.0.1:0").expect("a port"), Arc::new(Mutex::new(Vec::new())));
    let (cluster, received) = (traced_cluster(3, &collector).await, spans.clone());
    std::thread::spawn(move || {
        collector.incoming().flatten().for_each(|own| received.lock().extend(receive(&own)))
    });
    let client = cluster.client(1).await;
    run(&client, "CREATE TABLE t (k int PRIMARY KEY, v text)").await;

    let mut expected = Vec::new();
    for (first, mode) in [(10, "off"), (20, "always")] {
        run(&client, &format!("SET sharddb.delegation = {mode}")).await;
        run(&client, &format!("SELECT 1 {}", comment(first, "00"))).await;
        let insert =
            |trace| format!("INSERT INTO t VALUES ({first}, 'secret') {};", comment(trace, "01"));
        run(&client, &insert(first + 1)).await;
        assert_eq!(failure(&client, &insert(first + 2)).await, "23505");
        let select = format!("{} SELECT v FROM t WHERE k = $1", comment(first + 3, "01"));
        client.query_one(&select, &[&(first as i32)]).await.expect("a row");

        let (insert, delegated) = ("INSERT INTO t VALUES ($1, $2)", mode == "always");
        expected.extend([
            format!("{:032x} INSERT: {insert}; rows 1, delegated {delegated} ", first + 1),
            format!("{:032x} INSERT: {insert}; rows 0, delegated {delegated} 23505", first + 2),
            format!(
                "{:032x} SELECT: SELECT v FROM t WHERE k = $1; rows 1, delegated {delegated} ",
                first + 3
            ),
        ]);
    }

    run(&client, "SET sharddb.delegation = off").await;
    run(&client, "PREPARE p (text) AS SELECT $1").await;
    run(&client, &format!("DO $$BEGIN PERFORM 'secret'; END$$ {}", comment(31, "01"))).await;
    run(&client, &format!("EXECUTE p ('secret') {}", comment(32, "01"))).await;
    expected.push(format!("{:032x} DO: DO $1; rows 0, delegated false ", 31));
    expected.push(format!(
        "{:032x} SELECT: PREPARE p (text) AS SELECT $1; rows 1, delegated false ",
        32
    ));

    eventually("all spans", async || spans.lock().len() >= expected.len()).await;
    let mut shown: Vec<String> = spans.lock().iter().map(shown).collect();
    shown.sort();
    assert_eq!(shown, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_collector_costs_only_spans() {
    let collector = TcpListener::bind("127.0.0.1:0").expect("a port");
    let cluster = traced_cluster(1, &collector).await;
    run(&cluster.client(0).await, &format!("{} {}", "SELECT 1;".repeat(6000), comment(1, "01")))
        .await;

    let (_, metrics) = http(cluster.nodes[0].http, "GET /metrics", "").expect("metrics");
    let count = |name: &str| {
        metrics
            .lines()
            .find(|line| line.starts_with(name))
            .and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
    };
    assert_eq!(count("sharddb_spans_sent_total"), Some(0));
    assert!(count("sharddb_spans_dropped_total") > Some(1000), "{metrics}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_with_the_comment_is_not_planned_again() {
    let cluster = counting_node();
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (k int PRIMARY KEY, v text)").await;

    for is_prepared in [false, true] {
        let mut allocations = Vec::new();
        for word in ["traceparent", "other"] {
            // Background work allocates too, so the cheapest turn counts.
            let mut least = u64::MAX;
            for turn in 0..6 {
                let before = counter(&cluster);
                for trace in turn * 50 + 1..=turn * 50 + 50 {
                    let sql = format!(
                        "SELECT v FROM t WHERE k = 1 {}",
                        comment(trace, "01").replace("traceparent", word)
                    );
                    match is_prepared {
                        true => _ = client.query(&sql, &[]).await.expect("runs"),
                        false => run(&client, &sql).await,
                    }
                }
                least = least.min(counter(&cluster) - before);
            }
            allocations.push(least);
        }
        assert!(allocations[0] * 2 < allocations[1], "{allocations:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn views_and_errors_have_the_text_with_its_comment() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    for trace in 1..4 {
        let own = format!(
            "SELECT query FROM pg_stat_activity WHERE pid = pg_backend_pid() {}",
            comment(trace, "01")
        );
        assert_eq!(client.query_one(&own, &[]).await.expect("a row").get::<_, &str>(0), own);
        assert_eq!(value(&client, &own).await, own);
    }

    let wrong = format!("{} SELECT nothing", comment(1, "01"));
    let error = client.prepare(&wrong).await.expect_err("no such column");
    let position = ErrorPosition::Original(wrong.find("nothing").expect("it") as u32 + 1);
    assert_eq!(error.as_db_error().and_then(|error| error.position()), Some(&position));
}

#[test]
fn the_address_is_checked_at_the_start() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("settings.toml");
    for (url, complaint) in
        [("localhost:4318", "must be a URL"), ("http://a:b@localhost/", "must not hold a user")]
    {
        std::fs::write(
            &file,
            format!("traces_url = '{url}'\ndata_dir = '{}/data'", dir.path().display()),
        )
        .expect("written");
        one_line(&fails(&["start", "--config", &file.to_string_lossy()]).1, complaint);
    }
}
