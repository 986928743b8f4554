//! The schema that a script has made: its dump is PostgreSQL's, and each OID in the catalog finds its row.

use super::pair::{Answer, Pair};
use super::{Report, read, testdata};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;

/// The databases of one script.
pub(super) struct Databases {
    /// In PostgreSQL and in ShardDB.
    pub(super) urls: [String; 2],
    pub(super) pg_dump: PathBuf,
    pub(super) is_18: bool,
}

/// The lines of a dump by the object that they define.
type Dump = BTreeMap<String, Vec<String>>;

impl Databases {
    /// For sessions that see the catalog of the reference's version.
    fn catalog_urls(&self) -> [String; 2] {
        let options = if self.is_18 { "?options=-c%20sharddb.postgres_version%3D18" } else { "" };
        [self.urls[0].clone(), format!("{}{options}", self.urls[1])]
    }

    pub(super) async fn check_oids(&self, report: &mut Report) {
        let mut pair = Pair::open(self.catalog_urls()).await;
        for query in pair.postgres.rows(&read(&testdata("oids.sql"))).await {
            match pair.sharddb.run(&query).await {
                Answer::Rows(_, dangling) => report.add("oid", dangling),
                other => report.add("oid", [format!("{other:?} for {query}")]),
            }
        }
    }

    /// Runs the statements that PostgreSQL derives from the schema, three times each.
    pub(super) async fn check_derived(&self, report: &mut Report) {
        let mut pair = Pair::open(self.urls.clone()).await;
        for sql in pair.postgres.rows(&read(&testdata("derived.sql"))).await {
            for run in 1..=3 {
                let (expected, found) = pair.run(&sql).await;
                let difference = expected.difference(&found, false);
                report.add(
                    "derived",
                    difference
                        .iter()
                        .map(|difference| format!("{difference} in run {run} -- {sql:.400}")),
                );
                if difference.is_some() || !matches!(expected, Answer::Rows(..)) {
                    break;
                }
            }
        }
    }

    pub(super) fn check_dump(&self, report: &mut Report) {
        match self.dumps(&["--schema-only"]) {
            [Ok(expected), Ok(found)] => compare(&expected, &found, report),
            [_, Err(error)] => report.add("dump", [error]),
            [Err(error), _] => report.add("dump", [format!("in PostgreSQL: {error}")]),
        }
    }

    /// The same for dumps that PostgreSQL may refuse too. Answers its dump.
    pub(super) fn compare_dumps(&self, options: &[&str], report: &mut Report) -> Option<String> {
        let [expected, found] = self.dumps(options);
        match (&expected, found) {
            // A few built-in names, such as those of operator classes, are printed without the quotes of `quote_all_identifiers`.
            (Ok(expected), Ok(found)) if options.contains(&"--quote-all-identifiers") => {
                compare(&expected.replace('"', ""), &found.replace('"', ""), report)
            }
            (Ok(expected), Ok(found)) => compare(expected, &found, report),
            (Ok(_), Err(error)) => report.add("dump", [error]),
            (Err(error), Ok(_)) if error.contains("permission denied") => {
                report.add("dump", [format!("only in PostgreSQL: {error}")])
            }
            (Err(_), _) => {}
        }
        expected.ok()
    }

    fn dumps(&self, options: &[&str]) -> [Result<String, String>; 2] {
        self.catalog_urls().map(|url| {
            let mut command = Command::new(&self.pg_dump);
            let output = tokio::task::block_in_place(|| command.args(options).arg(url).output());
            let output = output.expect("pg_dump runs");
            match output.status.success() {
                true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
                false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
            }
        })
    }
}

fn compare(expected: &str, found: &str, report: &mut Report) {
    let (expected, found) = (objects(expected), objects(found));
    for object in expected.keys().chain(found.keys()).collect::<BTreeSet<_>>() {
        let (expected, found) = (expected.get(object), found.get(object));
        let difference = || {
            format!(
                "{object} has [{:.600}] instead of [{:.600}]",
                surplus(found, expected),
                surplus(expected, found)
            )
        };
        report.add("dump", (expected != found).then(difference));
    }
}

fn objects(text: &str) -> Dump {
    // Comments name the server's release, and psql's commands have a random key. Sequences skip their cached values.
    const VARYING: [&str; 4] = ["--", "\\", "SET default_table", "SELECT pg_catalog.setval("];

    let (mut dump, mut object) = (Dump::new(), String::new());
    for line in text.lines() {
        if let Some(name) = line.strip_prefix("-- Name: ").or(line.strip_prefix("-- Data for ")) {
            name.clone_into(&mut object);
        } else if !line.is_empty() && !VARYING.iter().any(|start| line.starts_with(start)) {
            dump.entry(object.clone()).or_default().push(line.to_owned());
        }
    }

    // Rows may hold the time or a random value, so only their number counts.
    for (_, lines) in dump.iter_mut().filter(|(object, _)| object.contains("Type: TABLE DATA")) {
        *lines =
            vec![format!("{} rows", lines.iter().filter(|row| row.starts_with("\t(")).count())];
    }
    dump
}

/// The lines of a definition that the other one lacks.
fn surplus(lines: Option<&Vec<String>>, other: Option<&Vec<String>>) -> String {
    let lines =
        lines.into_iter().flatten().filter(|line| other.is_none_or(|other| !other.contains(line)));
    lines.map(|line| line.trim()).collect::<Vec<_>>().join(" ")
}
