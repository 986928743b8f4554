//! A session of PostgreSQL and one of ShardDB, which get the same statements.

use crate::common::PATIENCE;
use crate::slt::{Connection, open};
use sqllogictest::{AsyncDB, DBOutput};

#[derive(Clone, Debug)]
pub(super) enum Answer {
    /// The number of columns, and a line for each row.
    Rows(usize, Vec<String>),
    Done,
    /// SQLSTATE and message.
    Error(String),
}

impl Answer {
    pub(super) fn sqlstate(&self) -> Option<&str> {
        let Answer::Error(error) = self else { return None };
        error.split(':').next()
    }

    /// How another answer differs from this one.
    pub(super) fn difference(&self, found: &Answer, is_ordered: bool) -> Option<String> {
        let (Answer::Rows(_, expected), Answer::Rows(_, rows)) = (self, found) else {
            let differs = self.sqlstate() != found.sqlstate();
            return differs.then(|| {
                format!("{:.300} instead of {:.100}", format!("{found:?}"), format!("{self:?}"))
            });
        };

        let (mut expected, mut rows) = (expected.clone(), rows.clone());
        if !is_ordered {
            expected.sort();
            rows.sort();
        }
        let at =
            (0..expected.len().max(rows.len())).find(|at| expected.get(*at) != rows.get(*at))?;
        let [row, expected] =
            [&rows, &expected].map(|rows| rows.get(at).map_or("no row", String::as_str));
        Some(format!("row {} is [{row:.300}] instead of [{expected:.300}]", at + 1))
    }
}

pub(super) struct Session(Connection);

impl Session {
    pub(super) async fn open(url: String) -> Session {
        Session(open(url).await.expect("connects"))
    }

    pub(super) async fn run(&mut self, sql: &str) -> Answer {
        let output = tokio::time::timeout(5 * PATIENCE, self.0.run(sql)).await;
        match output.unwrap_or_else(|_| panic!("no answer to {sql}")) {
            Ok(DBOutput::Rows { types, rows }) => {
                Answer::Rows(types.len(), rows.iter().map(|row| row.join(" ")).collect())
            }
            Ok(_) => Answer::Done,
            Err(error) => Answer::Error(error.0),
        }
    }

    /// The rows of a query that must succeed.
    pub(super) async fn rows(&mut self, sql: &str) -> Vec<String> {
        crate::common::rows(&self.0.0, sql).await.iter().map(|row| row.join(" ")).collect()
    }
}

pub(super) struct Pair {
    pub(super) postgres: Session,
    pub(super) sharddb: Session,
}

impl Pair {
    pub(super) async fn open([postgres, sharddb]: [String; 2]) -> Pair {
        Pair { postgres: Session::open(postgres).await, sharddb: Session::open(sharddb).await }
    }

    /// PostgreSQL's answer and ShardDB's.
    pub(super) async fn run(&mut self, sql: &str) -> (Answer, Answer) {
        tokio::join!(self.postgres.run(sql), self.sharddb.run(sql))
    }

    /// Runs a statement that must succeed.
    pub(super) async fn execute(&mut self, sql: &str) {
        tokio::join!(self.postgres.rows(sql), self.sharddb.rows(sql));
    }

    /// Begins a transaction, or a subtransaction within the script's. Answers the statement that undoes it;
    /// `None` in a failed transaction.
    pub(super) async fn begin(&mut self) -> Option<&'static str> {
        let (expected, found) = self.run("SAVEPOINT probe").await;
        match (expected.sqlstate(), found.sqlstate()) {
            (None, None) => Some("ROLLBACK TO probe; RELEASE probe"),
            (Some("25P01"), Some("25P01")) => {
                self.execute("BEGIN").await;
                Some("ROLLBACK")
            }
            _ => None,
        }
    }

    /// Runs a statement that is refused if it writes.
    pub(super) async fn run_read_only(&mut self, sql: &str) -> Option<(Answer, Answer)> {
        let undo = self.begin().await?;
        self.execute("SET LOCAL transaction_read_only = on").await;
        let answers = self.run(sql).await;
        self.execute(undo).await;
        Some(answers)
    }
}
