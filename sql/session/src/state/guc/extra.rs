//! `plpgsql.extra_warnings` and `plpgsql.extra_errors`: what code is looked at for besides errors.

use super::values::split_names;
use types::Severity;

/// How each finding is told; `None` if the session does not look for it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ExtraChecks {
    /// Variables with the name of another one that was in sight.
    pub shadowed_variables: Option<Severity>,
    /// INTO that drops rows.
    pub too_many_rows: Option<Severity>,
    /// INTO with more or fewer variables than there are columns.
    pub strict_multi_assignment: Option<Severity>,
}

const CHECKS: [&str; 3] = ["shadowed_variables", "too_many_rows", "strict_multi_assignment"];

impl ExtraChecks {
    pub(super) fn of(errors: &str, warnings: &str) -> ExtraChecks {
        let [shadowed_variables, too_many_rows, strict_multi_assignment] = CHECKS.map(|check| {
            let is_warned = turns_on(warnings, check).then_some(Severity::Warning);
            turns_on(errors, check).then_some(Severity::Error).or(is_warned)
        });
        ExtraChecks { shadowed_variables, too_many_rows, strict_multi_assignment }
    }
}

fn turns_on(list: &str, check: &str) -> bool {
    split_names(list).is_some_and(|names| names.iter().any(|name| name == check || name == "all"))
}

/// Why a list cannot be: the detail of the error.
pub(super) fn misnamed(list: &str) -> Option<String> {
    // `all` and `none` are words for the whole list. In a list with others they are mistakes.
    if ["all", "none"].iter().any(|word| list.eq_ignore_ascii_case(word)) {
        return None;
    }
    let Some(names) = split_names(list) else { return Some("List syntax is invalid.".to_owned()) };
    names.iter().find(|name| !CHECKS.contains(&name.as_str())).map(|name| why_no_check(name))
}

fn why_no_check(word: &str) -> String {
    match word {
        "all" | "none" => format!("Key word \"{word}\" cannot be combined with other key words."),
        _ => format!("Unrecognized key word: \"{word}\"."),
    }
}
