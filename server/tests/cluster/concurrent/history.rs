//! Enumerates histories: a schedule with a statement in each slot, on one schema and at one isolation level.

use super::spec::{Level, Pattern, Schedule, Spec};
use rand::SeedableRng;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

/// The sessions that a schedule may name.
pub(super) const SESSIONS: [char; 4] = ['a', 'b', 'c', 'd'];

pub(super) struct History<'a> {
    /// `schedule/schema/level/statement/…`
    pub(super) name: String,
    pub(super) schedule: &'a Schedule,
    pub(super) schema: &'a str,
    pub(super) level: Level,
    kinds: Vec<&'a str>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Statement {
    pub(super) session: usize,
    /// Its name in the spec, or its first word.
    pub(super) kind: String,
    pub(super) sql: String,
    /// It is sent again and again until the others of its step are answered.
    pub(super) polls: bool,
}

impl Statement {
    pub(super) fn ends_transaction(&self) -> bool {
        self.kind == "COMMIT" || self.sql == "ROLLBACK"
    }
}

#[derive(Clone)]
pub(super) enum Step {
    /// Statements of different sessions, sent at the same moment.
    Send(Vec<Statement>),
    /// Lets the deadlock detector see the waits.
    Linger,
}

/// All histories of a schedule, in an order in which any prefix is a fair sample: every combination of statements
/// comes once before any comes again with another schema or level.
pub(super) fn enumerate<'a>(
    spec: &'a Spec,
    name: &'a str,
    seed: u64,
) -> impl Iterator<Item = History<'a>> {
    let (schedule, mut rng) = (&spec.schedules[name], ChaCha8Rng::seed_from_u64(seed));
    let mut tuples = tuples(spec, &schedule.slots);
    tuples.shuffle(&mut rng);

    let mut variants = Vec::new();
    let is_meant = |name: &&String| schedule.schemas.as_ref().is_none_or(|own| own.matches(name));
    for schema in spec.schemas.keys().filter(is_meant) {
        variants.extend(schedule.levels.iter().map(|level| (schema.as_str(), *level)));
    }
    variants.shuffle(&mut rng);

    (0..tuples.len() * variants.len()).map(move |number| {
        let (round, place) = (number / tuples.len(), number % tuples.len());
        let (schema, level) = variants[(round + place) % variants.len()];
        let kinds = tuples[place].clone();
        let name = format!("{name}/{schema}/{}/{}", level.name(), kinds.join("/"));
        History { name, schedule, schema, level, kinds }
    })
}

fn tuples<'a>(spec: &'a Spec, slots: &[Pattern]) -> Vec<Vec<&'a str>> {
    let mut tuples = vec![Vec::new()];
    for slot in slots {
        let mut longer = Vec::new();
        for kind in spec.statements.keys().filter(|kind| slot.matches(kind)) {
            longer.extend(tuples.iter().map(|tuple| [&tuple[..], &[kind.as_str()]].concat()));
        }
        tuples = longer;
    }
    assert!(!tuples.is_empty(), "a slot matches no statement");
    tuples
}

impl<'a> History<'a> {
    pub(super) fn named(spec: &'a Spec, name: &'a str) -> History<'a> {
        let parts: Vec<&str> = name.split('/').collect();
        let (schedule, schema) = (&spec.schedules[parts[0]], parts[1]);
        assert!(spec.schemas.contains_key(schema), "{name}: no such schema");
        let level = *schedule.levels.iter().find(|level| level.name() == parts[2]).expect(name);
        History { name: name.to_owned(), schedule, schema, level, kinds: parts[3..].to_vec() }
    }

    pub(super) fn steps(&self, spec: &Spec) -> Vec<Step> {
        let step = |line: &String| {
            if line == "linger" {
                return Step::Linger;
            }

            let mut statements = Vec::new();
            for part in line.split(" & ") {
                let (sessions, text) = part.split_once(' ').expect("sessions and a statement");
                let (names, polls) = (sessions.trim_end_matches('*'), sessions.ends_with('*'));
                let statement = |name| Statement { polls, ..self.statement(spec, name, text) };
                statements.extend(names.chars().map(statement));
            }
            Step::Send(statements)
        };
        self.schedule.steps.iter().map(step).collect()
    }

    fn statement(&self, spec: &Spec, name: char, text: &str) -> Statement {
        let session = SESSIONS.iter().position(|known| *known == name).expect("a session");
        let word = text.split([' ', ';']).next().unwrap_or(text);
        let Some((before, slot)) = text.split_once('$') else {
            return Statement {
                session,
                kind: word.to_owned(),
                sql: text.to_owned(),
                polls: false,
            };
        };

        let (slot, row) = slot.split_once('@').unwrap_or((slot, "1"));
        let kind = self.kinds[slot.parse::<usize>().expect("the number of a slot") - 1];
        let fresh = format!("{}{slot}", session + 1);
        let sql = spec.statements[kind].replace("$row", row).replace("$new", &fresh);
        let kind = if before.is_empty() { kind } else { word };
        Statement { session, kind: kind.to_owned(), sql: format!("{before}{sql}"), polls: false }
    }
}
