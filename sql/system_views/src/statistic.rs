//! `pg_stat_get_numscans` and its kin: each reads one cell of a view ([`functions::cumulative`]).

use crate::shape::shapes;
use crate::{ScanRequest, rows};
use catalog::{PG_CATALOG, Table};
use functions::cumulative::cells_of;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, PostgresVersion, SqlResult};

/// NULL if no view has a row for the object.
pub(crate) async fn call(
    view: &StatementContext,
    function: &str,
    object: Option<&Datum>,
) -> SqlResult<Datum> {
    for (source, column) in cells_of(function) {
        let Some((table, column)) = find(view, source.name, column) else { continue };
        let key = source.key.and_then(|key| position(table, key)).zip(object);
        let equal: Vec<_> =
            key.map(|(at, object)| (at, vec![object.clone()])).into_iter().collect();
        let columns = [column];
        let wanted =
            ScanRequest { columns: &columns, equal: &equal, ignores_duplicates: false, table };
        if let Some(value) = rows(view, &wanted).await?.into_iter().flatten().next() {
            return Ok(value);
        }
    }

    // Callers add a table's own count, that of bitmap scans, to those of its indexes. Here the indexes have all of it.
    let is_table = matches!(object, Some(Datum::Oid(oid)) if view.catalog.table(*oid).is_some());
    let is_in_indexes = is_table && function == "pg_stat_get_tuples_fetched";
    Ok(if is_in_indexes { Datum::Int8(0) } else { Datum::Null })
}

/// A view and the position of its column. A function of one version can be called under the other, which lacks its column.
fn find(view: &StatementContext, name: &str, column: &str) -> Option<(&'static Table, usize)> {
    [view.version].into_iter().chain(PostgresVersion::ALL).find_map(|version| {
        let mut tables = shapes(version).values().map(|shape| &*shape.table);
        let table = tables.find(|table| table.schema == PG_CATALOG && table.name == name)?;
        Some((table, position(table, column)?))
    })
}

fn position(table: &Table, column: &str) -> Option<usize> {
    table.columns.iter().position(|own| own.name == column)
}
