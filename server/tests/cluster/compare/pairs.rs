//! Pairs of expressions that differ in one argument or constant, wherever one might be taken for the other: in GROUP BY,
//! OR, an index and more. Each expression is also paired with itself, where it has to be recognised.
//!
//! `testdata/pairs` has the schema, the expressions and the contexts. PostgreSQL judges the answers.

use super::generated::{self, Part, compare, paragraphs, prepare, report};
use super::servers::{Difference, Servers};

/// The sample has each pair in one of so many contexts.
const SAMPLE_STRIDE: usize = 9;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_on_one_node() {
    compare(1, (0, SAMPLE_STRIDE), differences).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make expression-pairs"]
async fn all_on_three_nodes() {
    compare(3, testkit::part(), differences).await;
}

fn differences(servers: &mut Servers, (offset, stride): Part) -> Vec<String> {
    paragraphs("pairs/schema.sql").concat().iter().for_each(|sql| prepare(servers, sql));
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
    let mut both = generated::run(servers, sql);
    if sql.starts_with("SELECT") && both.postgres.status == 'I' && both.kind(&[]).is_none() {
        both.sharddb = servers.sharddb.run(sql).expect("ShardDB answers");
    }
    both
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
