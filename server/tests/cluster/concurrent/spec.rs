//! The files of `testdata/concurrent`. `rows.yaml` explains the fields.

use crate::manual::classes::{Excuse, Outcome};
use regex::Regex;
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Spec {
    #[serde(default)]
    pub(super) has_ddl: bool,
    pub(super) schemas: BTreeMap<String, Schema>,
    pub(super) session: String,
    pub(super) reset: String,
    pub(super) final_rows: String,
    pub(super) corruption: String,
    pub(super) cluster_setup: String,
    pub(super) stall_seconds: u64,
    pub(super) statements: BTreeMap<String, String>,
    pub(super) schedules: BTreeMap<String, Schedule>,
    pub(super) regressions: Vec<String>,
    pub(super) accepted: Vec<AcceptedDifference>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Schema {
    pub(super) tables: String,
    #[serde(default)]
    pub(super) rows: String,
    #[serde(default)]
    pub(super) session: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Schedule {
    pub(super) slots: Vec<Pattern>,
    pub(super) schemas: Option<Pattern>,
    pub(super) levels: Vec<Level>,
    pub(super) steps: Vec<String>,
    pub(super) limit: Option<usize>,
    pub(super) sample: usize,
    #[serde(default)]
    pub(super) repeats: usize,
    #[serde(default)]
    pub(super) undoes_splits: bool,
    #[serde(default)]
    pub(super) is_fifo: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AcceptedDifference {
    pub(super) manual: String,
    pub(super) findings: Vec<Pattern>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Level {
    Committed,
    Repeatable,
    Serializable,
}

/// A regular expression that has to match a whole text.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Pattern(Regex);

impl Spec {
    pub(super) const NAMES: [&str; 2] = ["rows", "ddl"];

    pub(super) fn load(name: &str) -> Spec {
        serde_yaml_ng::from_str(&read(&format!("testdata/concurrent/{name}.yaml"))).expect(name)
    }

    /// The words of the row of `testdata/differences` that admits a finding, and whose class covers it.
    pub(super) fn accepts(&self, finding: &str) -> Option<&str> {
        let admits = |own: &&AcceptedDifference| {
            own.findings.iter().any(|own| own.matches(finding))
                && Excuse::quoting(&own.manual).covers(outcome(finding))
        };
        self.accepted.iter().find(admits).map(|own| own.manual.as_str())
    }
}

/// Reads the last difference of a finding, such as `update: waits -> rows`. A wait counts like an error.
fn outcome(finding: &str) -> Outcome {
    let fails = |answer: &str| {
        let is_of_code = |byte: u8| byte.is_ascii_digit() || byte.is_ascii_uppercase();
        let ends_with_digit = answer.ends_with(|last: char| last.is_ascii_digit());
        answer == "waits" || answer.len() == 5 && ends_with_digit && answer.bytes().all(is_of_code)
    };
    let finding = finding.trim_end_matches(", in no serial order");
    match finding.rsplit_once(": ") {
        _ if finding.ends_with("other final rows") => Outcome::OtherData,
        None => Outcome::OtherData,
        Some((_, answers)) => {
            let (theirs, ours) = answers.split_once(" -> ").unwrap_or(("", answers));
            Outcome::new(fails(theirs), fails(ours))
        }
    }
}

impl Level {
    pub(super) fn name(self) -> &'static str {
        match self {
            Level::Committed => "committed",
            Level::Repeatable => "repeatable",
            Level::Serializable => "serializable",
        }
    }

    pub(super) fn sql(self) -> &'static str {
        match self {
            Level::Committed => "read committed",
            Level::Repeatable => "repeatable read",
            Level::Serializable => "serializable",
        }
    }
}

impl Pattern {
    pub(super) fn matches(&self, text: &str) -> bool {
        self.0.is_match(text)
    }
}

impl TryFrom<String> for Pattern {
    type Error = regex::Error;

    fn try_from(text: String) -> Result<Pattern, regex::Error> {
        Regex::new(&format!("^(?:{text})$")).map(Pattern)
    }
}

fn read(file: &str) -> String {
    std::fs::read_to_string(testkit::repository_file(file)).expect(file)
}

#[test]
fn each_accepted_difference_quotes_a_row_that_may_stay() {
    for accepted in Spec::NAMES.into_iter().flat_map(|name| Spec::load(name).accepted) {
        let may_stay = Excuse::quoting(&accepted.manual).covers(Outcome::OtherError);
        assert!(may_stay, "a wrong answer is accepted: {}", accepted.manual);
    }
}

#[test]
fn a_row_that_describes_an_error_excuses_no_data() {
    let mut spec = Spec::load("ddl");
    let anything = Pattern::try_from(".*".to_owned()).expect("a pattern");
    let manual = "the first use of a table that was rewritten".to_owned();
    spec.accepted = vec![AcceptedDifference { manual, findings: vec![anything] }];

    let accepts = |difference| spec.accepts(&format!("history OneRange {difference}")).is_some();
    assert!(accepts("read: rows -> 40001") && accepts("read: rows -> waits"));
    assert!(accepts("FETCH: 40001"));
    for difference in [
        "read: rows -> rows, in no serial order",
        "read: rows -> waits, then read: rows -> none",
        "read: rows -> waits, then other final rows",
        "read: waits -> rows",
    ] {
        assert!(!accepts(difference), "{difference}");
    }
}
