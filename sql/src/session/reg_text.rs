//! What is wrong with a text that `regclass` and its kin cannot read.

use super::{quote, reg_operator, reg_routine};
use types::{Oid, SqlError, oid, sqlstate};

/// Why no name can look like this; `None` when there might be an object.
pub(crate) fn syntax_problem(reg_type: Oid, text: &str) -> Option<SqlError> {
    match reg_type {
        // Written with what stands in parentheses behind the name.
        oid::REGPROCEDURE | oid::REGOPERATOR => {
            let side = match text.contains('(') {
                false => "left",
                true if text.trim_end().ends_with(')') => return None,
                true => "right",
            };
            let message = format!("expected a {side} parenthesis");
            return Some(SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, message));
        }
        oid::REGTYPE => {
            let message = format!("invalid type name \"{text}\"");
            let is_blank = text.trim().is_empty();
            return is_blank.then(|| SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        _ => {}
    }

    let invalid = || SqlError::new(sqlstate::INVALID_NAME, "invalid name syntax");
    let Some(names) = quote::split_qualified(text) else { return Some(invalid()) };

    // Schemas and roles are in no schema; other names have up to three parts.
    match (names.len(), reg_type) {
        (1, _) | (2 | 3, oid::REGCLASS | oid::REGPROC | oid::REGOPER | oid::REGCOLLATION) => None,
        (_, oid::REGNAMESPACE | oid::REGROLE) => Some(invalid()),
        _ => {
            let kind = if reg_type == oid::REGCLASS { "relation" } else { "qualified" };
            let shown = names.join(".");
            let message = format!("improper {kind} name (too many dotted names): {shown}");
            Some(SqlError::new(sqlstate::SYNTAX_ERROR, message))
        }
    }
}

/// Why a text means no object although there may be some of its name.
pub(super) fn problem(reg_type: Oid, text: &str) -> Option<SqlError> {
    if let Some(problem) = syntax_problem(reg_type, text) {
        return Some(problem);
    }

    // These types have no arguments that could tell functions of one name apart.
    let several = match reg_type {
        oid::REGPROC if reg_routine::has_several_functions(text) => {
            format!("more than one function named \"{text}\"")
        }
        oid::REGOPER if reg_operator::has_several(text) => {
            format!("more than one operator named {text}")
        }
        _ => return None,
    };
    Some(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, several))
}
