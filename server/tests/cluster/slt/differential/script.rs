//! Runs one script in both databases, and decides which checks follow each record.

use super::pair::{Answer, Pair};
use super::queries::{Query, check_function};
use super::schema::Databases;
use super::{Report, one_line};
use crate::slt::records;
use sqllogictest::{Connection, DefaultColumnType, QueryExpect, Record, StatementExpect};
use std::collections::hash_map::{Entry, HashMap};
use std::path::PathBuf;

/// Parts of the names of functions whose effects no ROLLBACK undoes.
const LASTING_EFFECTS: [&str; 6] =
    ["advisory", "nextval", "setval", "setseed", "pg_sleep", "_backend("];

struct Step {
    line: u32,
    connection: Connection,
    sql: String,
    /// `onlyif sharddb`.
    is_own: bool,
    fails: bool,
    /// The recorded rows of a query.
    rows: Option<Vec<String>>,
    is_ordered: bool,
}

impl Step {
    fn of(record: Record<DefaultColumnType>) -> Option<Step> {
        let (fails, rows, is_ordered) = match &record {
            Record::Query { expected: QueryExpect::Results { results, sort_mode, .. }, .. } => {
                (false, Some(results.clone()), sort_mode.is_none())
            }
            Record::Statement { expected, .. } => {
                (matches!(expected, StatementExpect::Error(_)), None, false)
            }
            _ => (true, None, false),
        };
        let (Record::Query { loc, conditions, connection, sql, .. }
        | Record::Statement { loc, conditions, connection, sql, .. }) = record
        else {
            return None;
        };
        Some(Step {
            line: loc.line(),
            connection,
            sql,
            is_own: !conditions.is_empty(),
            fails,
            rows,
            is_ordered,
        })
    }

    fn statements(&self) -> Vec<&str> {
        grammar::split(&self.sql).unwrap_or_default()
    }

    /// Whether it carries out one of these commands.
    fn runs(&self, commands: &[&str]) -> bool {
        !self.fails && self.statements().iter().any(|sql| starts_with(sql, commands))
    }

    async fn run(&self, pair: &mut Pair, is_alone: bool, report: &mut Report) {
        if self.is_own {
            pair.sharddb.run(&self.sql).await;
            return;
        }
        let (statements, lowercase) = (self.statements(), self.sql.to_lowercase());
        let last = statements
            .last()
            .copied()
            .filter(|_| !LASTING_EFFECTS.iter().any(|name| lowercase.contains(name)));

        // A write can run only once. After a refused attempt, that run has the plan of a repeated statement.
        if statements.len() == 1
            && last.is_some_and(|sql| starts_with(sql, &["insert", "update", "delete", "merge"]))
        {
            pair.run_read_only(&self.sql).await;
        }

        let first = pair.run(&self.sql).await;
        if self.is_recorded(&first.0) {
            // The script itself says which errors it takes.
            let is_compared = self.rows.is_some() || self.fails != first.1.sqlstate().is_some();
            let difference = normalized(&first.0)
                .difference(&normalized(&first.1), self.is_ordered)
                .filter(|_| is_compared);
            report.add(
                "result",
                difference.map(|difference| format!("{difference} -- {:.400}", self.sql)),
            );
        }
        if let Some(sql) =
            last.filter(|sql| starts_with(sql, &["select", "with", "values", "table", "("]))
        {
            Query { sql, first, is_ordered: self.is_ordered, is_alone }.check(pair, report).await;
        }
    }

    /// Such a query still works when the script has cleaned up.
    fn is_query_without_tables(&self) -> bool {
        let text = self.sql.to_lowercase();
        !self.is_own
            && self.rows.is_some()
            && self.runs(&["select"])
            && self.statements().len() == 1
            && !LASTING_EFFECTS.iter().chain(&["from"]).any(|word| text.contains(word))
    }

    /// False if the checks have disturbed the script, as when it counts its own statements.
    fn is_recorded(&self, answer: &Answer) -> bool {
        match &self.rows {
            Some(rows) => normalized(&Answer::Rows(0, rows.clone()))
                .difference(&normalized(answer), false)
                .is_none(),
            None => self.fails == answer.sqlstate().is_some(),
        }
    }
}

/// Scripts ignore the amount of white space.
fn normalized(answer: &Answer) -> Answer {
    match answer {
        Answer::Rows(width, rows) => {
            Answer::Rows(*width, rows.iter().map(|row| one_line(row)).collect())
        }
        other => other.clone(),
    }
}

fn starts_with(sql: &str, words: &[&str]) -> bool {
    words
        .iter()
        .any(|word| sql.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word)))
}

pub(super) async fn run(file: PathBuf, databases: Databases) -> Report {
    let steps: Vec<Step> = records(&file).into_iter().filter_map(Step::of).collect();
    let (mut sessions, mut report) = (HashMap::new(), Report::default());
    let mut observer = Pair::open(databases.urls.clone()).await;

    // Dumps are comparable until ShardDB alone defines something. Scripts clean up, so one is taken before that too.
    let defines = |step: &Step| {
        step.runs(&["create", "alter"]) && !step.sql.to_lowercase().contains(" split ")
    };
    let end = steps.iter().position(|step| step.is_own && defines(step)).unwrap_or(steps.len());
    let last_create = steps[..end].iter().rposition(|step| step.runs(&["create"])).unwrap_or(0);
    let cleanup = (last_create..end).find(|at| steps[*at].runs(&["drop"]));

    let mut is_alone = true;
    for (at, step) in steps.iter().enumerate() {
        is_alone &= step.connection == Connection::Default && !step.runs(&["prepare transaction"]);
        report.line = step.line;
        if (at == end || Some(at) == cleanup) && !would_wait(&mut observer).await {
            databases.check_dump(&mut report);
            databases.check_oids(&mut report).await;
        }
        let pair = match sessions.entry(step.connection.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Pair::open(databases.urls.clone()).await),
        };
        step.run(pair, is_alone, &mut report).await;
    }

    for pair in sessions.values_mut() {
        pair.run("ROLLBACK").await;
    }
    if end == steps.len() {
        databases.check_dump(&mut report);
        databases.check_derived(&mut report).await;
    }
    databases.check_oids(&mut report).await;

    for step in steps.iter().filter(|step| step.is_query_without_tables()) {
        report.line = step.line;
        check_function(&step.sql, &mut observer, &mut report).await;
    }
    report
}

/// Whether pg_dump would wait for a transaction of the script.
async fn would_wait(observer: &mut Pair) -> bool {
    let locks =
        "SELECT 1 FROM pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'";
    !observer.postgres.rows(locks).await.is_empty()
}
