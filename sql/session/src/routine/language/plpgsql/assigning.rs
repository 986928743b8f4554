//! Errors of assignments whose value was there, but does not fit.

use super::context::{added, placed_in};
use super::program::Prepared;
use super::run::kind_of;
use grammar::ast::{Expr, SelectItem, SetExpr, Statement, Value};
use grammar::plpgsql::{Sql, SqlKind};
use types::{SqlError, sqlstate};

/// PostgreSQL looks for the field, and converts constants to the type of the variable, while it plans the
/// assignment: its text is a line of CONTEXT then. A literal has a place of its own.
#[cold]
pub(super) fn in_assignment(error: SqlError, value: &Sql, prepared: &Prepared) -> SqlError {
    let is_input = matches!(
        error.code,
        sqlstate::INVALID_TEXT_REPRESENTATION
            | sqlstate::INVALID_DATETIME_FORMAT
            | sqlstate::DATETIME_FIELD_OVERFLOW
    );
    if let Some(place) = literal_place(value).filter(|_| is_input) {
        return placed_in(error, &value.text, place);
    }

    // Such a value was calculated while it was planned.
    let is_constant = prepared.context.is_some();
    let is_planned = match error.code {
        sqlstate::UNDEFINED_COLUMN | sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE => true,
        sqlstate::STRING_DATA_RIGHT_TRUNCATION | sqlstate::NUMERIC_VALUE_OUT_OF_RANGE => {
            is_constant
        }
        _ => is_input && is_constant,
    };
    if is_planned { added(error, &kind_of(value)) } else { error }
}

/// Where the value begins in `x := 'a'`; `None` if it is more than a literal.
fn literal_place(sql: &Sql) -> Option<u32> {
    let SqlKind::Assignment(start) = sql.kind else { return None };
    let Statement::Query(query) = &sql.parsed.ast else { return None };
    let SetExpr::Select(select) = query.body.as_ref() else { return None };
    let [SelectItem::UnnamedExpr(Expr::Value(literal))] = select.projection.as_slice() else {
        return None;
    };
    let before = sql.text.get(..start)?.chars().count() as u32;
    matches!(literal.value, Value::String(_)).then_some(before + 1)
}
