//! Which differences from PostgreSQL may remain.
//!
//! If a row of the manual were enough to satisfy a judge, any wrong answer could be written down
//! and kept. So each row of `testdata/differences` has a class, which is held against its recorded
//! answers, and against each difference that another judge accepts by quoting the row. For example,
//! a row of the class `stricter` excuses an error of ShardDB, but not a query that returns other rows.

use super::differences::{Difference, scripts};
use super::read;
use regex::Regex;
use std::sync::LazyLock;

const SHORT_LIST: &str = "testdata/differences/short_list.txt";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Class {
    /// ShardDB gives an error or waits.
    Stricter,
    /// PostgreSQL gives an error or waits, and ShardDB does what the statement says.
    Lenient,
    /// PostgreSQL itself leaves the outcome open.
    Unspecified,
    /// The row only describes PostgreSQL's storage and internals.
    Internal,
    /// The difference has to be mended or refused.
    Wrong,
}

/// How two answers to one statement differ.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Outcome {
    OnlyShardDbFails,
    OnlyPostgresFails,
    OtherError,
    OtherData,
}

impl Class {
    pub(super) fn parse(name: &str) -> Class {
        match name {
            "stricter" => Class::Stricter,
            "lenient" => Class::Lenient,
            "unspecified" => Class::Unspecified,
            "internal" => Class::Internal,
            "wrong" => Class::Wrong,
            _ => panic!("no class is called {name}"),
        }
    }

    pub(crate) fn covers(self, outcome: Outcome) -> bool {
        match self {
            Class::Stricter => matches!(outcome, Outcome::OnlyShardDbFails | Outcome::OtherError),
            Class::Lenient => matches!(outcome, Outcome::OnlyPostgresFails | Outcome::OtherError),
            Class::Unspecified | Class::Internal => true,
            Class::Wrong => false,
        }
    }
}

impl Outcome {
    pub(crate) fn new(postgres_fails: bool, sharddb_fails: bool) -> Outcome {
        match (postgres_fails, sharddb_fails) {
            (false, true) => Outcome::OnlyShardDbFails,
            (true, false) => Outcome::OnlyPostgresFails,
            (true, true) => Outcome::OtherError,
            (false, false) => Outcome::OtherData,
        }
    }

    /// Compares what psql has printed for a line. A line may hold several statements, so an error
    /// does not excuse what came before it.
    fn of_output(theirs: &str, ours: &str) -> Outcome {
        let is_error = |line: &&str| line.starts_with("ERROR:") || line.starts_with("FATAL:");
        let before_error = |answer| str::lines(answer).take_while(|line| !is_error(line));
        if before_error(theirs).zip(before_error(ours)).any(|(a, b)| a != b) {
            return Outcome::OtherData;
        }

        let fails = |answer: &str| answer.lines().any(|line| is_error(&line));
        Outcome::new(fails(theirs), fails(ours))
    }
}

/// The classes of a row, on whose strength another judge accepts a difference.
#[derive(Clone)]
pub(crate) struct Excuse(Vec<Class>);

impl Excuse {
    /// Finds the one row of `testdata/differences` that contains these words.
    pub(crate) fn quoting(quotation: &str) -> Excuse {
        let rows = all_rows();
        let rows: Vec<_> = rows.iter().filter(|one| one.row.contains(quotation)).collect();
        let [row] = rows[..] else {
            panic!("{} rows of testdata/differences say: {quotation}", rows.len())
        };
        Excuse(row.classes().collect())
    }

    pub(crate) fn covers(&self, outcome: Outcome) -> bool {
        self.0.iter().any(|class| class.covers(outcome))
    }
}

fn all_rows() -> Vec<Difference<'static>> {
    static SCRIPTS: LazyLock<Vec<String>> =
        LazyLock::new(|| scripts().iter().map(|file| read(file)).collect());
    SCRIPTS.iter().flat_map(|script| script.split("\n\n").map(Difference::parse)).collect()
}

/// The class and the first cell of each row that the short list names.
fn short_list(text: &str) -> Vec<(Class, &str)> {
    let mut listed = Vec::new();
    for paragraph in text.split("\n\n") {
        let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
        let Some(head) = lines.next() else { continue };
        let (class, _reason) = head.split_once(": ").expect("a class and its reason");
        listed.extend(lines.map(|line| (Class::parse(class), line.trim_matches(['|', ' ']))));
    }
    listed
}

