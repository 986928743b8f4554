//! Both servers, and how their answers differ.

use super::connection::{Answer, Connection};
use super::queries::Statement;
use super::schema::{Step, Table};
use crate::manual::classes::Outcome;

/// Most rows in one INSERT.
const ROWS_MAX: usize = 100;

/// The type OID of numeric.
const NUMERIC: u32 = 1700;
/// That of float8, whose two zeros are equal.
const FLOAT: u32 = 701;

/// A connection to each.
pub(super) struct Servers {
    pub(super) ports: [u16; 2],
    pub(super) postgres: Connection,
    pub(super) sharddb: Connection,
}

/// Two answers that should be the same.
#[derive(Clone, Debug)]
pub(super) struct Difference {
    pub(super) postgres: Answer,
    pub(super) sharddb: Answer,
}

impl Servers {
    pub(super) fn connect(ports: [u16; 2]) -> Servers {
        let open = |port| {
            let mut connection = Connection::open(port).expect("the server answers");
            for setting in ["statement_timeout = '20s'", "client_min_messages = error"] {
                connection.run(&format!("SET {setting}")).expect("the server answers");
            }
            connection
        };
        Servers { ports, postgres: open(ports[0]), sharddb: open(ports[1]) }
    }

    /// Runs a statement on both. Answers what PostgreSQL said, and the difference if there is one.
    pub(super) fn compare(&mut self, statement: &Statement) -> (Answer, Option<Difference>) {
        let postgres = self.postgres.run(&statement.sql).expect("PostgreSQL answers");
        let sharddb = self.sharddb.run(&statement.sql).unwrap_or_else(|error| {
            // If the server has exited, connecting again will fail and say so.
            self.sharddb = Servers::connect(self.ports).sharddb;
            Answer { error: Some(("lost".into(), error.to_string())), ..Answer::default() }
        });
        let difference = Difference { postgres, sharddb };
        let is_slow = |answer: &Answer| answer.error.as_ref().is_some_and(|e| e.0 == "57014");
        let is_incomparable = is_slow(&difference.postgres) || is_slow(&difference.sharddb);
        let differs = !is_incomparable && difference.kind(&statement.order).is_some();
        (difference.postgres.clone(), differs.then_some(difference))
    }

    /// Drops all tables and runs a script. Errors in it are allowed.
    pub(super) fn replay(&mut self, tables: &[Table], steps: &[Step]) {
        let names: Vec<&str> = tables.iter().map(|table| table.name.as_str()).collect();
        let drop = format!("DROP TABLE IF EXISTS {}", names.join(", "));
        self.both("ROLLBACK");
        self.both(&drop);
        self.both("DROP TYPE IF EXISTS mood, pair");
        for (is_for_both, sql) in statements(steps) {
            if is_for_both {
                self.both(&sql);
            } else {
                self.sharddb.run(&sql).expect("ShardDB answers");
            }
        }
    }

    fn both(&mut self, sql: &str) {
        self.postgres.run(sql).expect("PostgreSQL answers");
        self.sharddb.run(sql).expect("ShardDB answers");
    }
}

/// A script's statements, and whether PostgreSQL has them too. Rows that follow each other are
/// inserted together.
pub(super) fn statements(steps: &[Step]) -> Vec<(bool, String)> {
    let is_together = |a: &Step, b: &Step| match (a, b) {
        (Step::Row { table: a, .. }, Step::Row { table: b, .. }) => a == b,
        _ => false,
    };
    let chunks = steps.chunk_by(is_together).flat_map(|chunk| chunk.chunks(ROWS_MAX));
    let statement = |chunk: &[Step]| match &chunk[0] {
        Step::Sql(sql) => (true, sql.clone()),
        Step::Split(sql) => (false, sql.clone()),
        Step::Row { table, .. } => {
            let rows = chunk.iter().filter_map(|step| match step {
                Step::Row { values, .. } => Some(format!("({values})")),
                _ => None,
            });
            (true, format!("INSERT INTO {table} VALUES {}", rows.collect::<Vec<_>>().join(", ")))
        }
    };
    chunks.map(statement).collect()
}

impl Difference {
    pub(super) fn outcome(&self) -> Outcome {
        Outcome::new(self.postgres.error.is_some(), self.sharddb.error.is_some())
    }

    /// In what the answers differ; `None` when they agree. Rows count in any order, except for the
    /// columns that ORDER BY names.
    pub(super) fn kind(&self, order: &[usize]) -> Option<String> {
        let code = |answer: &Answer| answer.error.as_ref().map(|(code, _)| code.clone());
        let (expected, found) = (code(&self.postgres), code(&self.sharddb));
        let told = |code: Option<String>| code.unwrap_or_else(|| "an answer".into());
        if expected != found {
            return Some(format!("{} instead of {}", told(found), told(expected)));
        }
        let (postgres, sharddb) = (&self.postgres, &self.sharddb);
        if postgres.status != sharddb.status {
            return Some("another transaction status".into());
        }
        if expected.is_some() {
            return None;
        }

        if postgres.columns != sharddb.columns {
            return Some("other columns".into());
        }
        let sorted = |answer: &Answer| {
            let mut rows = answer.rows.clone();
            rows.sort();
            rows
        };
        if sorted(postgres) != sorted(sharddb) {
            return Some("other rows".into());
        }
        let keys = |answer: &Answer| -> Vec<Vec<Option<String>>> {
            let value = |row: &Vec<Option<String>>, at: usize| {
                row[at].clone().map(|text| match answer.columns[at].1 {
                    NUMERIC => plain(text),
                    FLOAT if text == "-0" => "0".to_owned(),
                    _ => text,
                })
            };
            let key = |row| order.iter().map(|at| value(row, *at)).collect();
            answer.rows.iter().map(key).collect()
        };
        if keys(postgres) != keys(sharddb) {
            return Some("another order".into());
        }
        (postgres.tag != sharddb.tag).then(|| "another tag".into())
    }
}

/// A numeric without the zeros at its end: 1.0 and 1 are equal, and either may come first.
fn plain(text: String) -> String {
    match text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
        false => text,
    }
}
