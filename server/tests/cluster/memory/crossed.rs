//! Work that is larger than the budget, from `testdata/memory`. Whatever its outcome, the process stays near the budget.

use super::{BUDGET, run, start};
use crate::common::{Cluster, connect_to, rows};
use crate::postgres::Postgres;
use tokio_postgres::Client;

/// The default budget leaves a third more before the system's limit.
const PEAK_MAX: u64 = BUDGET / 3 * 4;

/// The sample has one of so many queries.
const SAMPLE_STRIDE: usize = 7;

fn lines(file: &str) -> Vec<String> {
    let path = testkit::repository_file("testdata/memory").join(file);
    let text = std::fs::read_to_string(path).expect("the file is there");
    text.lines()
        .filter(|line| !line.is_empty() && !line.starts_with("--"))
        .map(str::to_owned)
        .collect()
}

/// The most resident bytes of any node since the last call.
fn take_peak(cluster: &Cluster) -> u64 {
    let peak = |pid: u32| {
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("a process");
        std::fs::write(format!("/proc/{pid}/clear_refs"), "5").expect("resets the peak");
        let kilobytes =
            status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
        kilobytes.and_then(|text| text.trim().parse::<u64>().ok()).expect("a living process") << 10
    };
    cluster.nodes.iter().map(|node| peak(node.pid())).max().expect("a node")
}

/// What is wrong with a statement. Without an `answer` it has to fail with 53200.
async fn judge(
    cluster: &Cluster,
    client: &Client,
    sql: &str,
    answer: Option<&str>,
) -> Option<String> {
    take_peak(cluster);
    let found = match client.query_typed(&format!("SELECT ({sql})::text"), &[]).await {
        Ok(rows) => rows[0].get::<_, Option<String>>(0).unwrap_or("NULL".into()),
        Err(error) => error.code().map_or(format!("{error:?}"), |code| code.code().to_owned()),
    };
    let (right, peak) = (answer.unwrap_or("53200"), take_peak(cluster));
    (found != right || peak > PEAK_MAX)
        .then(|| format!("{sql}\n  {found}, not {right}, in {} MiB", peak >> 20))
}

async fn check_queries(nodes: usize, (offset, stride): (usize, usize)) {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed");
    let cluster = start(&vec![None; nodes]).await;
    let (client, reference) =
        (cluster.client(0).await, connect_to(&postgres.url()).await.expect("connects"));
    for sql in lines("schema.sql") {
        run(&client, &sql).await;
        run(&reference, &sql).await;
    }

    let (sources, mut reports) = (lines("sources.sql"), Vec::new());
    let crossed = lines("queries.sql").into_iter().flat_map(|query| {
        let mut all: Vec<String> =
            sources.iter().map(|source| query.replace("$ROWS", &format!("({source})"))).collect();
        all.dedup();
        all
    });
    for sql in crossed.skip(offset).step_by(stride) {
        let answer = rows(&reference, &format!("SELECT ({sql})::text")).await.concat().concat();
        reports.extend(judge(&cluster, &client, &sql, Some(&answer)).await);
    }
    assert!(reports.is_empty(), "{}", reports.join("\n"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_of_the_queries_answers() {
    check_queries(1, (0, SAMPLE_STRIDE)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make memory"]
async fn all_queries_answer_on_three_nodes() {
    check_queries(3, testkit::part()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn values_beyond_the_budget_are_refused() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE EXTENSION hstore").await;

    let mut reports = Vec::new();
    for sql in lines("refused.sql") {
        reports.extend(judge(&cluster, &client, &sql, None).await);
    }
    assert!(reports.is_empty(), "{}", reports.join("\n"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_queue_of_notifications_is_trimmed_without_reading_all_of_it() {
    let cluster = start(&[None]).await;
    let client = cluster.client(0).await;
    for _ in 0..900 {
        run(&client, "SELECT pg_notify('c', repeat('x', 7900) || g) FROM generate_series(1, 70) g")
            .await;
    }
    let peak = take_peak(&cluster);
    assert!(peak <= PEAK_MAX, "{} MiB", peak >> 20);
}
