//! `docs/life_of_a_statement.md` names the functions that a statement passes. They write a line each
//! with `SHARDDB_LOG=statement=trace`: page and lines must agree.

use crate::common::Cluster;

/// Bold names in backticks of one section of the page: its stations, in order.
fn stations(page: &str, title: &str) -> Vec<String> {
    let section = page.split("\n## ").find(|section| section.lines().next() == Some(title));
    let section = section.unwrap_or_else(|| panic!("no section {title}"));
    section
        .split("**`")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once("`**")?.0.to_owned()))
        .collect()
}

/// The stations that the node has written down since `from`, in order.
fn passed(cluster: &Cluster, from: usize) -> Vec<String> {
    let log = cluster.nodes[0].log();
    let lines = log[from..].lines().filter_map(|line| line.split_once(" statement: "));
    lines.map(|(_, station)| station.trim().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_travel_as_the_page_says() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/life_of_a_statement.md");
    let page = std::fs::read_to_string(path).expect("the page");
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("SHARDDB_LOG", "statement=trace"), ("NO_COLOR", "1")]);
    let client = cluster.client(0).await;
    client
        .batch_execute("CREATE TABLE life (id int PRIMARY KEY, name text)")
        .await
        .expect("a table");

    for (title, sql) in [
        ("INSERT", "INSERT INTO life VALUES (1, 'a')"),
        ("SELECT", "SELECT count(*) FROM life"),
        ("SELECT of few rows", "SELECT * FROM life WHERE id BETWEEN 1 AND 3"),
    ] {
        let from = cluster.nodes[0].log().len();
        client.simple_query(sql).await.expect("an answer");

        // Other work of the node writes lines as well, so ours may have others between them.
        let passed = passed(&cluster, from);
        let mut rest = passed.iter();
        for station in stations(&page, title) {
            assert!(
                rest.any(|name| *name == station),
                "{title}: {station} is missing in {passed:#?}"
            );
        }
    }
}
