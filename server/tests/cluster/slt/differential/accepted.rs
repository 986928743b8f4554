//! The differences that the manual names, such as those in `testdata/differential/accepted.txt`.

use super::{read, testdata};
use crate::manual::classes::{Excuse, Outcome};

struct Pattern {
    text: String,
    excuse: Excuse,
    is_used: bool,
}

pub(super) struct Accepted(Vec<Pattern>);

impl Accepted {
    pub(super) fn read(file: &str) -> Accepted {
        Accepted::parse(&read(&testdata(file)))
    }

    /// Each paragraph begins with a quotation from a row of `testdata/differences`.
    fn parse(text: &str) -> Accepted {
        let mut patterns = Vec::new();
        for paragraph in text.split("\n\n") {
            let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
            let Some(first) = lines.next() else { continue };
            let excuse = Excuse::quoting(first.strip_prefix("> ").expect("a quotation"));
            patterns.extend(lines.map(|line| Pattern {
                text: line.to_owned(),
                excuse: excuse.clone(),
                is_used: false,
            }));
        }
        Accepted(patterns)
    }

    /// Whether a pattern matches the report, and the class of its row covers it.
    pub(super) fn accepts(&mut self, report: &str) -> bool {
        let outcome = outcome(report);
        let mut patterns = self.0.iter_mut().filter(|pattern| pattern.excuse.covers(outcome));
        let Some(pattern) = patterns.find(|pattern| matches(&pattern.text, report)) else {
            return false;
        };
        pattern.is_used = true;
        true
    }

    pub(super) fn unused(&self) -> Vec<&str> {
        let unused = self.0.iter().filter(|pattern| !pattern.is_used);
        unused.map(|pattern| pattern.text.as_str()).collect()
    }
}

/// Reads a report such as `views:7 result: Done instead of Error("42601: …") -- SELECT …`.
/// One that names no error tells of other data.
fn outcome(report: &str) -> Outcome {
    let answers = report.split_once(": ").map_or(report, |(_place, answers)| answers);
    let begins = |starts: &[&str]| starts.iter().any(|start| answers.starts_with(start));
    let expects_error =
        begins(&["Error(", "Done", "Rows("]) && answers.contains(" instead of Error(");
    Outcome::new(
        expects_error || begins(&["only in PostgreSQL: "]),
        begins(&["Error(", "pg_dump: error: "]),
    )
}

#[test]
fn each_paragraph_quotes_a_row() {
    for file in ["accepted.txt", "owner_accepted.txt"] {
        let patterns = Accepted::read(file).0;
        let wrong = patterns.iter().filter(|pattern| !pattern.excuse.covers(Outcome::OtherError));
        let wrong: Vec<_> = wrong.map(|pattern| &pattern.text).collect();
        assert!(wrong.is_empty(), "{file} accepts wrong answers: {wrong:#?}");
    }
}

#[test]
fn a_row_that_describes_an_error_excuses_no_data() {
    let mut accepted = Accepted::parse("> largest array\n*");
    assert!(accepted.accepts(r#"arrays:7 result: Error("54000: too large") instead of Done -- A"#));
    assert!(
        !accepted.accepts(r#"arrays:7 result: Done instead of Error("54000: too large") -- A"#)
    );
    assert!(!accepted.accepts("arrays:7 result: row 1 is [1] instead of [2] -- A"));
    assert!(!accepted.accepts("arrays:7 dump: t; Type: TABLE has [a] instead of [b]"));
}

/// Whether a text begins as the pattern does, in which `*` stands for anything.
fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let rest = parts.next().and_then(|first| text.strip_prefix(first));
    rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

#[test]
fn a_pattern_matches_its_parts_in_order() {
    assert!(matches("views:* dump: *TRIGGER", "views:7 dump: a TRIGGER b"));
    assert!(!matches("views:* dump:", "other_views:7 dump: a"));
    assert!(!matches("*b*a", "ab"));
}
