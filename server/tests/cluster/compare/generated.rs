//! What the generators share that cross the lists in `testdata`: their servers, their lists and their reports.

use super::servers::{Difference, Servers};
use crate::common::Cluster;
use crate::postgres::Postgres;

/// The first case of a run, and the distance between its cases.
pub(super) type Part = (usize, usize);

/// Fails if a generator reports differences.
pub(super) async fn compare(
    nodes: usize,
    part: Part,
    differences: fn(&mut Servers, Part) -> Vec<String>,
) {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(nodes).await;
    let ports = [postgres.port, cluster.nodes[0].sql];
    let reports = tokio::task::block_in_place(|| differences(&mut Servers::connect(ports), part));
    assert!(reports.is_empty(), "{} differences\n{}", reports.len(), reports.join("\n"));
}

/// `$PORT` is that of PostgreSQL, which is the foreign server of both.
pub(super) fn run(servers: &mut Servers, sql: &str) -> Difference {
    let sql = &sql.replace("$PORT", &servers.ports[0].to_string());
    let postgres = servers.postgres.run(sql).expect("PostgreSQL answers");
    Difference { postgres, sharddb: servers.sharddb.run(sql).expect("ShardDB answers") }
}

/// Runs what has to succeed on both.
pub(super) fn prepare(servers: &mut Servers, sql: &str) {
    let both = run(servers, sql);
    assert_eq!((both.postgres.error, both.sharddb.error), (None, None), "{sql}");
}

pub(super) fn report(script: &[String], both: &Difference) -> Option<String> {
    let kind = both.kind(&[])?;
    let [expected, found] = [&both.postgres, &both.sharddb].map(|answer| {
        let mut rows: Vec<_> = answer
            .rows
            .iter()
            .map(|row| {
                row.iter()
                    .map(|value| value.as_deref().unwrap_or("NULL"))
                    .collect::<Vec<_>>()
                    .join("|")
            })
            .collect();
        rows.sort();
        answer.error.as_ref().map_or_else(|| rows.join(", "), |(_, message)| message.clone())
    });
    Some(format!("{kind}: {}\n  PostgreSQL: {expected}\n  ShardDB:    {found}", script.join(" ")))
}

/// The lines of a file in `testdata` without its comments, in the groups that blank lines make.
pub(crate) fn paragraphs(file: &str) -> Vec<Vec<String>> {
    let path = testkit::repository_file("testdata").join(file);
    let text = std::fs::read_to_string(path).expect("the file is there");
    let lines: Vec<_> =
        text.lines().filter(|line| !line.starts_with("--")).map(str::to_owned).collect();
    lines.split(String::is_empty).filter(|group| !group.is_empty()).map(<[_]>::to_vec).collect()
}
