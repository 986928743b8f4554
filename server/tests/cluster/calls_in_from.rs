//! Every built-in function answers in FROM as it does in a select list.

use crate::common::{Cluster, rows};
use tokio_postgres::{Client, SimpleQueryMessage};

/// The rows of a query, or its SQLSTATE.
async fn answer(client: &Client, sql: &str) -> Result<Vec<Option<String>>, String> {
    let messages = client.simple_query(sql).await;
    let messages = messages.map_err(|error| error.code().expect(sql).code().to_owned())?;
    let values = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(row.get(0).map(str::to_owned)),
        _ => None,
    });
    Ok(values.collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_function_answers_as_in_a_select_list() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;

    let (mut answered, mut differences) = (0, Vec::new());
    for row in rows(&client, include_str!("calls_in_from.sql")).await {
        let (is_immutable, call) = (row[0] == "t", &row[1]);
        let listed = answer(&client, &format!("SELECT ({call})::text")).await;
        let in_from = answer(&client, &format!("SELECT probe::text FROM {call} probe")).await;

        answered += usize::from(listed.is_ok());
        if listed != in_from && (is_immutable || listed.is_err() || in_from.is_err()) {
            differences.push(format!("{call}: {in_from:?} instead of {listed:?}"));
        }
    }

    assert!(differences.is_empty(), "{differences:#?}");
    assert!(answered > 1600, "only {answered} calls have arguments that their function takes");
}
