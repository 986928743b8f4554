//! What a server has made of a history.

use super::history::{SESSIONS, Statement};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub(super) const SERIALIZATION_FAILURE: &str = "40001";
pub(super) const DEADLOCK: &str = "40P01";
pub(super) const LOCK_NOT_AVAILABLE: &str = "55P03";

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The sorted rows, and the count in the last command tag.
    Done(Vec<String>, u64),
    /// An SQLSTATE.
    Error(String),
    Waits,
    /// It neither ends nor shows a wait that another session could end.
    Stalls,
}

/// By session, the statements that were sent in a step or have waited before it, and their state once nothing runs.
pub(super) type Event = BTreeMap<usize, (Statement, Outcome)>;

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Trace {
    pub(super) events: Vec<Event>,
    pub(super) final_rows: Vec<String>,
}

/// A statement with its result, and the numbers of the events in which it was sent and answered.
#[derive(Clone, Copy)]
pub(super) struct Call<'a> {
    pub(super) statement: &'a Statement,
    pub(super) outcome: &'a Outcome,
    pub(super) sent: usize,
    pub(super) answered: usize,
    /// So many statements of its session come before it.
    ordinal: usize,
}

/// A block, or a statement outside one.
pub(super) struct Transaction<'a>(pub(super) Vec<Call<'a>>);

impl Outcome {
    pub(super) fn is_done(&self) -> bool {
        matches!(self, Outcome::Done(..))
    }

    /// Without the rows.
    pub(super) fn class(&self) -> &str {
        match self {
            Outcome::Done(_, 0) => "none",
            Outcome::Done(..) => "rows",
            Outcome::Error(code) => code,
            Outcome::Waits => "waits",
            Outcome::Stalls => "stalls",
        }
    }
}

impl Trace {
    /// The first statement with this class of outcome.
    pub(super) fn find(&self, class: &str) -> Option<&Statement> {
        let mut all = self.events.iter().flat_map(Event::values);
        all.find(|(_, outcome)| outcome.class() == class).map(|(statement, _)| statement)
    }

    /// In the order of their answers.
    pub(super) fn calls(&self) -> Vec<Call<'_>> {
        let (mut calls, mut waiting) = (Vec::<Call<'_>>::new(), BTreeMap::new());
        for (answered, event) in self.events.iter().enumerate() {
            for (session, (statement, outcome)) in event {
                let sent = *waiting.entry(session).or_insert(answered);
                if *outcome != Outcome::Waits {
                    waiting.remove(session);
                    let ordinal =
                        calls.iter().filter(|own| own.statement.session == *session).count();
                    calls.push(Call { statement, outcome, sent, answered, ordinal });
                }
            }
        }

        // The statement that was sent comes before those that it has let go on.
        calls.sort_by_key(|call| (call.answered, call.sent != call.answered));
        calls
    }

    pub(super) fn transactions(&self) -> Vec<Transaction<'_>> {
        let (mut all, mut open) = (Vec::<Transaction<'_>>::new(), BTreeMap::new());
        for call in self.calls() {
            let place = *open.entry(call.statement.session).or_insert(all.len());
            if place == all.len() {
                all.push(Transaction(Vec::new()));
            }
            all[place].0.push(call);
            if all[place].0[0].statement.kind != "BEGIN" || call.statement.ends_transaction() {
                open.remove(&call.statement.session);
            }
        }
        all
    }

    /// True if two statements that do something were sent at the same moment.
    pub(super) fn has_race(&self) -> bool {
        let mut working = self.calls().into_iter().filter(|own| own.statement.sql != "BEGIN");
        let mut moments = BTreeSet::new();
        !working.all(|own| moments.insert(own.sent))
    }
}

impl Call<'_> {
    /// The same statement in another play.
    pub(super) fn among<'b>(&self, calls: &[Call<'b>]) -> Option<Call<'b>> {
        let place = (self.statement.session, self.ordinal);
        calls.iter().find(|own| (own.statement.session, own.ordinal) == place).copied()
    }

    pub(super) fn differs_from(&self, expected: &Outcome) -> String {
        format!("{}: {} -> {}", self.statement.kind, expected.class(), self.outcome.class())
    }
}

impl<'a> Transaction<'a> {
    pub(super) fn last(&self) -> Call<'a> {
        *self.0.last().expect("it has a statement")
    }

    /// COMMIT rolls back if the statement before has failed.
    pub(super) fn has_committed(&self) -> bool {
        self.last().statement.sql != "ROLLBACK"
            && self.0.iter().rev().take(2).all(|call| call.outcome.is_done())
    }

    /// True if it has ended before the other one did anything.
    pub(super) fn precedes(&self, other: &Transaction<'_>) -> bool {
        other.first_work().is_some_and(|first| self.last().answered < first.sent)
    }

    /// True if the other one has begun by waiting for its end.
    pub(super) fn has_delayed(&self, other: &Transaction<'_>) -> bool {
        let first = other.first_work().filter(|first| first.sent < first.answered);
        first.is_some_and(|first| first.answered == self.last().sent)
    }

    fn first_work(&self) -> Option<&Call<'a>> {
        self.0.iter().find(|call| call.statement.sql != "BEGIN")
    }
}

impl fmt::Display for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut waits = [false; SESSIONS.len()];
        for event in &self.events {
            // The statement that was sent comes before those that it has let go on.
            let mut lines: Vec<_> = event.values().collect();
            lines.sort_by_key(|(statement, _)| waits[statement.session]);

            for (Statement { session, sql, .. }, outcome) in lines {
                let has_waited =
                    std::mem::replace(&mut waits[*session], *outcome == Outcome::Waits);
                let (name, sql) = (SESSIONS[*session], if has_waited { "…" } else { sql.as_str() });
                match outcome {
                    Outcome::Waits if has_waited => {}
                    Outcome::Done(rows, count) => {
                        writeln!(f, "    {name}: {sql}  -- {count} {}", rows.join(" "))?
                    }
                    other => writeln!(f, "    {name}: {sql}  -- {}", other.class())?,
                }
            }
        }
        Ok(())
    }
}
