//! ALTER TABLE ONLY: some changes cannot be made to a table and not to its children.

use crate::table_facts::{find_check_by_oid, inheritable_checks};
use catalog::{Check, Table};
use types::{SqlError, SqlResult, sqlstate};

/// Some changes cannot be made to a table and not to its children.
pub(super) fn check_only(before: &Table, after: &Table) -> SqlResult<()> {
    // A child has all columns of its parent.
    if after.columns.iter().any(|column| !column.is_hidden && before.column(column.id).is_none()) {
        return invalid("column must be added to child tables too");
    }
    if let Some(name) = inheritable_checks(after).find_map(|check| former_name(before, check)) {
        return invalid(&format!(
            "inherited constraint \"{name}\" must be renamed in child tables too"
        ));
    }

    // A child has all checks of its parent, too.
    if has_check_beyond(after, before) {
        return invalid("constraint must be added to child tables too");
    }

    check_only_columns(before, after)
}

fn check_only_columns(before: &Table, after: &Table) -> SqlResult<()> {
    for column in after.columns.iter().filter(|column| !column.is_hidden) {
        let Some(old) = before.column(column.id) else { continue };

        // A table that inherits keeps the column as its own. A partition cannot.
        if column.is_dropped && !old.is_dropped && after.is_partitioned() {
            return invalid(
                "cannot drop column from only the partitioned table when partitions exist",
            );
        }
        if column.is_dropped {
            continue;
        }
        if old.name != column.name {
            let message =
                format!("inherited column \"{}\" must be renamed in child tables too", old.name);
            return invalid(&message);
        }
        if old.ty != column.ty {
            let message = format!(
                "type of inherited column \"{}\" must be changed in child tables too",
                column.name
            );
            return invalid(&message);
        }
    }
    Ok(())
}

fn invalid(message: &str) -> SqlResult<()> {
    Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
}

/// The name that a check had before the change, if that was another one.
fn former_name<'t>(before: &'t Table, check: &Check) -> Option<&'t String> {
    find_check_by_oid(before, check.oid)
        .map(|known| &known.name)
        .filter(|name| **name != check.name)
}

/// True when `table` has a check for its children that `other`, another state of it, lacks.
fn has_check_beyond(table: &Table, other: &Table) -> bool {
    inheritable_checks(table).any(|check| find_check_by_oid(other, check.oid).is_none())
}
