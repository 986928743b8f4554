//! Errors about families of tables that several statements have in common.

use catalog::{Column, Table};
use types::{SqlError, SqlResult, SqlState, sqlstate};

/// The error for a parent of a kind that can have no children. `kind`: `partitioned table`.
pub(super) fn cannot_inherit_from(kind: &str, parent: &Table) -> SqlError {
    let message = format!("cannot inherit from {kind} \"{}\"", parent.name);
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

pub(super) fn inherited_twice(parent: &Table) -> SqlError {
    let message = format!("relation \"{}\" would be inherited from more than once", parent.name);
    SqlError::new(sqlstate::DUPLICATE_TABLE, message)
}

/// The error for a change that ONLY does not allow on a partitioned table.
pub(crate) fn not_with_only(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
        .with_hint("Do not specify the ONLY keyword.")
}

/// A column of a child has the type and the collation of the parent's.
pub(super) fn check_same_type(column: &Column, child: &Table, own: &Column) -> SqlResult<()> {
    if own.ty != column.ty {
        return Err(column_differs(sqlstate::DATATYPE_MISMATCH, "type", child, column));
    }
    if own.collation != column.collation {
        return Err(column_differs(sqlstate::COLLATION_MISMATCH, "collation", child, column));
    }
    Ok(())
}

fn column_differs(code: SqlState, what: &str, child: &Table, column: &Column) -> SqlError {
    let (child, column) = (&child.name, &column.name);
    let message = format!("child table \"{child}\" has different {what} for column \"{column}\"");
    SqlError::new(code, message)
}

/// The error for a check that cannot become one with another check of its name. `place`: `relation "t"`.
pub(crate) fn conflicting_check(name: &str, kind: &str, place: &str) -> SqlError {
    let message = format!("constraint \"{name}\" conflicts with {kind} constraint on {place}");
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

/// A generated column of a child is virtual if the parent's is.
pub(super) fn check_same_kind(code: SqlState, column: &Column, own: &Column) -> SqlResult<()> {
    if column.is_virtual == own.is_virtual {
        return Ok(());
    }

    let kind = |column: &Column| if column.is_virtual { "VIRTUAL" } else { "STORED" };
    let message =
        format!("column \"{}\" inherits from generated column of different kind", own.name);
    Err(SqlError::new(code, message).with_detail(format!(
        "Parent column is {}, child column is {}.",
        kind(column),
        kind(own)
    )))
}
