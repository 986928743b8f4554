//! Pairs of expressions that differ in one argument or constant, wherever one might be taken for the other: in GROUP BY,
//! OR, an index and more. Each expression is also paired with itself, where it has to be recognised.
//!
//! `testdata/pairs` has the schema, the expressions and the contexts. PostgreSQL judges the answers.

use super::servers::{Difference, Servers};
use crate::common::Cluster;
use crate::postgres::Postgres;

/// The sample has each pair in one of so many contexts.
const SAMPLE_STRIDE: usize = 9;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_on_one_node() {
    compare(1, (0, SAMPLE_STRIDE)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make expression-pairs"]
async fn all_on_three_nodes() {
    compare(3, testkit::part()).await;
}

async fn compare(nodes: usize, part: (usize, usize)) {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(nodes).await;
    let ports = [postgres.port, cluster.nodes[0].sql];
    let reports = tokio::task::block_in_place(|| differences(&mut Servers::connect(ports), part));
    assert!(reports.is_empty(), "{} differences\n{}", reports.len(), reports.join("\n"));
}

fn differences(servers: &mut Servers, (offset, stride): (usize, usize)) -> Vec<String> {
    for sql in paragraphs("pairs/schema.sql").concat() {
        let answers = run(servers, &sql);
        assert_eq!((answers.postgres.error, answers.sharddb.error), (None, None), "{sql}");
    }
    let split = servers.sharddb.run("SELECT sharddb.split_table('t', 6)").expect("ShardDB answers");
    assert_eq!(split.error, None);

    let contexts = paragraphs("pairs/contexts.sql");
    let pairs: Vec<_> = paragraphs("pairs/expressions.txt")
        .concat()
        .iter()
        .flat_map(|line| pairs_of(line))
        .collect();
    let (mut reports, mut answered) = (Vec::new(), vec![0; contexts.len()]);
    for (number, (a, b)) in pairs.iter().enumerate() {
        // A mistyped expression would fail alike on both servers.
        let plain = servers.postgres.run(&format!("SELECT {a}, {b} FROM t GROUP BY id"));
        assert_eq!(plain.expect("PostgreSQL answers").error, None, "{a}, {b}");

        for (at, context) in
            contexts.iter().enumerate().skip((number + offset) % stride).step_by(stride)
        {
            let script: Vec<_> =
                context.iter().map(|sql| sql.replace("$A", a).replace("$B", b)).collect();
            let answers: Vec<_> = script.iter().map(|sql| run(servers, sql)).collect();
            answered[at] += usize::from(answers.iter().all(|both| both.postgres.error.is_none()));
            reports.extend(
                answers.iter().enumerate().find_map(|(last, both)| report(&script[..=last], both)),
            );
        }
    }

    println!("{} pairs; answered in each context: {answered:?}", pairs.len());
    assert!(!answered.contains(&0), "a context always fails: {answered:?}");
    reports
}

/// A query runs again on ShardDB, where its constants then are parameters.
fn run(servers: &mut Servers, sql: &str) -> Difference {
    let postgres = servers.postgres.run(sql).expect("PostgreSQL answers");
    let mut ask = || servers.sharddb.run(sql).expect("ShardDB answers");
    let mut both = Difference { postgres, sharddb: ask() };
    if sql.starts_with("SELECT") && both.postgres.status == 'I' && both.kind(&[]).is_none() {
        both.sharddb = ask();
    }
    both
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

/// `f({a | b}, {1 | 2})` gives `f(a, 1)` beside itself, `f(b, 1)` and `f(a, 2)`.
fn pairs_of(template: &str) -> Vec<(String, String)> {
    let parts: Vec<Vec<&str>> =
        template.split(['{', '}']).map(|part| part.split(" | ").collect()).collect();
    let variant = |hole: usize, choice: usize| -> String {
        parts
            .iter()
            .enumerate()
            .map(|(at, choices)| choices[if at == hole { choice } else { 0 }])
            .collect()
    };

    let mut pairs = vec![(variant(0, 0), variant(0, 0))];
    for (hole, choices) in parts.iter().enumerate() {
        for second in 1..choices.len() {
            pairs.extend((0..second).map(|first| (variant(hole, first), variant(hole, second))));
        }
    }
    pairs
}

/// The lines of a file in `testdata` without its comments, in the groups that blank lines make.
pub(super) fn paragraphs(file: &str) -> Vec<Vec<String>> {
    let path = testkit::repository_file("testdata").join(file);
    let text = std::fs::read_to_string(path).expect("the file is there");
    let lines: Vec<_> =
        text.lines().filter(|line| !line.starts_with("--")).map(str::to_owned).collect();
    lines.split(String::is_empty).filter(|group| !group.is_empty()).map(<[_]>::to_vec).collect()
}
