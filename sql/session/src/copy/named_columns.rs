//! The table that COPY names, and its columns.

use crate::common::missing::missing_column;
use crate::common::names::{fold, qualified};
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use catalog::{Column, Relation, Table, TableKind};
use grammar::ast::{Ident, ObjectName};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

pub(super) fn find_table(
    shared: &SessionState,
    view: &StatementContext,
    name: &ObjectName,
) -> SqlResult<Arc<Table>> {
    let (schema, relation) = qualified(name, &shared.database_name)?;
    let wrong = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));

    match view.find(schema.as_deref(), &relation) {
        Some(Relation::Table(table)) if table.materialized.is_some() => {
            wrong(format!("cannot copy to materialized view \"{relation}\""))
        }
        Some(Relation::Table(table)) if table.is_foreign() => Err(binder::foreign_write(table)),
        Some(Relation::Table(table)) if table.kind != TableKind::Virtual => Ok(table.clone()),
        Some(Relation::View(_)) => {
            let message = format!("cannot copy to view \"{relation}\"");
            let hint = "To enable copying to a view, provide an INSTEAD OF INSERT trigger.";
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_hint(hint))
        }
        Some(Relation::Sequence(_)) => wrong(format!("cannot copy to sequence \"{relation}\"")),
        Some(Relation::Index(..)) => wrong(format!("\"{relation}\" is an index")),
        Some(_) => wrong(format!("cannot copy to \"{relation}\"")),
        None => Err(crate::common::missing::missing_relation(schema.as_deref(), &relation)),
    }
}

/// Positions of the named columns, or of all visible ones.
pub(super) fn positions(table: &Table, columns: &[Ident]) -> SqlResult<Vec<usize>> {
    if columns.is_empty() {
        return Ok(loadable(table).collect());
    }

    // The data has its fields in this order, whatever the order in the table.
    let mut out = Vec::with_capacity(columns.len());
    for ident in columns {
        let name = fold(ident);
        let column = table.column_named(&name).ok_or_else(|| missing_column(&name, &table.name))?;
        if column.generated.is_some() {
            let message = format!("column \"{name}\" is a generated column");
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
                .with_detail("Generated columns cannot be used in COPY."));
        }
        let position = table.position(column.id).unwrap_or_default();
        if out.contains(&position) {
            return Err(SqlError::new(
                sqlstate::DUPLICATE_COLUMN,
                format!("column \"{name}\" specified more than once"),
            ));
        }
        out.push(position);
    }
    Ok(out)
}

/// Positions of all columns that the data may have.
pub(super) fn loadable(table: &Table) -> impl Iterator<Item = usize> {
    // The server computes generated columns itself.
    let is_loadable = |column: &Column| column.is_visible() && column.generated.is_none();
    (0..table.columns.len()).filter(move |at| is_loadable(&table.columns[*at]))
}

/// `a, "B"`: the columns at these positions, as a statement names them.
pub(super) fn name_list(table: &Table, positions: &[usize]) -> String {
    let names = positions.iter().map(|at| quote::identifier(&table.columns[*at].name));
    names.collect::<Vec<_>>().join(", ")
}
