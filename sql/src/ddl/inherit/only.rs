//! ALTER TABLE ONLY: some changes cannot be made to a table and not to its children.

use catalog::{Check, Table};
use types::{SqlError, SqlResult, sqlstate};

/// Some changes cannot be made to a table and not to its children.
pub(super) fn check_only(before: &Table, after: &Table) -> SqlResult<()> {
    let invalid = |message: &str| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));

    // A child has all columns of its parent.
    if after.columns.iter().any(|column| !column.is_hidden && before.column(column.id).is_none()) {
        return invalid("column must be added to child tables too");
    }
    let is_renamed = |check: &&Check| {
        let known = before.checks.iter().find(|known| known.oid == check.oid);
        !check.no_inherit && known.is_some_and(|known| known.name != check.name)
    };
    if let Some(check) = after.checks.iter().find(is_renamed) {
        let known = before.checks.iter().find(|known| known.oid == check.oid);
        let name = known.map_or(&check.name, |known| &known.name);
        return invalid(&format!(
            "inherited constraint \"{name}\" must be renamed in child tables too"
        ));
    }

    // A child has all checks of its parent, too.
    let is_new = |check: &&Check| !before.checks.iter().any(|known| known.oid == check.oid);
    if after.checks.iter().filter(is_new).any(|check| !check.no_inherit) {
        return invalid("constraint must be added to child tables too");
    }

    // A partition cannot have what the partitioned table is without.
    let is_kept = |check: &Check| after.checks.iter().any(|now| now.oid == check.oid);
    let loses_check = before.checks.iter().any(|check| !check.no_inherit && !is_kept(check));
    let loses_values = after.columns.iter().any(|column| {
        let was_not_null = before.column(column.id).is_some_and(|old| old.is_not_null);
        was_not_null && !column.is_not_null && !column.is_dropped
    });
    if after.is_partitioned() && (loses_check || loses_values) {
        let message =
            "cannot remove constraint from only the partitioned table when partitions exist";
        return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
            .with_hint("Do not specify the ONLY keyword."));
    }

    check_only_columns(before, after)
}

fn check_only_columns(before: &Table, after: &Table) -> SqlResult<()> {
    let invalid = |message: &str| Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));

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
