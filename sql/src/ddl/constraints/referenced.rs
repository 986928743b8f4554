//! The columns that a foreign key refers to.

use super::foreign_key::foreign_key_column;
use crate::session::names::fold;
use catalog::{Column, Index, Table};
use sqlparser::ast::Ident;
use types::cast::CastContext;
use types::{Oid, SqlError, SqlResult, SqlState, SqlType, sqlstate};

pub(super) fn referenced_columns(
    parent: &Table,
    named: &[Ident],
) -> SqlResult<Vec<catalog::ColumnId>> {
    if named.is_empty() {
        return primary_key_of(parent);
    }

    let id_of = |ident| foreign_key_column(parent, &fold(ident)).map(|column| column.id);
    let ids = named.iter().map(id_of).collect::<SqlResult<Vec<_>>>()?;

    check_has_key(parent, &ids)?;
    Ok(ids)
}

/// A foreign key needs a key that keeps the referenced columns unique.
fn check_has_key(parent: &Table, ids: &[catalog::ColumnId]) -> SqlResult<()> {
    let covers = |index: &&Index| keeps_unique(index, ids);

    // One key that is not deferrable is enough: the foreign key refers to that one.
    let mut covering = parent.indexes.iter().filter(covers).peekable();
    if covering.peek().is_some() && covering.all(|index| index.is_deferrable) {
        return Err(deferrable_key(parent, "unique constraint"));
    }

    if parent.indexes.iter().find(covers).is_none() {
        let what = "unique constraint matching given keys";
        return Err(no_key(parent, sqlstate::INVALID_FOREIGN_KEY, what));
    }
    Ok(())
}

/// What a foreign key without a list of columns refers to.
fn primary_key_of(parent: &Table) -> SqlResult<Vec<catalog::ColumnId>> {
    let key = parent.indexes.iter().find(|index| index.is_primary);
    let key = key.ok_or_else(|| no_key(parent, sqlstate::UNDEFINED_OBJECT, "primary key"))?;

    // Rows may share a deferrable key until the end of a transaction, so no key can refer to
    // it.
    if key.is_deferrable {
        return Err(deferrable_key(parent, "primary key"));
    }
    Ok(key.columns.iter().map(|c| c.column).collect())
}

fn no_key(parent: &Table, code: SqlState, what: &str) -> SqlError {
    SqlError::new(code, format!("there is no {what} for referenced table \"{}\"", parent.name))
}

fn deferrable_key(parent: &Table, what: &str) -> SqlError {
    let name = &parent.name;
    let message = format!("cannot use a deferrable {what} for referenced table \"{name}\"");
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

/// Columns of a foreign key can be compared with those that they refer to.
pub(in crate::ddl) fn check_key_types(
    name: &str,
    own: &[Column],
    parent: &Table,
    referenced: &[catalog::ColumnId],
) -> SqlResult<()> {
    if own.len() != referenced.len() {
        return Err(SqlError::new(
            sqlstate::INVALID_FOREIGN_KEY,
            "number of referencing and referenced columns for foreign key disagree",
        ));
    }

    for (column, id) in own.iter().zip(referenced) {
        let Some(other) = parent.column(*id) else { continue };
        if !is_comparable(column.ty, other.ty) {
            return Err(incompatible(name, column, other));
        }
    }
    Ok(())
}

fn incompatible(name: &str, column: &Column, other: &Column) -> SqlError {
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        format!("foreign key constraint \"{name}\" cannot be implemented"),
    )
    .with_detail(format!(
        "Key columns \"{}\" and \"{}\" are of incompatible types: {} and {}.",
        column.name,
        other.name,
        types::format_type(column.ty.oid, -1),
        types::format_type(other.ty.oid, -1)
    ))
}

/// Whether a column may refer to another one: equality compares the two types, or the referring type becomes
/// the other by itself.
fn is_comparable(own: SqlType, other: SqlType) -> bool {
    use types::oid::{CIDR, DATE, FLOAT4, FLOAT8, INET, INT2, INT4, INT8};
    use types::oid::{NAME, TEXT, TIMESTAMP, TIMESTAMPTZ, VARCHAR};

    // Values of a domain are compared as those of its base type.
    let (own, other) = (types::plain_type(own).oid, types::plain_type(other).oid);
    let are_both = |family: &[Oid]| family.contains(&own) && family.contains(&other);
    own == other
        || are_both(&[INT2, INT4, INT8])
        || are_both(&[FLOAT4, FLOAT8])
        || are_both(&[DATE, TIMESTAMP, TIMESTAMPTZ])
        || are_both(&[TEXT, VARCHAR, NAME])
        || are_both(&[CIDR, INET])
        // Arrays are compared with arrays of the same type alone.
        || types::element_of(own).is_none()
            && types::cast::context(own, other) == Some(CastContext::Implicit)
}

/// True for an index that keeps exactly these columns unique in all rows.
fn keeps_unique(index: &Index, ids: &[catalog::ColumnId]) -> bool {
    // The order of the columns does not matter.
    index.promises_unique()
        && index.predicate.is_none()
        && index.columns.len() == ids.len()
        && ids.iter().all(|id| index.has_column(*id))
}
