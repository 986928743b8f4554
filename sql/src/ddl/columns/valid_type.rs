//! The types that a column can have.

use catalog::Oid;
use sqlparser::ast::DataType;
use types::{SqlError, SqlResult, SqlType, sqlstate};

pub(super) fn serial_type(ty: &DataType) -> Option<SqlType> {
    let DataType::Custom(name, _) = ty else { return None };
    match name.to_string().to_ascii_lowercase().as_str() {
        "serial" | "serial4" => Some(SqlType::INT4),
        "bigserial" | "serial8" => Some(SqlType::INT8),
        "smallserial" | "serial2" => Some(SqlType::INT2),
        _ => None,
    }
}

pub(in crate::ddl) fn check_column_type(name: &str, ty: SqlType) -> SqlResult<()> {
    // `record`, `any` and `anyelement` are for arguments and results of functions, not for stored values.
    let is_pseudo = ty == SqlType::UNKNOWN
        || types::type_by_oid(ty.oid).is_none_or(|info| info.category == 'P');
    if is_pseudo {
        return Err(SqlError::new(
            sqlstate::INVALID_TABLE_DEFINITION,
            format!("column \"{name}\" has pseudo-type {ty}"),
        ));
    }
    Ok(())
}

/// The rows of a table, or values of a composite type, cannot have a field that they are in.
pub(in crate::ddl) fn check_not_inside(name: &str, row: Oid, field: SqlType) -> SqlResult<()> {
    if !is_made_of(field.oid, row) {
        return Ok(());
    }
    let message = format!("composite type {name} cannot be made a member of itself");
    Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
}

/// True when values of a type have values of the other one in them, or are such.
pub(in crate::ddl) fn is_made_of(ty: Oid, part: Oid) -> bool {
    types::has_part(ty, &|inner| inner == part)
}
