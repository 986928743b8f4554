//! Runs one script in both databases, and decides which checks follow each record.

use super::pair::{Answer, Pair};
use super::queries::{Query, check_function};
use super::schema::Databases;
use super::{Report, one_line};
use crate::slt::records;
use sqllogictest::{Connection, DefaultColumnType, QueryExpect, Record, StatementExpect};
use std::collections::hash_map::{Entry, HashMap};
use std::path::{Path, PathBuf};

/// Parts of the names of functions whose effects no ROLLBACK undoes.
const LASTING_EFFECTS: [&str; 6] =
    ["advisory", "nextval", "setval", "setseed", "pg_sleep", "_backend("];

pub(super) struct Step {
    pub(super) line: u32,
    pub(super) connection: Connection,
    pub(super) sql: String,
    /// `onlyif sharddb`.
    pub(super) is_own: bool,
    pub(super) fails: bool,
    /// The recorded rows of a query.
    pub(super) rows: Option<Vec<String>>,
    pub(super) is_ordered: bool,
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

    /// One that is no part of a script.
    pub(super) fn statement(sql: &str) -> Step {
        Step {
            line: 0,
            connection: Connection::Default,
            sql: sql.to_owned(),
            is_own: false,
            fails: false,
            rows: None,
            is_ordered: false,
        }
    }

    /// Whether a rollback undoes all that it does.
    pub(super) fn may_repeat(&self) -> bool {
        let text = self.sql.to_lowercase();
        !LASTING_EFFECTS.iter().any(|name| text.contains(name))
    }

    pub(super) fn statements(&self) -> Vec<&str> {
        grammar::split(&self.sql).unwrap_or_default()
    }

    /// Whether it carries out one of these commands.
    pub(super) fn runs(&self, commands: &[&str]) -> bool {
        !self.fails && self.statements().iter().any(|sql| starts_with(sql, commands))
    }

    async fn run(&self, pair: &mut Pair, is_alone: bool, report: &mut Report) {
        if self.is_own {
            pair.sharddb.run(&self.sql).await;
            return;
        }
        let statements = self.statements();
        let last = statements.last().copied().filter(|_| self.may_repeat());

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
pub(super) fn normalized(answer: &Answer) -> Answer {
    match answer {
        Answer::Rows(width, rows) => {
            Answer::Rows(*width, rows.iter().map(|row| one_line(row)).collect())
        }
        other => other.clone(),
    }
}

pub(super) fn starts_with(sql: &str, words: &[&str]) -> bool {
    words
        .iter()
        .any(|word| sql.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word)))
}

pub(super) fn steps(file: &Path) -> Vec<Step> {
    records(file).into_iter().filter_map(Step::of).collect()
}

/// Where a script begins to clean up, and where ShardDB alone first defines something: up to there dumps are comparable.
pub(super) fn dump_places(steps: &[Step]) -> (Option<usize>, usize) {
    let defines = |step: &Step| {
        step.runs(&["create", "alter"]) && !step.sql.to_lowercase().contains(" split ")
    };
    let end = steps.iter().position(|step| step.is_own && defines(step)).unwrap_or(steps.len());
    let last_create = steps[..end].iter().rposition(|step| step.runs(&["create"])).unwrap_or(0);
    ((last_create..end).find(|at| steps[*at].runs(&["drop"])), end)
}

pub(super) async fn run(file: PathBuf, databases: Databases) -> Report {
    let steps = steps(&file);
    let (mut sessions, mut report) = (HashMap::new(), Report::default());
    let mut observer = Pair::open(databases.urls.clone()).await;
    let (cleanup, end) = dump_places(&steps);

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
pub(super) async fn would_wait(observer: &mut Pair) -> bool {
    let locks =
        "SELECT 1 FROM pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'";
    !observer.postgres.rows(locks).await.is_empty()
}