/// Why a row may not stay, if there is a reason.
fn fault(difference: &Difference, listed: &[(Class, &str)]) -> Option<&'static str> {
    let [what, theirs, ours] = difference.cells();
    for class in difference.classes() {
        // Without an example, the manual's own words are the only record of the answers.
        let is_shown = |cell| difference.has_example() || tells_of_error_or_wait(cell);
        match class {
            Class::Wrong => return Some("it has to be mended or refused"),
            Class::Unspecified | Class::Internal if !listed.contains(&(class, what)) => {
                return Some("the short list does not name it under this class");
            }
            Class::Stricter | Class::Lenient if ours.contains("no effect") => {
                return Some("something is accepted and ignored");
            }
            Class::Stricter if !is_shown(ours) => return Some("it names no error or wait here"),
            Class::Lenient if !is_shown(theirs) => {
                return Some("it names no error or wait in PostgreSQL");
            }
            _ => {}
        }
    }

    let excuse = Excuse(difference.classes().collect());
    for (theirs, ours) in &difference.recorded {
        if ours.contains("WARNING:") && !theirs.contains("WARNING:") {
            return Some("a warning is no refusal");
        }
        if !excuse.covers(Outcome::of_output(theirs, ours)) {
            return Some("its class does not fit the recorded answers");
        }
    }
    None
}

fn tells_of_error_or_wait(cell: &str) -> bool {
    static WORDS: LazyLock<Regex> = LazyLock::new(|| {
        let words = r"\b(not |never |neither )?(wait|fail|refuse|deadlock|ended|\d[\dA-Z]{4}\b)";
        Regex::new(words).expect("a regular expression")
    });
    WORDS.captures_iter(cell).any(|found| found.get(1).is_none())
}

#[test]
fn no_row_excuses_a_wrong_answer() {
    let (rows, list) = (all_rows(), read(SHORT_LIST));
    let listed = short_list(&list);
    let mut faults: Vec<_> = rows
        .iter()
        .filter_map(|row| Some(format!("{}: {}", row.cells()[0], fault(row, &listed)?)))
        .collect();

    for (class, what) in listed {
        if !rows.iter().any(|row| row.cells()[0] == what && row.classes().any(|own| own == class)) {
            faults.push(format!("{what}: {SHORT_LIST} names it, but no such row has this class"));
        }
    }
    assert!(faults.is_empty(), "{} faults\n{}", faults.len(), faults.join("\n"));
}

#[test]
fn a_class_has_to_fit_the_answers() {
    let listed = short_list("unspecified: no order is promised\n| order |");
    let fault = |what: &str, class: &str, theirs: &str, ours: &str| {
        let paragraph = format!(
            "-- | {what} | a | b |\n-- Class: {class}\nTABLE t;\n--   PostgreSQL: {theirs}\n--   ShardDB:    {ours}"
        );
        fault(&Difference::parse(&paragraph), &listed)
    };
    let error = "ERROR:  0A000";

    assert_eq!(fault("sum", "stricter", "1", error), None);
    assert_eq!(fault("sum", "lenient", error, "1"), None);
    assert_eq!(fault("order", "unspecified", "1", "2"), None);

    for class in ["stricter", "lenient", "stricter, lenient", "unspecified", "internal", "wrong"] {
        assert!(fault("sum", class, "1", "2").is_some(), "{class} excuses other data");
    }
    assert!(fault("order", "internal", "1", "2").is_some());
    assert!(fault("sum", "wrong", "1", error).is_some());
    assert!(fault("sum", "lenient", "1", error).is_some());
    assert!(fault("sum", "stricter", error, "1").is_some());
    assert!(fault("sum", "lenient", error, "WARNING:  01000").is_some());
    assert!(fault("sum", "stricter", "1", &format!("2\n--   ShardDB:    {error}")).is_some());
}

#[test]
fn a_row_without_an_example_has_to_name_its_error_or_wait() {
    let fault = |class: &str, theirs: &str, ours: &str| {
        let paragraph = format!(
            "-- | a race | {theirs} | {ours} |\n-- Class: {class}\n-- Not shown: it needs several sessions."
        );
        fault(&Difference::parse(&paragraph), &[])
    };

    assert_eq!(fault("stricter", "commits", "gets 40001"), None);
    assert_eq!(fault("lenient", "waits", "goes on"), None);
    for class in ["stricter", "lenient", "unspecified", "internal"] {
        assert!(fault(class, "sees the row", "does not wait, and misses it").is_some(), "{class}");
    }
    assert!(fault("lenient", "is refused", "has no effect").is_some());
}
