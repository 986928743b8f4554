//! PostgreSQL's functions, operators, casts and aggregates on values at the edges of their types:
//! `testdata/signatures`.
//!
//! A command is what follows SELECT, with names of lists of values in braces. Its output is the type of
//! the result, and then the answer for each combination of values:
//!
//! ```text
//! abs({int2})
//! ---
//! int2
//! '-1' => 1
//! '-32768' => 22003 smallint out of range
//! ```
//!
//! The lists are in `testdata/signatures/values`. `{int2?}` has NULL as one more value. `UPDATE=1` records
//! the answers from PostgreSQL 15; they are never typed. A command that ends in `-- 18` is recorded from PostgreSQL 18, whose
//! programs `PG18_BIN` names.

use crate::common::Cluster;
use crate::postgres::Postgres;
use std::fmt::Write;
use std::path::Path;
use tokio::runtime::Runtime;
use tokio_postgres::{Client, Error, NoTls, SimpleQueryMessage};

/// A line for each list: its name, the type if that is another word, and the values, parted by `|`.
const LISTS: &str = include_str!("../../../testdata/signatures/values/lists.txt");

/// Most combinations of one command.
const CASES_MAX: u64 = 20;

/// A prime number. Its multiples pick combinations that differ in every argument.
const STRIDE: u64 = 2_654_435_761;

/// A command, taken apart at its braces.
struct Template<'a> {
    /// The SQL around the arguments: one piece more than there are arguments.
    pieces: Vec<&'a str>,
    arguments: Vec<Argument>,
}

/// The type of an argument, and its values as SQL literals.
struct Argument {
    type_name: &'static str,
    values: Vec<String>,
}

#[test]
fn signatures_answer_as_in_postgresql() {
    let runtime = Runtime::new().expect("a runtime");
    let (mut postgres, mut cluster) = (None, None);
    let url = if testkit::is_update() {
        postgres.insert(Postgres::start().expect("PostgreSQL 15 is installed")).url()
    } else {
        cluster.insert(runtime.block_on(Cluster::start(1))).url(0)
    };

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/signatures");
    let start = || runtime.block_on(connect(&url));
    let newer = testkit::is_update().then(Postgres::start_18).flatten();
    let newer_client = newer.as_ref().map(|newer| runtime.block_on(connect(&newer.url())));
    testkit::run_scripts(&folder, start, |client, words| {
        let client = match words {
            [.., "--", "18"] if testkit::is_update() => {
                newer_client.as_ref().expect("PG18_BIN is set")
            }
            _ => &*client,
        };
        runtime.block_on(run(client, words))
    });
}

async fn connect(url: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connects");
    tokio::spawn(connection);
    client.batch_execute("SET timezone = 'UTC'").await.expect("a known zone");
    client
}

async fn run(client: &Client, words: &[&str]) -> String {
    let command = words.join(" ");
    let template = Template::new(&command);

    // The type of the result does not depend on the values.
    let nulls = vec!["NULL"; template.arguments.len()];
    let mut out = match client.prepare(&template.sql(&nulls)).await {
        Ok(statement) => format!("{}\n", statement.columns()[0].type_().name()),
        Err(error) => return failure(&error),
    };

    for values in template.cases() {
        let answer = answer(client, &template.sql(&values)).await;
        writeln!(out, "{} => {answer}", values.join(", ")).expect("a string grows");
    }
    out
}

/// The rows of a query of one column, or its error, in one line.
async fn answer(client: &Client, sql: &str) -> String {
    let messages = match client.simple_query(sql).await {
        Ok(messages) => messages,
        Err(error) => return failure(&error),
    };
    let rows = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(shown(row.get(0))),
        _ => None,
    });
    let rows: Vec<String> = rows.collect();
    if rows.is_empty() { "no rows".to_owned() } else { rows.join(" | ") }
}

/// A value, in quotes where the end of a line could hide a part of it.
fn shown(value: Option<&str>) -> String {
    match value {
        None => "NULL".to_owned(),
        Some(text) if text.is_empty() || text.trim() != text => {
            format!("'{text}'").replace('\n', "\\n")
        }
        Some(text) => text.replace('\n', "\\n"),
    }
}

fn failure(error: &Error) -> String {
    let error = error.as_db_error().expect("an error of SQL");
    format!("{} {}", error.code().code(), error.message().trim_end())
}

impl Template<'_> {
    fn new(command: &str) -> Template<'_> {
        let parts = command.split(['{', '}']);
        let arguments = parts.clone().skip(1).step_by(2).map(Argument::new).collect();
        Template { pieces: parts.step_by(2).collect(), arguments }
    }

    fn sql(&self, values: &[&str]) -> String {
        let mut sql = format!("SELECT {}", self.pieces[0]);
        for ((value, argument), piece) in values.iter().zip(&self.arguments).zip(&self.pieces[1..])
        {
            write!(sql, "{value}::{}{piece}", argument.type_name).expect("a string grows");
        }
        sql
    }

    /// All combinations of the values, or some of them that are the same in every run.
    fn cases(&self) -> Vec<Vec<&str>> {
        let count: u64 =
            self.arguments.iter().map(|argument| argument.values.len() as u64).product();
        let mut numbers: Vec<u64> = (0..count.min(CASES_MAX)).map(|n| n * STRIDE % count).collect();
        numbers.sort_unstable();
        numbers.into_iter().map(|number| self.case(number)).collect()
    }

    /// The combination with this number. Each argument is one digit of it.
    fn case(&self, mut number: u64) -> Vec<&str> {
        let mut values = Vec::new();
        for argument in &self.arguments {
            let count = argument.values.len() as u64;
            values.push(argument.values[(number % count) as usize].as_str());
            number /= count;
        }
        values
    }
}

impl Argument {
    fn new(name: &str) -> Argument {
        let list = name.trim_end_matches('?');
        let line = LISTS.lines().find(|line| line.split([' ', '|']).next() == Some(list));
        let mut fields = line.unwrap_or_else(|| panic!("no list of values {list}")).split('|');
        let type_name = fields.next().and_then(|head| head.rsplit(' ').next()).expect("a type");

        let mut values: Vec<String> = fields.map(|value| format!("'{value}'")).collect();
        if name != list {
            values.push("NULL".to_owned());
        }
        Argument { type_name, values }
    }
}
