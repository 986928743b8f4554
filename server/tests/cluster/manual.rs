//! The references of the manual list what the program has, and nothing else.

pub(crate) mod classes;
mod differences;

use crate::common::{Cluster, sharddb};
use std::path::{Path, PathBuf};

pub(crate) fn in_repository(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file)
}

pub(crate) fn read(file: &str) -> String {
    std::fs::read_to_string(in_repository(file)).expect(file)
}

const INTRODUCTION: &str = "# Commands

<!-- Written from the program's help by the test `manual::`, with UPDATE=1. -->

Options are listed once, and hold for subcommands too. The exit code is 1 for a failure, and 2 for a wrong command line.
";

/// The names and explanations in a section of a help text.
fn entries(help: &str, title: &str) -> Vec<(String, String)> {
    let section = help.split("\n\n").find_map(|text| text.strip_prefix(title)).unwrap_or_default();
    // A long name has its explanation on the next line.
    let section = section.replace("\n          ", "  ");
    let lines = section.lines().map(str::trim).filter(|line| !line.is_empty());
    lines
        .map(|line| line.split_once("  ").unwrap_or((line, "")))
        .map(|(name, text)| (name.to_owned(), text.trim().replace("=]", "]")))
        .collect()
}

/// The sections of a command and of its subcommands.
fn sections(words: &[&str], inherited: &[(String, String)]) -> String {
    let output = sharddb().env_clear().args(&words[1..]).arg("-h").output().expect("sharddb runs");
    let help = String::from_utf8(output.stdout).expect("text");
    let (about, rest) = help.split_once("\n\nUsage: ").expect("a description");
    let usage = rest.lines().next().expect("a usage");
    let mut text = format!("\n## {}\n\n{about}.\n\n```text\n{usage}\n```\n", words.join(" "));

    let arguments = [entries(&help, "Arguments:"), entries(&help, "Options:")].concat();
    let own = arguments.iter().filter(|own| own.0 != "-h, --help" && !inherited.contains(own));
    for (at, (name, meaning)) in own.enumerate() {
        assert!(!meaning.is_empty(), "{words:?} does not explain {name}");
        let head = if at == 0 { "\n| argument | meaning |\n|---|---|\n" } else { "" };
        text += &format!("{head}| `{name}` | {meaning} |\n");
    }

    for (name, _) in entries(&help, "Commands:").iter().filter(|(name, _)| name != "help") {
        text += &sections(&[words, &[name.as_str()]].concat(), &arguments);
    }
    text
}

#[test]
fn commands_are_listed_as_their_help_has_them() {
    let page = INTRODUCTION.to_owned() + &sections(&["sharddb"], &[]);
    if testkit::is_update() {
        std::fs::write(in_repository("docs/commands.md"), &page).expect("the page");
    }
    assert_eq!(read("docs/commands.md"), page);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn views_are_listed_with_their_columns() {
    let page = read("docs/sql_reference.md");
    let section = page.split("\n## ").find(|text| text.starts_with("Views")).expect("a section");
    let listed = section.lines().filter(|line| line.starts_with("| `")).map(|row| {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        [cells[1], cells[3]]
    });

    // `pg_class` does not list them, so their names come from their declarations.
    let source = read("sql/system_views/src/sharddb/mod.rs");
    let names = source.lines().filter_map(|line| line.strip_prefix("sharddb ")?.split(' ').next());
    let cluster = Cluster::start(1).await;
    let (client, mut views) = (cluster.client(0).await, Vec::new());
    for name in names {
        let query = client.prepare(&format!("TABLE sharddb.{name}")).await.expect(name);
        let columns: Vec<&str> = query.columns().iter().map(|column| column.name()).collect();
        views.push([name.to_owned(), columns.join(", ")]);
    }
    views.sort();
    assert_eq!(views, listed.collect::<Vec<_>>());
}

#[test]
fn each_alert_has_instructions() {
    let (rules, page) = (read("dist/alerts.yml"), read("docs/alerts.md"));
    let alerts = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: "));
    let sections = page.lines().filter_map(|line| line.strip_prefix("## "));
    assert_eq!(alerts.collect::<Vec<_>>(), sections.collect::<Vec<_>>());
}
