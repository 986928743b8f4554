//! Functions and operators of json and jsonb.

mod access;
mod assign;
mod build;
mod change;
mod contains;
mod convert;
mod delete;
mod expand;
mod lines;
mod pairs;
mod path;
mod query;
mod record;
pub mod sql_json;
mod typed;
mod write;

use super::errors::invalid_parameter;
use super::{Function, Operator};

pub use assign::JSONB_ASSIGN;
pub(super) use build::{duplicate_key, json_at, jsonb_at, key_at, null_object_key};
pub(super) use delete::without_null_members;

pub(super) const FUNCTIONS: &[&[Function]] = &[
    access::FUNCTIONS,
    build::FUNCTIONS,
    pairs::FUNCTIONS,
    lines::FUNCTIONS,
    change::FUNCTIONS,
    delete::FUNCTIONS,
    contains::FUNCTIONS,
    expand::FUNCTIONS,
    query::FUNCTIONS,
    record::FUNCTIONS,
    sql_json::FUNCTIONS,
];

pub(super) const OPERATORS: &[&[Operator]] = &[
    access::OPERATORS,
    change::OPERATORS,
    delete::OPERATORS,
    contains::OPERATORS,
    query::OPERATORS,
];

use types::jsonb::{self, Node};
use types::{SqlError, sqlstate};

/// A value as `jsonb` shows it.
pub(super) fn jsonb_text(value: Node<'_>) -> String {
    let mut out = String::new();
    jsonb::format(value, &mut out);
    out
}

/// A function does not take this kind of document.
fn cannot_call(function: &str, kind: &str) -> SqlError {
    invalid_parameter(format!("cannot call {function} on {kind}"))
}

/// A step of a path into an array is no number. Positions count from 1.
fn not_an_integer(position: usize, step: &str) -> SqlError {
    let message = format!("path element at position {position} is not an integer: \"{step}\"");
    SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message)
}
