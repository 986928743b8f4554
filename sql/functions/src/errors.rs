//! Errors that functions of several families report.

use types::{SqlError, sqlstate};

/// An argument has a value that the function does not take.
#[track_caller]
pub(crate) fn invalid_parameter(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// An argument, or an element of one, is NULL where the function needs a value.
#[track_caller]
pub(crate) fn null_not_allowed(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message)
}

/// An array has the wrong shape, or a place lies outside of a value.
#[track_caller]
pub(crate) fn subscript_problem(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
}

/// An array has more or fewer dimensions than the function needs.
#[track_caller]
pub(crate) fn wrong_dimensions() -> SqlError {
    subscript_problem("wrong number of array subscripts")
}

/// A part of a text, of bytes or of bits would end before it begins.
#[track_caller]
pub(crate) fn negative_length() -> SqlError {
    SqlError::new(sqlstate::SUBSTRING_ERROR, "negative substring length not allowed")
}
