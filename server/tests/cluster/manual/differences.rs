//! The manual's appendix `docs/differences.md` comes from the scripts in `testdata/differences`,
//! one for each of its sections.
//!
//! A paragraph of a script is a row with three cells (the case, PostgreSQL, ShardDB), its
//! [class](super::classes), and input for psql that shows the difference, a statement a line. The
//! answers of both servers follow each line; `UPDATE=1` records them, and writes the appendix.
//! A row that one session cannot show says so instead.

use super::classes::Class;
use super::{in_repository, read};
use crate::common::Cluster;
use crate::postgres::Postgres;
use std::process::Command;

const PAGE: &str = "docs/differences.md";
const FOLDER: &str = "testdata/differences";
const CLASS: &str = "-- Class: ";
const NOT_SHOWN: &str = "-- Not shown: ";
const POSTGRES: &str = "--   PostgreSQL: ";
const SHARDDB: &str = "--   ShardDB:    ";
const BOTH: &str = "--   both: ";
const NO_OUTPUT: &str = "(no output)";

const INTRODUCTION: &str = "# Differences from PostgreSQL

<!-- Written from testdata/differences by the test `manual::differences`, with UPDATE=1. Edit the entries there. -->

This appendix lists the known differences between ShardDB and PostgreSQL 15. Most are rare: start with [those that applications meet](compatibility.md#differences-that-applications-meet).
The newer features have [a page of their own](newer_versions.md).

Each example is input for psql in an empty schema. The comments show what the two servers answer, with errors shortened to their SQLSTATE.
A test runs all examples on both servers.
";

/// The sections of the appendix. Each has a script of the same name.
const SECTIONS: [&str; 10] = [
    "Transactions and locks",
    "Limits",
    "Order of rows and of text",
    "Connections and sessions",
    "Indexes and constraints",
    "System columns and transaction ids",
    "Privileges",
    "DDL and COPY",
    "Expressions and functions",
    "Catalog and statistics",
];

/// psql prints it after the answer to each line.
const END_OF_ANSWER: &str = "<end of answer>";

/// Each example has a new session and an empty schema. Roles and databases stay.
const FRESH_START: &str = r"\connect postgres
\set VERBOSITY sqlstate
SET client_min_messages = warning;
DROP SCHEMA public CASCADE;
CREATE SCHEMA public;
GRANT USAGE ON SCHEMA public TO PUBLIC;
RESET client_min_messages;
";

/// A paragraph of a script.
pub(super) struct Difference<'a> {
    pub(super) row: &'a str,
    class: &'a str,
    /// The example, or one line that says why there is none.
    lines: Vec<&'a str>,
    /// The recorded answers of PostgreSQL and ShardDB, for the lines where they differ.
    pub(super) recorded: Vec<(String, String)>,
}

impl<'a> Difference<'a> {
    pub(super) fn parse(paragraph: &'a str) -> Difference<'a> {
        let mut rest = paragraph.lines();
        let row = rest.next().and_then(|line| line.strip_prefix("-- "));
        let row = row.unwrap_or_else(|| panic!("no row begins {paragraph}"));
        let class = rest.next().and_then(|line| line.strip_prefix(CLASS));
        let class = class.unwrap_or_else(|| panic!("no class follows {row}"));

        let rest: Vec<_> = rest.collect();
        let is_answer = |line: &str| [POSTGRES, SHARDDB, BOTH].iter().any(|a| line.starts_with(a));
        let (mut lines, mut recorded) = (Vec::new(), Vec::new());
        for step in rest.chunk_by(|_, next| is_answer(next)) {
            let said_by = |speaker: &str| {
                let said = step.iter().filter_map(|line| line.strip_prefix(speaker));
                said.filter(|line| *line != NO_OUTPUT).collect::<Vec<_>>().join("\n")
            };
            let (theirs, ours) = (said_by(POSTGRES), said_by(SHARDDB));
            lines.push(step[0]);
            if theirs != ours {
                recorded.push((theirs, ours));
            }
        }
        Difference { row, class, lines, recorded }
    }

    pub(super) fn classes(&self) -> impl Iterator<Item = Class> {
        self.class.split(", ").map(Class::parse)
    }

    /// What the row is about, what PostgreSQL does, and what ShardDB does.
    pub(super) fn cells(&self) -> [&'a str; 3] {
        let cells = self.row.trim_matches('|').split(" |").map(str::trim).collect::<Vec<_>>();
        cells.try_into().unwrap_or_else(|_| panic!("a row has three cells: {}", self.row))
    }

    pub(super) fn has_example(&self) -> bool {
        !matches!(self.lines[..], [reason] if reason.starts_with(NOT_SHOWN))
    }

    /// The paragraph with these answers to its lines.
    fn print(&self, theirs: &[String], ours: &[String]) -> String {
        let mut text = format!("-- {}\n{CLASS}{}\n", self.row, self.class);
        if !self.has_example() {
            return text + self.lines[0] + "\n";
        }

        for ((line, theirs), ours) in self.lines.iter().zip(theirs).zip(ours) {
            text += &format!("{line}\n");
            if theirs != ours {
                text += &(quoted(POSTGRES, theirs) + &quoted(SHARDDB, ours));
            } else if !ours.is_empty() {
                text += &quoted(BOTH, ours);
            }
        }
        text
    }
}

fn quoted(speaker: &str, answer: &str) -> String {
    let answer = if answer.is_empty() { NO_OUTPUT } else { answer };
    answer.lines().map(|line| format!("{speaker}{line}\n")).collect()
}

/// What psql prints for each line of each example, without empty lines.
fn answers(url: &str, differences: &[Difference]) -> Vec<Vec<String>> {
    let mut input = String::new();
    for difference in differences.iter().filter(|difference| difference.has_example()) {
        for line in [&FRESH_START].into_iter().chain(&difference.lines) {
            input += &format!("{line}\n\\echo {END_OF_ANSWER}\n");
        }
    }
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, input).expect("room for the script");

