//! How strongly writes lock their rows.

use base::api::lock::LockStrength;
use schema::Table;
use schema::descriptor::IndexColumn;

/// How an UPDATE locks rows, by the positions of the columns that it sets: foreign keys of others may
/// rest on rows whose keys stay.
pub fn update_strength(table: &Table, assigned: &[usize]) -> LockStrength {
    let is_assigned =
        |key: &IndexColumn| assigned.iter().any(|at| table.columns[*at].id == key.column);
    let changes_key = referable_columns(table).any(is_assigned);
    if changes_key { LockStrength::Exclusive } else { LockStrength::NoKeyExclusive }
}

/// The columns of all keys that a foreign key may refer to.
fn referable_columns(table: &Table) -> impl Iterator<Item = &IndexColumn> {
    // A foreign key may refer to the primary key or to one of these.
    let indexes = table
        .secondary_indexes()
        .filter(|index| (index.is_unique || index.has_period) && index.predicate.is_none());
    table.key.iter().chain(indexes.flat_map(|index| &index.columns))
}
