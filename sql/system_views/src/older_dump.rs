//! The catalog of version 15 cannot say everything about a column. pg_dump is warned of what its dump will change.

use catalog::{Column, NotNullSyntax, Table};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use types::{Severity, SqlError, sqlstate};

/// Called when the definition of a column is read.
pub(crate) fn warn_of_changes(view: &StatementContext, table: &Table, column: &Column) {
    let is_usual = column.generated.is_none()
        && column.not_null.syntax != NotNullSyntax::Constraint
        && !column.not_null.no_inherit;
    if is_usual
        || view.version.is_18()
        || view.shared.guc.lock().get("application_name") != Some("pg_dump")
    {
        return;
    }

    let not_null = &column.not_null;
    let changes = [
        (column.is_virtual, "as a stored generated column"),
        (overrides_expression(view, table, column), "with the generation expression of its parent"),
        (not_null.is_not_valid, "with a check in place of its not-null constraint"),
        (column.is_not_null && not_null.no_inherit, "without NO INHERIT"),
        (
            column.is_not_null
                && not_null.syntax == NotNullSyntax::Constraint
                && !not_null.name.is_empty(),
            "without the name of its not-null constraint",
        ),
    ];
    for (_, how) in changes.into_iter().filter(|(applies, _)| *applies) {
        let message =
            format!("column \"{}\" of table \"{}\" is dumped {how}", column.name, table.name);
        let warning = SqlError::new(sqlstate::WARNING, message)
            .with_hint("Use pg_dump 18 with sharddb.postgres_version = 18.");
        view.shared.notices.lock().push(warning.with_severity(Severity::Warning));
    }
}

/// Partitions are dumped with all of their columns, but other children are not.
fn overrides_expression(view: &StatementContext, table: &Table, column: &Column) -> bool {
    let printed = |table: &Table| {
        Some(expression(
            view,
            table.column_named(&column.name)?.generated.as_ref()?,
            Some(table),
            false,
        ))
    };
    let mut above = table.parents.iter().filter_map(|oid| printed(view.catalog.table(*oid)?));
    !table.is_partition() && above.any(|text| Some(text) != printed(table))
}
