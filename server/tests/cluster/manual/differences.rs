//! The tables under "What differs" in `docs/compatibility.md` come from the scripts in
//! `testdata/differences`, one for each table.
//!
//! A paragraph of a script is a row of its table, its [class](super::classes), and input for psql
//! that shows the difference, a statement a line. The answers of both servers follow each line;
//! `UPDATE=1` records them, and writes the tables. A row that one session cannot show says so instead.

use super::classes::Class;
use super::{in_repository, read};
use crate::common::Cluster;
use crate::postgres::Postgres;
use std::process::Command;

const PAGE: &str = "docs/compatibility.md";
const FOLDER: &str = "testdata/differences";
const TABLE_HEAD: &str = "| what | PostgreSQL | ShardDB |\n|---|---|---|\n";
const CLASS: &str = "-- Class: ";
const NOT_SHOWN: &str = "-- Not shown: ";
const POSTGRES: &str = "--   PostgreSQL: ";
const SHARDDB: &str = "--   ShardDB:    ";
const BOTH: &str = "--   both: ";
const NO_OUTPUT: &str = "(no output)";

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

/// The script of each table, and the table's rows as the page has them.
fn tables(page: &str) -> Vec<(String, String)> {
    let chapter = page.split("\n## ").find(|text| text.starts_with("What differs"));
    let sections = chapter.expect("the chapter").split("\n### ");
    let tables = sections.filter_map(|section| {
        let name = section.lines().next()?.to_lowercase().replace(' ', "_");
        let rows = section.split_once(TABLE_HEAD)?.1.lines();
        let rows = rows.take_while(|line| line.starts_with('|')).map(|row| format!("{row}\n"));
        Some((format!("{FOLDER}/{name}.sql"), rows.collect()))
    });
    tables.collect()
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
    let mut page = read(PAGE);
    let tables = tables(&page);
    assert_eq!(tables.len(), scripts().len(), "each script has a table");

    for (file, listed) in tables {
        if !testkit::is_chosen(&file[FOLDER.len() + 1..file.len() - ".sql".len()]) {
            continue;
        }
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

        let rows: String = differences.iter().map(|one| format!("{}\n", one.row)).collect();
        if testkit::is_update() {
            page = page.replace(&format!("{TABLE_HEAD}{listed}"), &format!("{TABLE_HEAD}{rows}"));
            std::fs::write(in_repository(&file), paragraphs.join("\n")).expect("the script");
            std::fs::write(in_repository(PAGE), &page).expect("the page");
        } else {
            assert_current(&file, &script, &paragraphs.join("\n"), "\n\n");
            assert_current(PAGE, &listed, &rows, "\n");
        }
    }
}
