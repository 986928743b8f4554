//! What a change of a definition means to a query that reads rows from before it, or from after it.

use base::layout::PRIMARY_INDEX;
use catalog::{Column, Descriptor, Index, Oid, Table, View};
use std::collections::BTreeSet;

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

/// True if a query that has run under `old` gives the same answer under `new`, at the same snapshot. As in PostgreSQL, a table
/// may gain children, unless `may_lose_rows` holds of an old one.
pub(super) fn keeps_meaning(
    old: &Descriptor,
    new: &Descriptor,
    may_lose_rows: impl Fn(&Oid) -> bool,
) -> bool {
    let (Descriptor::Table(old), Descriptor::Table(new)) = (old, new) else {
        return has_same_meaning(old, new);
    };
    has_same_shape(old, new)
        && (old.children == new.children
            || !has_lost_child(old, new) && !old.children.iter().any(may_lose_rows))
}

/// Names, columns and row security.
pub(super) fn has_same_shape(one: &Table, other: &Table) -> bool {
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

fn has_lost_child(old: &Table, new: &Table) -> bool {
    let children: BTreeSet<&Oid> = new.children.iter().collect();
    old.children.iter().any(|child| !children.contains(child))
}

/// True if the rows that were written under `then` are not where `now` looks for them, or mean something else there. Other
/// changes hold at once for a transaction that has not used the table, as in PostgreSQL.
pub(crate) fn misreads(then: &Table, now: &Table) -> bool {
    let is_replaced =
        |own: &Column| now.column_named(&own.name).is_some_and(|named| named.id != own.id);
    let is_less_secure = !now.row_security || then.force_row_security && !now.force_row_security;

    // As in PostgreSQL, TRUNCATE empties a table for older snapshots too.
    now.truncations <= then.truncations
        && (now.storage_id != then.storage_id
            || then.visible_columns().any(is_replaced)
            || then.row_security && is_less_secure)
        || has_lost_child(then, now)
        || then.bound.is_some() && now.bound.is_some() && then.bound != now.bound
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
