//! The faults of regular expressions that several readers find, in PostgreSQL's words.

use types::{SqlError, sqlstate};

/// `invalid regular expression: ...`.
pub(super) fn invalid(reason: &str) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_REGULAR_EXPRESSION,
        format!("invalid regular expression: {reason}"),
    )
}

pub(super) fn invalid_escape() -> SqlError {
    invalid("invalid escape \\ sequence")
}

pub(super) fn invalid_quantifier() -> SqlError {
    invalid("quantifier operand invalid")
}

pub(super) fn invalid_count() -> SqlError {
    invalid("invalid repetition count(s)")
}

pub(super) fn invalid_range() -> SqlError {
    invalid("invalid character range")
}

pub(super) fn unbalanced_brackets() -> SqlError {
    invalid("brackets [] not balanced")
}

pub(super) fn unbalanced_braces() -> SqlError {
    invalid("braces {} not balanced")
}

pub(super) fn too_complex() -> SqlError {
    invalid("regular expression is too complex")
}

pub(super) fn unbalanced_parentheses() -> SqlError {
    invalid("parentheses () not balanced")
}

pub(super) fn invalid_back_reference() -> SqlError {
    invalid("invalid backreference number")
}

pub(super) fn too_many_steps() -> SqlError {
    SqlError::new(
        sqlstate::PROGRAM_LIMIT_EXCEEDED,
        "regular expression needs too much backtracking",
    )
    .with_detail("With back references, a match from one position may take 500 million steps.")
}
