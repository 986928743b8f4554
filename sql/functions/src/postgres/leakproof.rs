//! Which functions and operators tell nothing of their arguments but by their results: not by errors
//! either. Conditions made of them may see rows that a policy hides.

use super::recorded;
use std::collections::HashSet;
use std::sync::LazyLock;
use types::Oid;

static FUNCTIONS: LazyLock<HashSet<Oid>> = LazyLock::new(|| {
    let Some(rows) = recorded("pg_proc") else { return HashSet::new() };
    let (Some(oid), Some(is_leakproof)) = (rows.column("oid"), rows.column("proleakproof")) else {
        return HashSet::new();
    };
    rows.filter(|row| row[is_leakproof].as_deref() == Some("t"))
        .filter_map(|row| row[oid].as_deref()?.parse().ok())
        .collect()
});

static OPERATORS: LazyLock<HashSet<Oid>> = LazyLock::new(|| {
    let Some(rows) = recorded("pg_operator") else { return HashSet::new() };
    let (Some(oid), Some(code)) = (rows.column("oid"), rows.column("oprcode")) else {
        return HashSet::new();
    };
    let number = |value: Option<&str>| value.and_then(|value| value.parse::<Oid>().ok());
    rows.filter(|row| number(row[code].as_deref()).is_some_and(is_leakproof))
        .filter_map(|row| number(row[oid].as_deref()))
        .collect()
});

/// True for a leakproof function.
pub fn is_leakproof(function: Oid) -> bool {
    FUNCTIONS.contains(&function)
}

/// True for an operator with a leakproof function.
pub fn is_leakproof_operator(operator: Oid) -> bool {
    OPERATORS.contains(&operator)
}
