//! Counts the verdicts of a run, and groups its differences by kind.

use super::trace::Trace;
use std::collections::BTreeMap;
use std::fmt;

#[derive(Default)]
pub(super) struct Report {
    tally: BTreeMap<String, usize>,
    groups: BTreeMap<String, Group>,
}

/// The histories with one kind of difference.
struct Group {
    count: usize,
    /// The shortest.
    example: String,
}

impl Report {
    pub(super) fn count(&mut self, verdict: &str) {
        *self.tally.entry(verdict.to_owned()).or_default() += 1;
    }

    pub(super) fn has(&self, difference: &str) -> bool {
        self.groups.contains_key(difference)
    }

    pub(super) fn is_clean(&self) -> bool {
        self.groups.is_empty()
    }

    /// Prints the finding at once, the first of its kind with its traces: a whole run is long.
    pub(super) fn add(&mut self, difference: &str, finding: &str, theirs: &Trace, ours: &Trace) {
        let (of_theirs, of_ours) = (own_rows(theirs, ours), own_rows(ours, theirs));
        let example = format!(
            "HISTORY={finding}\n  PostgreSQL\n{theirs}{of_theirs}  ShardDB\n{ours}{of_ours}"
        );
        let Some(group) = self.groups.get_mut(difference) else {
            print!("{example}");
            self.groups.insert(difference.to_owned(), Group { count: 1, example });
            return;
        };

        println!("HISTORY={finding}");
        group.count += 1;
        if example.len() < group.example.len() {
            group.example = example;
        }
    }
}

/// The final rows that the other trace has less often.
fn own_rows(trace: &Trace, other: &Trace) -> String {
    let mut rows = trace.final_rows.clone();
    for row in &other.final_rows {
        if let Some(place) = rows.iter().position(|own| own == row) {
            rows.remove(place);
        }
    }
    if rows.is_empty() {
        String::new()
    } else {
        format!("    at the end, only here: {}\n", rows.join(" "))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Group { count, example } in self.groups.values() {
            writeln!(f, "{count} like {example}")?;
        }
        self.tally.iter().try_for_each(|(verdict, count)| writeln!(f, "{count:>7} {verdict}"))
    }
}
