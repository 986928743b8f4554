//! Before the first row of COPY FROM: whether it may write into the table, and whether it can do so
//! directly.

use super::super::direct::Direct;
use super::Way;
use crate::access::Needs;
use crate::session::misplaced::read_only;
use crate::session::shared::Shared;
use crate::session::transaction::Transaction;
use crate::session::view::SessionView;
use crate::session::{internal, pins};
use catalog::{Column, Index, Oid, Table};
use plan::CatalogView;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

pub(super) fn check_allowed(
    shared: &Shared,
    tx: &Transaction,
    view: &Arc<SessionView>,
    (table, positions): (&Arc<Table>, &[usize]),
) -> SqlResult<()> {
    view.check_needs(&Needs::inserting(table.oid, positions))?;
    if view.policies(table, None)?.is_some() {
        let message = "COPY FROM not supported with row-level security";
        let error = SqlError::not_supported(message);
        return Err(error.with_hint("Use INSERT statements instead."));
    }
    // As in PostgreSQL, a read-only transaction may write to temporary tables.
    if tx.is_read_only && !pins::is_own_temporary(shared, &view.catalog, table) {
        return Err(read_only("COPY FROM"));
    }
    Ok(())
}

/// Triggers see all rows as one statement's, and a row may refer to one that comes later in the data.
pub(super) fn needs_one_statement(table: &Table) -> bool {
    table.triggers.iter().any(|trigger| trigger.on_insert)
        || table.foreign_keys.iter().any(|key| key.references == table.oid)
}

/// An INSERT plan checks or computes something for each row.
fn needs_plan(table: &Table) -> bool {
    let has_conditions =
        |index: &Index| index.predicate.is_some() || index.is_deferrable || index.is_exclusion();
    !table.checks.is_empty()
        || table.is_partitioned()
        || table.is_partition()
        || !table.foreign_keys.is_empty()
        || table.indexes.iter().any(has_conditions)
        || table.columns.iter().any(|column| column.generated.is_some())
}

/// The direct way, if nothing has to be computed for a row but defaults that are the same for all.
pub(super) async fn direct(
    shared: &Arc<Shared>,
    tx: &mut Transaction,
    view: &Arc<SessionView>,
    table: &Arc<Table>,
    positions: &[usize],
) -> SqlResult<Option<Way>> {
    // `None` makes the caller plan an INSERT.
    if needs_plan(table) {
        return Ok(None);
    }

    let mut template = vec![Datum::Null; table.columns.len()];
    let mut sequences = Vec::new();
    for (position, column) in table.columns.iter().enumerate() {
        if positions.contains(&position) || !column.is_visible() {
            continue;
        }

        // The next value of the column's own sequence is taken without evaluating the default.
        match (&column.default, own_sequence(column)) {
            (_, Some(sequence)) => sequences.push((position, sequence)),
            // The domain says what is there without a value.
            (None, None) if types::domain_of(column.ty.oid).is_some() => return Ok(None),
            (None, None) => {}
            (Some(default), None) if crate::ddl::is_volatile(default, &view.catalog) => {
                return Ok(None);
            }
            // A default without volatile functions is the same for all rows, so it is computed
            // once.
            (Some(default), None) => {
                template[position] =
                    internal::value_in_column(shared, tx, view, default, column.ty).await?;
            }
        }
    }
    Ok(Some(Way::Direct(Box::new(Direct::new(shared, tx, table, template, sequences)))))
}

/// The sequence of a column, if its next value is the default.
fn own_sequence(column: &Column) -> Option<Oid> {
    column.sequence.filter(|sequence| {
        column.identity.is_some()
            || column.default.as_deref() == Some(&crate::ddl::next_value_of(*sequence))
    })
}
