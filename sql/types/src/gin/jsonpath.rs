//! What a document must have for a `jsonpath` to find something in it.

use super::Search;
use crate::jsonb::Node;
use crate::jsonpath::{Comparison, Path, Predicate, Step, parse};

/// How an operator class knows documents.
pub(super) trait DocumentClass {
    /// Documents with an object that has this member.
    fn member(&self, name: &str) -> Search;

    /// Documents with this scalar. `trail`: the names that lead to it, if they are known.
    fn scalar(&self, trail: Option<&[&str]>, value: Node<'_>) -> Search;
}

/// The documents for which `@?` or `@@` may be true.
pub(super) fn search(operator: &str, path: &str, class: &dyn DocumentClass) -> Search {
    let Ok(path) = parse(path) else { return Search::Everything };
    let trail = Trail { names: Some(Vec::new()), is_stored: true };
    match (&path.root, operator) {
        (Path::Predicate(predicate), "@@") => holds(predicate, &trail, class),
        // A condition always has a value, which may be false.
        (Path::Predicate(_), _) => Search::Everything,
        (root, _) => follow(root, &trail, class).0,
    }
}

/// Where in the document values stand.
#[derive(Clone)]
struct Trail<'a> {
    /// The names that lead there, if these are certain.
    names: Option<Vec<&'a str>>,
    /// The values are parts of the document, not computed from it.
    is_stored: bool,
}

impl Trail<'_> {
    const UNKNOWN: Trail<'static> = Trail { names: None, is_stored: false };
}

/// The documents in which the path finds a value, and where such values stand.
fn follow<'a>(
    path: &'a Path,
    current: &Trail<'a>,
    class: &dyn DocumentClass,
) -> (Search, Trail<'a>) {
    let (from, step) = match path {
        Path::Root => {
            return (Search::Everything, Trail { names: Some(Vec::new()), is_stored: true });
        }
        Path::Current => return (Search::Everything, current.clone()),
        Path::Step(from, step) => (from, step),
        // Constants and computed values are not in the document.
        _ => return (Search::Everything, Trail::UNKNOWN),
    };

    let (found, mut trail) = follow(from, current, class);

    // Behind a method such as `.size()`, steps work on computed values.
    if !trail.is_stored {
        return (found, trail);
    }
    match step {
        Step::Key(name) => {
            if let Some(names) = &mut trail.names {
                names.push(name);
            }
            (Search::all([found, class.member(name)]), trail)
        }
        // The index does not know the places within arrays.
        Step::Elements(_) | Step::AnyElement => (found, trail),
        // From here on, the names on the way are unknown.
        Step::AnyKey | Step::Deep { .. } => (found, Trail { names: None, ..trail }),
        Step::Filter(predicate) => {
            let passed = holds(predicate, &trail, class);
            (Search::all([found, passed]), trail)
        }
        Step::Method(_) | Step::DateTime(_) | Step::Convert(..) => (found, Trail::UNKNOWN),
    }
}

/// The documents for which a condition may be true.
fn holds<'a>(predicate: &'a Predicate, current: &Trail<'a>, class: &dyn DocumentClass) -> Search {
    match predicate {
        Predicate::And(left, right) => {
            Search::all([holds(left, current, class), holds(right, current, class)])
        }
        Predicate::Or(left, right) => {
            Search::any([holds(left, current, class), holds(right, current, class)])
        }
        // These are also true where nothing is found.
        Predicate::Not(_) | Predicate::IsUnknown(_) => Search::Everything,
        Predicate::Exists(path) => follow(path, current, class).0,
        Predicate::StartsWith(value, _) | Predicate::Matches { value, .. } => {
            follow(value, current, class).0
        }
        Predicate::Compare(comparison, left, right) => {
            let (left_found, left_trail) = follow(left, current, class);
            let (right_found, right_trail) = follow(right, current, class);
            let value = match (comparison, left, right) {
                (Comparison::Equal, Path::Value(value), _) => {
                    equal(value.root(), &right_trail, class)
                }
                (Comparison::Equal, _, Path::Value(value)) => {
                    equal(value.root(), &left_trail, class)
                }
                // Only `==` with a constant names a value to look for.
                _ => Search::Everything,
            };
            Search::all([left_found, right_found, value])
        }
    }
}

fn equal(value: Node<'_>, trail: &Trail<'_>, class: &dyn DocumentClass) -> Search {
    match trail.is_stored && !value.is_container() {
        true => class.scalar(trail.names.as_deref(), value),
        false => Search::Everything,
    }
}
