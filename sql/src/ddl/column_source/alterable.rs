//! What ALTER COLUMN cannot do to identity and generated columns.

use crate::ddl::messages::needs_integer_type;
use catalog::{Column, Table};
use sqlparser::ast::AlterColumnOperation;
use types::{SqlError, SqlResult, SqlState, SqlType, sqlstate};

/// The values of identity and generated columns have their source; a default would be ignored.
pub(in crate::ddl) fn check_alterable(
    table: &Table,
    column: &Column,
    operation: &AlterColumnOperation,
) -> SqlResult<()> {
    use AlterColumnOperation as Op;

    match operation {
        Op::SetDefault { .. } | Op::DropDefault => check_takes_default(table, column, operation),
        // An identity column always has a value.
        Op::DropNotNull if column.identity.is_some() => {
            Err(not_alterable(table, column, sqlstate::SYNTAX_ERROR, "is an identity column"))
        }
        Op::AddGenerated { .. } => check_takes_identity(table, column),
        _ => Ok(()),
    }
}

/// SET DEFAULT and DROP DEFAULT.
fn check_takes_default(
    table: &Table,
    column: &Column,
    operation: &AlterColumnOperation,
) -> SqlResult<()> {
    let (what, hint) = if column.identity.is_some() {
        ("is an identity column", "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.")
    } else if column.generated.is_some() {
        ("is a generated column", "Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
    } else {
        return Ok(());
    };
    let error = not_alterable(table, column, sqlstate::SYNTAX_ERROR, what);
    Err(match operation {
        AlterColumnOperation::DropDefault => error.with_hint(hint),
        _ => error,
    })
}

/// ADD GENERATED … AS IDENTITY.
fn check_takes_identity(table: &Table, column: &Column) -> SqlResult<()> {
    // The values of an identity column come from a sequence, which counts in integers.
    let is_integer = [SqlType::INT2, SqlType::INT4, SqlType::INT8].contains(&column.ty);
    if !is_integer {
        return Err(needs_integer_type("identity column"));
    }

    // ADD GENERATED does not look at the rows, so NOT NULL has to hold already.
    let problem = if !column.is_not_null {
        "must be declared NOT NULL before identity can be added"
    } else if column.identity.is_some() {
        "is already an identity column"
    } else if column.default.is_some() || column.generated.is_some() {
        "already has a default value"
    } else {
        return Ok(());
    };
    Err(not_alterable(table, column, sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, problem))
}

/// The error of a column that does not take an operation.
fn not_alterable(table: &Table, column: &Column, code: SqlState, what: &str) -> SqlError {
    let message = format!("column \"{}\" of relation \"{}\" {what}", column.name, table.name);
    SqlError::new(code, message)
}
