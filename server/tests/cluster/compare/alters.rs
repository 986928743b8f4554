//! Each action of ALTER TABLE, beside each object that rests on the table, for each kind of table.
//!
//! `testdata/alter` lists them. PostgreSQL judges the action, then the rows, the catalog, reads and later writes. At last
//! `sharddb.check()` has to find nothing. `CASES` keeps the cases whose description contains a text.

use super::generated::{Part, compare, paragraphs, prepare, report, run};
use super::servers::{Difference, Servers};
use crate::manual::classes::{Excuse, Outcome};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The sample has one in so many cases.
const SAMPLE_STRIDE: usize = 113;

/// An action meets a dependent object if both have one of these words.
const SHARED_NAMES: [&str; 7] = ["num", "name", "seen", "doc", "twice", "extra", "dep"];

const CLEAN_UP: &str =
    "DROP TABLE IF EXISTS pg_temp.t CASCADE; DROP SCHEMA IF EXISTS s CASCADE; CREATE SCHEMA s;";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sample_on_one_node() {
    compare(1, (0, SAMPLE_STRIDE), differences).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes an hour: make alterations"]
async fn all_on_three_nodes() {
    compare(3, testkit::part(), differences).await;
}

/// A kind of table.
struct Kind {
    name: String,
    /// What ALTER TABLE names.
    target: String,
    /// A table of the family that has rows.
    leaf: String,
    script: String,
}

impl Kind {
    fn all() -> Vec<Kind> {
        let groups = paragraphs("alter/tables.sql");
        let (columns, rows) = (groups[0][1..].join(" "), groups[1][1..].join(" "));
        let kind = |lines: &Vec<String>| {
            let head: Vec<String> = lines[0].split(", ").map(str::to_owned).collect();
            let [name, target, leaf] = head.try_into().expect("a name and two tables");
            let script = lines[1..].join(" ").replace("$COLUMNS", &columns).replace("$ROWS", &rows);
            Kind { name, target, leaf, script }
        };
        groups[2..].iter().map(kind).collect()
    }

    fn fill(&self, sql: &str) -> String {
        sql.replace("$T", &self.target).replace("$L", &self.leaf)
    }
}

/// What became of the cases.
#[derive(Debug, Default)]
struct Tally {
    done: usize,
    refused: usize,
}

fn differences(servers: &mut Servers, (offset, stride): Part) -> Vec<String> {
    paragraphs("alter/schema.sql").concat().iter().for_each(|sql| prepare(servers, sql));
    let dependents = paragraphs("alter/dependents.sql").concat();
    let actions = paragraphs("alter/actions.sql").concat();
    let probes: Vec<_> =
        paragraphs("alter/probes.sql").iter().map(|lines| lines.join(" ")).collect();
    let wanted = std::env::var("CASES").unwrap_or_default();

    let (mut reports, mut tally, mut number) = (Vec::new(), Tally::default(), 0);
    for kind in Kind::all() {
        for (at, dependent) in dependents.iter().enumerate() {
            // The first dependent stands for none.
            let meets = |action: &&String| at == 0 || !names(action).is_disjoint(&names(dependent));
            let chosen = actions.iter().filter(meets).filter(|action| {
                let is_wanted = format!("{} | {dependent} | {action}", kind.name).contains(&wanted);
                number += usize::from(is_wanted);
                is_wanted && number % stride == offset
            });
            reports.extend(play(
                servers,
                (&kind, dependent),
                chosen.collect(),
                &probes,
                &mut tally,
            ));
        }
    }

    println!("{tally:?} of {number} cases");
    assert!(tally.done > 0, "no action has succeeded: {tally:?}");
    reports
}

/// For each accepted difference, the row that it quotes and the texts that its report contains.
static ACCEPTED: LazyLock<Vec<(Excuse, Vec<String>)>> = LazyLock::new(|| {
    let case = |lines: Vec<String>| {
        (Excuse::quoting(lines[0].strip_prefix("> ").expect("a quotation")), lines[1..].to_vec())
    };
    paragraphs("alter/accepted_cases.txt").into_iter().map(case).collect()
});

/// The report of a difference, unless it is an accepted one.
fn unaccepted(script: &[String], both: &Difference) -> Option<String> {
    report(script, both).filter(|report| {
        !ACCEPTED.iter().any(|(excuse, lines)| {
            excuse.covers(both.outcome()) && lines.iter().all(|line| report.contains(line))
        })
    })
}

#[test]
fn no_accepted_case_is_a_wrong_answer() {
    for (excuse, lines) in ACCEPTED.iter() {
        assert!(excuse.covers(Outcome::OtherError), "{lines:?}");
    }
}

fn names(sql: &str) -> BTreeSet<&str> {
    let words = sql.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| SHARED_NAMES.contains(word)).collect()
}

/// Runs each action on a table of its own. One that both servers refuse leaves the table to the next.
fn play(
    servers: &mut Servers,
    (kind, dependent): (&Kind, &str),
    actions: Vec<&String>,
    probes: &[String],
    tally: &mut Tally,
) -> Vec<String> {
    let (mut reports, mut is_fresh) = (Vec::new(), false);
    let (tables, dependent) = (format!("{CLEAN_UP} {}", kind.script), kind.fill(dependent));
    for action in actions {
        if !is_fresh {
            prepare(servers, &tables);
            let both = run(servers, &dependent);
            if both.postgres.error.is_some() {
                break;
            }
            assert_eq!(both.sharddb.error, None, "{}: {dependent}", kind.name);
        }

        let action = kind.fill(&format!("ALTER TABLE $T {action}"));
        let case = format!("{} | {dependent} | {action}\n ", kind.name);
        let both = run(servers, &action);
        is_fresh = both.postgres.error.is_some() && both.sharddb.error.is_some();
        tally.refused += usize::from(is_fresh);
        tally.done += usize::from(!is_fresh);
        if both.kind(&[]).is_some() {
            reports.extend(unaccepted(std::slice::from_ref(&case), &both));
        } else if !is_fresh {
            reports.extend(judge(servers, &case, probes.iter().map(|sql| kind.fill(sql))));
        }
    }
    reports
}

/// The first difference after an action that both servers have done. If that one is accepted, later
/// ones may follow from it.
fn judge(
    servers: &mut Servers,
    case: &str,
    probes: impl Iterator<Item = String>,
) -> Option<String> {
    let mut first = None;
    for sql in probes {
        // All of them run, since some undo the settings of others.
        let both = run(servers, &sql);
        if first.is_none() && both.kind(&[]).is_some() {
            first = Some((sql, both));
        }
    }
    let first = first.and_then(|(sql, both)| unaccepted(&[case.to_owned(), sql], &both));

    let found = servers.sharddb.run("SELECT * FROM sharddb.check()").expect("ShardDB answers");
    let is_sound = found.error.is_none() && found.rows.is_empty();
    first.or_else(|| (!is_sound).then(|| format!("{case} sharddb.check(): {found:?}")))
}