    let shell = Command::new("sh")
        .args(["-c", "exec psql -XqAt -P null=NULL \"$0\" 2>&1", url])
        .env("PGCLIENTENCODING", "UTF8")
        .env("LC_ALL", "C")
        .stdin(file.reopen().expect("the script"))
        .output()
        .expect("psql runs");
    let shown = String::from_utf8(shell.stdout).expect("UTF-8");
    assert!(shell.status.success(), "{shown}");

    let mut answers = shown.split(END_OF_ANSWER).map(|answer| {
        let lines = answer.lines().map(str::trim_end).filter(|line| !line.is_empty());
        lines.collect::<Vec<_>>().join("\n")
    });
    let of_one = |difference: &Difference| {
        if !difference.has_example() {
            return Vec::new();
        }
        assert_eq!(answers.next().as_deref(), Some(""), "no fresh start for {}", difference.row);
        answers.by_ref().take(difference.lines.len()).collect()
    };
    differences.iter().map(of_one).collect()
}

/// The paths of all scripts, from the root of the repository.
pub(super) fn scripts() -> Vec<String> {
    let files = std::fs::read_dir(in_repository(FOLDER)).expect("the scripts").flatten();
    let paths = files.map(|file| format!("{FOLDER}/{}", file.file_name().display()));
    paths.filter(|path| path.ends_with(".sql")).collect()
}

fn script_name(section: &str) -> String {
    section.to_lowercase().replace(' ', "_")
}

/// A paragraph of a script, as the appendix shows it.
fn entry(paragraph: &str) -> String {
    let [case, theirs, ours] = Difference::parse(paragraph).cells();
    let mut letters = case.chars();
    let initial = letters.next().expect("a case").to_ascii_uppercase();
    let mut text = format!("\n**{initial}{}**\n\n", letters.as_str());

    // A dash says that the case does not arise in PostgreSQL.
    if theirs != "–" {
        text += &format!("* PostgreSQL: {theirs}\n");
    }
    text += &format!("* ShardDB: {ours}\n");

    let example = paragraph.lines().skip(2).collect::<Vec<_>>().join("\n");
    match example.strip_prefix(NOT_SHOWN) {
        Some(reason) => format!("{text}\nThere is no example, because {reason}\n"),
        None => format!("{text}\n```sql\n{example}\n```\n"),
    }
}

fn appendix() -> String {
    let mut page = INTRODUCTION.to_owned();
    for section in SECTIONS {
        page += &format!("\n## {section}\n");
        let script = read(&format!("{FOLDER}/{}.sql", script_name(section)));
        page.extend(script.split("\n\n").map(entry));
    }
    page
}

/// Fails with the first of these parts of a file that is outdated.
fn assert_current(file: &str, written: &str, current: &str, separator: &str) {
    for (written, current) in written.split(separator).zip(current.split(separator)) {
        assert!(written == current, "{file} has\n{written}\nbut UPDATE=1 would write\n{current}");
    }
    assert!(written == current, "{file} is outdated at its end");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_manual_lists_what_both_servers_answer() {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(1).await;
    assert_eq!(SECTIONS.len(), scripts().len(), "each script has a section");

    for name in SECTIONS.map(script_name) {
        if !testkit::is_chosen(&name) {
            continue;
        }
        let file = format!("{FOLDER}/{name}.sql");
        let script = read(&file);
        let differences: Vec<_> = script.split("\n\n").map(Difference::parse).collect();
        let theirs = answers(&postgres.url(), &differences);
        let ours = answers(&cluster.url(0), &differences);

        let mut paragraphs = Vec::new();
        for ((difference, theirs), ours) in differences.iter().zip(&theirs).zip(&ours) {
            let paragraph = difference.print(theirs, ours);
            assert!(!difference.has_example() || theirs != ours, "nothing differs in\n{paragraph}");
            paragraphs.push(paragraph);
        }

        if testkit::is_update() {
            std::fs::write(in_repository(&file), paragraphs.join("\n")).expect("the script");
        } else {
            assert_current(&file, &script, &paragraphs.join("\n"), "\n\n");
        }
    }

    if testkit::is_update() {
        std::fs::write(in_repository(PAGE), appendix()).expect("the page");
    }
    assert_current(PAGE, &read(PAGE), &appendix(), "\n\n");
}
