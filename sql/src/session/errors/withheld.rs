//! What an error does not tell to a role that may not read the table.

use crate::session::view::SessionView;
use catalog::acl::right;
use catalog::{Relation, Table};
use types::{SqlError, SqlState, sqlstate};

/// What a broken constraint says of a row is told only to roles that may read all of the table.
pub(crate) fn without_values(mut error: SqlError, view: &SessionView) -> SqlError {
    const CODES: [SqlState; 4] = [
        sqlstate::NOT_NULL_VIOLATION,
        sqlstate::CHECK_VIOLATION,
        sqlstate::UNIQUE_VIOLATION,
        sqlstate::EXCLUSION_VIOLATION,
    ];

    // The detail of an error from RAISE is what the code says, not the values of a row.
    let tells = error.detail.is_some() && !error.is_raised && CODES.contains(&error.code);
    if view.is_superuser || !tells || reads_all(&error, view) {
        return error;
    }

    error.detail = None;
    error
}

/// Whether the role may read all of the table that an error is about.
fn reads_all(error: &SqlError, view: &SessionView) -> bool {
    // An error that names no table tells nothing of its rows.
    let (Some(schema), Some(table)) = (&error.schema, &error.table) else { return true };
    let schema = view.schema_named(schema);
    let mut next = schema.and_then(|schema| view.catalog.relation(schema.oid, table)).cloned();

    // Who may read a partitioned table reads the partition's rows through it.
    while let Some(Relation::Table(table)) = next {
        if may_read(view, &table) {
            return true;
        }
        let above = table.parents.first().filter(|_| table.is_partition());
        next = above.and_then(|above| view.catalog.relation_by_oid(*above));
    }
    false
}

/// Whether the role may read every row of this very table.
fn may_read(view: &SessionView, table: &Table) -> bool {
    let object = view.catalog.object(table.oid);
    let held = object.is_some_and(|object| view.held(view.current(), object, right::SELECT) != 0);

    // A policy may hide the row from the role.
    held && !view.is_filtered(table, view.current())
}
