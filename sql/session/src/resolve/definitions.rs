//! What a change of a definition means to a query that reads rows from before it, or from after it.

use base::layout::PRIMARY_INDEX;
use catalog::{Column, Descriptor, Index, Table, View};

/// True if queries give the same answers under both. Privileges do not count: those of now always hold.
pub fn has_same_meaning(one: &Descriptor, other: &Descriptor) -> bool {
    match (one, other) {
        (Descriptor::Table(one), Descriptor::Table(other)) => {
            has_same_shape(one, other)
                && (&one.children, &one.bound) == (&other.children, &other.bound)
        }
        (Descriptor::View(one), Descriptor::View(other)) => is_same_view(one, other),
        (Descriptor::Function(one), Descriptor::Function(other)) => {
            (&one.body, &one.settings, one.is_strict, one.is_security_definer)
                == (&other.body, &other.settings, other.is_strict, other.is_security_definer)
        }
        _ => true,
    }
}

/// Names, columns and row security.
pub fn has_same_shape(one: &Table, other: &Table) -> bool {
    is_projection_of(one, other) && one.visible_columns().count() == other.visible_columns().count()
}

/// The same, except that the second may have more columns at its end.
pub(crate) fn is_projection_of(one: &Table, other: &Table) -> bool {
    fn column(own: &Column) -> impl PartialEq {
        (
            own.id,
            &own.name,
            own.ty,
            own.collation,
            own.generated.as_ref().filter(|_| own.is_virtual),
        )
    }
    let first = other.visible_columns().take(one.visible_columns().count());

    (one.schema, &one.name) == (other.schema, &other.name)
        && one.visible_columns().map(column).eq(first.map(column))
        && one.row_security == other.row_security
        && (!one.row_security
            || (one.force_row_security, &one.policies)
                == (other.force_row_security, &other.policies))
}

fn is_same_view(one: &View, other: &View) -> bool {
    (one.schema, &one.name, &one.query) == (other.schema, &other.name, &other.query)
        && (&one.sources, &one.options) == (&other.sources, &other.options)
        && one.columns.iter().map(|own| &own.name).eq(other.columns.iter().map(|own| &own.name))
}

/// True if the rows that were written under `then` are not where `now` looks for them. TRUNCATE does not count: as in PostgreSQL,
/// it empties a table for older snapshots too.
pub(crate) fn is_rewritten(then: &Table, now: &Table) -> bool {
    now.storage_id != then.storage_id && now.truncations <= then.truncations
}

/// True if another column has taken a name since. A migration has filled it, which the older rows do not show.
pub(crate) fn has_replaced_column(then: &Table, now: &Table) -> bool {
    let is_replaced =
        |own: &Column| now.column_named(&own.name).is_some_and(|named| named.id != own.id);
    then.visible_columns().any(is_replaced)
}

/// True if all that a plan can read of a table is complete under another descriptor of it.
pub fn has_storage_of(other: &Table, planned: &Table) -> bool {
    other.storage_id == planned.storage_id
        && (planned.has_former_key || !other.has_former_key)
        && !planned.indexes.iter().any(|index| is_missing_in(other, index))
}

pub(super) fn is_missing_in(other: &Table, index: &Index) -> bool {
    index.id != PRIMARY_INDEX
        && index.is_readable()
        && !other.index(index.id).is_some_and(Index::is_readable)
}

/// True if the planner takes a column to have no NULL, while the rows under another descriptor may have one.
pub(crate) fn may_be_null_in(other: &Table, column: &Column) -> bool {
    column.is_not_null
        && column.is_visible()
        && !other.column(column.id).map_or(column.missing.is_some(), |own| own.is_not_null)
}
