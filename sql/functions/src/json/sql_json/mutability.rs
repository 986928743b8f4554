//! Whether what a path finds depends on the session.

use types::datetime::template::has_zone;
use types::jsonpath::{Conversion, Path, Predicate, Step};
use types::{Oid, SqlResult, oid};

#[derive(Clone, Copy, Debug, Default)]
pub struct PathFacts {
    /// It may use the session's time zone.
    pub is_mutable: bool,
    /// It has dates or times, which JSON_VALUE prints in the session's style.
    pub has_datetimes: bool,
}

impl PathFacts {
    /// `variables`: the names and types of PASSING.
    pub fn of(path: &str, variables: &[(&str, Oid)]) -> SqlResult<PathFacts> {
        let path = crate::json::path::parsed(path)?;
        let mut walk = Walk { variables, is_strict: path.is_strict, facts: PathFacts::default() };
        walk.path(&path.root, None);
        Ok(walk.facts)
    }
}

/// Whether a variable of this type is a date or time in a path.
pub fn is_datetime(ty: Oid) -> bool {
    Datetime::of(ty).is_some()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Datetime {
    Local,
    Zoned,
    Unknown,
}

impl Datetime {
    fn of(ty: Oid) -> Option<Datetime> {
        match ty {
            oid::DATE | oid::TIME | oid::TIMESTAMP => Some(Datetime::Local),
            oid::TIMETZ | oid::TIMESTAMPTZ => Some(Datetime::Zoned),
            _ => None,
        }
    }
}

struct Walk<'a> {
    variables: &'a [(&'a str, Oid)],
    is_strict: bool,
    facts: PathFacts,
}

impl Walk<'_> {
    /// What the items of a path are, given what `@` is.
    fn path(&mut self, path: &Path, current: Option<Datetime>) -> Option<Datetime> {
        let mut found = None;
        match path {
            Path::Root | Path::Last | Path::Value(_) => {}
            Path::Current => found = current,
            Path::Variable(name) => {
                found = self
                    .variables
                    .iter()
                    .find(|(own, _)| **own == **name)
                    .and_then(|(_, ty)| Datetime::of(*ty));
            }
            Path::Step(inner, step) => {
                let input = self.path(inner, current);
                found = self.step(step, input, current);
            }
            Path::Sign { value, .. } => self.paths([&**value], current),
            Path::Arithmetic(_, left, right) => self.paths([&**left, &**right], current),
            Path::Predicate(predicate) => self.predicate(predicate, current),
        }

        self.facts.has_datetimes |= found.is_some();
        found
    }

    fn paths<'p>(&mut self, paths: impl IntoIterator<Item = &'p Path>, current: Option<Datetime>) {
        for path in paths {
            self.path(path, current);
        }
    }

    fn step(
        &mut self,
        step: &Step,
        input: Option<Datetime>,
        current: Option<Datetime>,
    ) -> Option<Datetime> {
        use Conversion::{Date, Time, TimeTz, Timestamp, TimestampTz};
        match step {
            Step::Filter(predicate) => self.predicate(predicate, input),
            Step::Elements(bounds) => {
                self.paths(bounds.iter().flat_map(|(from, to)| to.iter().chain([from])), current)
            }
            Step::Convert(Date | Time | TimeTz | Timestamp | TimestampTz, _) => {
                self.facts.is_mutable = true
            }
            _ => {}
        }

        match step {
            Step::DateTime(None) => Some(Datetime::Unknown),
            Step::DateTime(Some(template)) if has_zone(template) => Some(Datetime::Zoned),
            Step::DateTime(Some(_)) => Some(Datetime::Local),
            Step::Filter(_) | Step::Deep { from: Some(0), .. } => input,
            // A lax path takes a scalar for an array of one element.
            Step::Elements(_) | Step::AnyElement if !self.is_strict => input,
            _ => None,
        }
    }

    fn predicate(&mut self, predicate: &Predicate, current: Option<Datetime>) {
        match predicate {
            Predicate::Compare(_, left, right) => {
                if let (Some(left), Some(right)) =
                    (self.path(left, current), self.path(right, current))
                {
                    self.facts.is_mutable |= left != right || left == Datetime::Unknown;
                }
            }

            Predicate::And(left, right) | Predicate::Or(left, right) => {
                self.predicate(left, current);
                self.predicate(right, current);
            }
            Predicate::Not(inner) | Predicate::IsUnknown(inner) => self.predicate(inner, current),
            Predicate::StartsWith(value, start) => self.paths([value, start], current),
            Predicate::Matches { value, .. } | Predicate::Exists(value) => {
                self.paths([value], current)
            }
        }
    }
}
