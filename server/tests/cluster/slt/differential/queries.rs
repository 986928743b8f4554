//! A query again, as a view, and as that view after changes of the schema. Wherever PostgreSQL keeps its first answer,
//! ShardDB must keep its own. That also sorts out queries that write, are volatile, or cannot be views.

use super::pair::{Answer, Pair};
use super::{Report, read, testdata};
use crate::slt::stem;
use std::sync::LazyLock;

/// By name, the queries whose rows in PostgreSQL are statements that change what the view `probe` uses.
pub(super) static CHANGES: LazyLock<Vec<(String, String)>> = LazyLock::new(|| {
    let entries = std::fs::read_dir(testdata("changes")).expect("a readable folder");
    let mut files: Vec<_> = entries.map(|entry| entry.expect("a directory entry").path()).collect();
    files.sort();
    files.iter().map(|file| (stem(file), read(file))).collect()
});

pub(super) struct Query<'a> {
    pub(super) sql: &'a str,
    /// The first answers of PostgreSQL and ShardDB.
    pub(super) first: (Answer, Answer),
    pub(super) is_ordered: bool,
    /// No other transaction of the script has locks, for which DDL would wait forever.
    pub(super) is_alone: bool,
}

impl Query<'_> {
    pub(super) async fn check(&self, pair: &mut Pair, report: &mut Report) {
        // The second run makes a plan with parameters for the constants, and the third one finds it in the cache.
        for _ in 0..2 {
            let Some(answers) = pair.run_read_only(self.sql).await else { return };
            if !self.holds("repeat", &answers, report) {
                return;
            }
        }

        if let (Answer::Rows(width @ 1.., _), Answer::Rows(..)) = self.first
            && self.is_alone
            && let Some(undo) = pair.begin().await
        {
            self.check_view(width, pair, report).await;
            pair.execute(undo).await;
        }
    }

    fn create_view(&self, width: usize) -> String {
        let columns: Vec<String> = (1..=width).map(|number| format!("c{number}")).collect();
        format!("CREATE VIEW probe ({}) AS {}", columns.join(", "), self.sql)
    }

    async fn check_view(&self, width: usize, pair: &mut Pair, report: &mut Report) {
        let create = self.create_view(width);
        if !self.apply("view", &create, pair, report).await
            || !self.holds("view", &pair.run("TABLE probe").await, report)
        {
            return;
        }

        pair.execute("SAVEPOINT unchanged").await;
        for (check, generator) in CHANGES.iter() {
            let mut is_changed = false;
            for change in pair.postgres.rows(generator).await {
                is_changed |= self.apply(check, &change, pair, report).await;
            }
            if is_changed {
                self.holds(check, &pair.run("TABLE probe").await, report);
                pair.execute("ROLLBACK TO unchanged").await;
            }
        }
    }

    /// Makes a change in both databases or in neither. ShardDB must take what PostgreSQL takes.
    async fn apply(&self, check: &str, change: &str, pair: &mut Pair, report: &mut Report) -> bool {
        pair.execute("SAVEPOINT change").await;
        match pair.run(change).await {
            (Answer::Error(_), _) => {}
            (_, error @ Answer::Error(_)) => {
                report.add(check, [format!("{error:?} for {change:.200} -- {:.400}", self.sql)])
            }
            _ => return true,
        }
        pair.execute("ROLLBACK TO change").await;
        false
    }

    /// Whether both have answered as at first.
    fn holds(&self, check: &str, answers: &(Answer, Answer), report: &mut Report) -> bool {
        if self.first.0.difference(&answers.0, self.is_ordered).is_some() {
            return false;
        }
        let difference = self.first.1.difference(&answers.1, self.is_ordered);
        report.add(
            check,
            difference.iter().map(|difference| format!("{difference} -- {:.400}", self.sql)),
        );
        difference.is_none()
    }
}

/// A query as the body of a function, which is called in several transactions. That needs a commit, so it follows the script.
pub(super) async fn check_function(sql: &str, pair: &mut Pair, report: &mut Report) {
    let Some(first) = pair.run_read_only(sql).await else { return };
    let (Answer::Rows(width @ 1.., _), Answer::Rows(..)) = first else { return };
    let query = Query { sql, first, is_ordered: false, is_alone: true };

    let create = format!(
        "{}\n; CREATE FUNCTION probe() RETURNS SETOF probe LANGUAGE sql STABLE AS $probe${sql}$probe$",
        query.create_view(width)
    );
    pair.execute("BEGIN").await;
    let is_created = query.apply("function", &create, pair, report).await;
    pair.execute("COMMIT").await;
    if !is_created {
        return;
    }

    for _ in 0..3 {
        let answers = pair.run_read_only("SELECT * FROM probe()").await;
        if !answers.is_some_and(|answers| query.holds("function", &answers, report)) {
            break;
        }
    }
    pair.execute("DROP VIEW probe CASCADE").await;
}
