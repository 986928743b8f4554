//! Differences that are known and documented (docs/differences.md), each with its reason. All
//! others fail the test. These are of the class `stricter`: ShardDB gives an error.

use crate::manual::classes::{Class, Outcome};

/// A kind of difference.
struct Known {
    /// As [`super::servers::Difference::kind`] names it.
    kind: &'static str,
    /// Found in the statement.
    sql: &'static str,
    why: &'static str,
}

const KNOWN: &[Known] = &[
    Known { kind: "0A000 instead of", sql: "", why: "not there yet, and says so" },
    Known {
        kind: "23502 instead of 23505",
        sql: "INSERT",
        why: "several rows break several constraints: another one is named",
    },
];

/// The reason, if the difference is a known one.
pub(super) fn reason(kind: &str, outcome: Outcome, sql: &str) -> Option<&'static str> {
    let known = KNOWN.iter().find(|known| kind.contains(known.kind) && sql.contains(known.sql));
    known.filter(|_| Class::Stricter.covers(outcome)).map(|known| known.why)
}
