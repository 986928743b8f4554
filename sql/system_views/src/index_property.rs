//! `pg_index_has_property` and `pg_index_column_has_property`: what B-trees can do.

use base::codec::Direction;
use catalog::Oid;
use sql::resolve::statement_context::StatementContext;

/// A property of an index; `None` for other names and other relations.
pub(super) fn of_index(view: &StatementContext, index: Oid, property: &str) -> Option<bool> {
    view.catalog.index(index)?;
    let known = ["clusterable", "index_scan", "bitmap_scan", "backward_scan"];
    known.contains(&&*property.to_ascii_lowercase()).then_some(true)
}

/// A property of a column by its number, from 1 on. Columns behind INCLUDE have no order.
pub(super) fn of_column(
    view: &StatementContext,
    index: Oid,
    number: i64,
    property: &str,
) -> Option<bool> {
    let (_, index) = view.catalog.index(index)?;
    let at = usize::try_from(number).ok()?.checked_sub(1)?;
    let key = index.columns.get(at);

    // Columns behind INCLUDE count as well.
    if at >= index.columns.len() + index.include.len() {
        return None;
    }
    let is_descending = key.map(|key| key.direction == Direction::Desc);

    // NULL counts as the largest value, so it comes first in a descending order.
    let has_nulls_first = key.map(|key| (key.direction == Direction::Desc) != key.has_nulls_apart);

    match property.to_ascii_lowercase().as_str() {
        "asc" => is_descending.map(|descending| !descending),
        "desc" => is_descending,
        "nulls_first" => has_nulls_first,
        "nulls_last" => has_nulls_first.map(|first| !first),
        "orderable" => Some(key.is_some()),
        "distance_orderable" => Some(false),
        "returnable" => Some(true),
        "search_array" | "search_nulls" => key.map(|_| true),
        _ => None,
    }
}
