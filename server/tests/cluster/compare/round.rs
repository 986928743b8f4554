//! One round: a schema with its rows, and statements over them, from one seed.

use super::choices::Choices;
use super::connection::Answer;
use super::expressions::Generator;
use super::queries::Statement;
use super::schema::{self, Step, Table};
use super::servers::{Difference, Servers, statements};
use super::{known, shorten};
use std::collections::BTreeMap;
use std::fmt;

/// Statements of a round.
const STATEMENTS: u64 = 80;
/// Rows of an answer that a report shows.
const ROWS_SHOWN: usize = 8;

/// The generator of a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Maker {
    Query,
    Write,
    Failing,
    /// These words.
    Fixed(&'static str),
    /// Reads all of a table.
    Table(usize),
}

impl Maker {
    pub(super) fn make(self, choices: &mut Choices, tables: &[Table]) -> Statement {
        let mut generator = Generator::new(choices, tables);
        match self {
            Maker::Query => generator.top_query(),
            Maker::Write => generator.write(),
            Maker::Failing => generator.failing(),
            Maker::Fixed(sql) => Statement { sql: sql.into(), order: Vec::new() },
            Maker::Table(at) => {
                let sql = format!("SELECT * FROM {} ORDER BY id", tables[at].name);
                Statement { sql, order: vec![0] }
            }
        }
    }
}

/// The results of a run.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) compared: u64,
    /// With something other than an error.
    pub(super) answered: u64,
    known: BTreeMap<&'static str, u64>,
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} statements, {} answered without an error", self.compared, self.answered)?;
        self.known.iter().try_for_each(|(why, count)| write!(f, "; {count} {why}"))
    }
}

/// A difference with the way to it.
pub(super) struct Finding {
    pub(super) seed: u64,
    pub(super) kind: String,
    pub(super) steps: Vec<Step>,
    pub(super) statement: Statement,
    pub(super) difference: Difference,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n-- {}, SEED={}", self.kind, self.seed)?;
        for (_, sql) in statements(&self.steps) {
            writeln!(f, "{sql};")?;
        }
        writeln!(f, "{};", self.statement.sql)?;
        writeln!(f, "-- PostgreSQL: {}", shown(&self.difference.postgres))?;
        writeln!(f, "-- ShardDB:    {}", shown(&self.difference.sharddb))
    }
}

fn shown(answer: &Answer) -> String {
    if let Some((code, message)) = &answer.error {
        return format!("{code} {message}");
    }
    let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "NULL".into());
    let row = |row: &Vec<Option<String>>| row.iter().map(value).collect::<Vec<_>>().join(" | ");
    let rows: Vec<String> = answer.rows.iter().take(ROWS_SHOWN).map(row).collect();
    let columns: Vec<String> = answer.columns.iter().map(|(c, oid)| format!("{c}:{oid}")).collect();
    format!("{} [{}] ({})", answer.tag, columns.join(", "), rows.join("), ("))
}

/// Runs a round to its end or to the first difference that is not a known one.
pub(super) fn run(seed: u64, servers: &mut Servers, tally: &mut Tally) -> Option<Finding> {
    let (tables, mut steps) = schema::draw(&mut Choices::random(seed));
    servers.replay(&tables, &steps);
    let mut status = 'I';
    // At the end all that was written is looked at.
    let last = [Maker::Fixed("COMMIT")].into_iter().chain((0..tables.len()).map(Maker::Table));
    let mut last = last.collect::<Vec<_>>().into_iter();
    for number in 1.. {
        let mut choices = Choices::random(seed << 20 | number);
        let drawn = (number <= STATEMENTS).then(|| next(&mut choices, status));
        let Some(maker) = drawn.or_else(|| last.next()) else { break };
        let mut choices = Choices::random(seed << 20 | 1 << 19 | number);
        let statement = maker.make(&mut choices, &tables);
        let (answer, difference) = servers.compare(&statement);
        tally.compared += 1;
        tally.answered += u64::from(answer.error.is_none());
        status = answer.status;

        // Within a transaction block a query that fails changes something too.
        let is_read = matches!(maker, Maker::Query | Maker::Failing | Maker::Table(_));
        let changes = !is_read || status != 'I';
        if let Some(difference) = difference {
            let kind = difference.kind(&statement.order).unwrap_or_default();
            let Some(why) = known::reason(&kind, difference.outcome(), &statement.sql) else {
                let case = shorten::Case { tables, steps, maker, made: choices.made(), kind };
                return Some(case.shorten(seed, statement, difference, servers));
            };
            *tally.known.entry(why).or_default() += 1;
            if changes {
                return None;
            }
        }
        if changes {
            steps.push(Step::Sql(statement.sql));
        }
    }
    None
}

/// Mostly queries, now and then a write or a part of a transaction. A failed transaction is ended
/// soon.
fn next(choices: &mut Choices, status: char) -> Maker {
    let control = match status {
        'E' => ["ROLLBACK TO s", "ROLLBACK", "COMMIT", "ROLLBACK TO s"],
        'T' => ["SAVEPOINT s", "ROLLBACK TO s", "COMMIT", "RELEASE s"],
        _ => ["BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN", "ROLLBACK"],
    };
    match choices.below(100) {
        _ if status == 'E' => Maker::Fixed(choices.one_of(&control)),
        0..68 => Maker::Query,
        68..73 => Maker::Failing,
        73..93 => Maker::Write,
        _ => Maker::Fixed(choices.one_of(&control)),
    }
}
