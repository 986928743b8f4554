//! The differences that the manual names, such as those in `testdata/differential/accepted.txt`.

use super::{read, testdata};

/// Patterns, and whether each has matched.
pub(super) struct Accepted(Vec<(String, bool)>);

impl Accepted {
    /// Each paragraph begins with a quotation from `docs/compatibility.md`.
    pub(super) fn read(file: &str) -> Accepted {
        let manual = read(&testdata("../../docs/compatibility.md"));
        let mut patterns = Vec::new();
        for paragraph in read(&testdata(file)).split("\n\n") {
            let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
            let Some(first) = lines.next() else { continue };
            let is_quoted =
                first.strip_prefix("> ").is_some_and(|quotation| manual.contains(quotation));
            assert!(is_quoted, "no line of docs/compatibility.md says: {first}");
            patterns.extend(lines.map(|line| (line.to_owned(), false)));
        }
        Accepted(patterns)
    }

    pub(super) fn accepts(&mut self, difference: &str) -> bool {
        let Some((_, is_used)) =
            self.0.iter_mut().find(|(pattern, _)| matches(pattern, difference))
        else {
            return false;
        };
        *is_used = true;
        true
    }

    pub(super) fn unused(&self) -> Vec<&str> {
        self.0.iter().filter(|(_, is_used)| !is_used).map(|(pattern, _)| pattern.as_str()).collect()
    }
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
