//! Keys and values that foreign keys compare.

use crate::errors::shown;
use base::{Key, layout};
use schema::RowEncoder;
use schema::descriptor::{ColumnId, Index, IndexColumn, Table};
use schema::key_comparison::{KeyComparison, Referencing};
use types::collation::Rules;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, base_type, compare};

/// `(a, b)=(1, 2)`, for details of errors.
pub(super) fn shown_values(
    table: &Table,
    columns: &[u32],
    values: &[Datum],
    settings: &Settings,
) -> String {
    let mut names = Vec::with_capacity(columns.len());
    let mut texts = Vec::with_capacity(columns.len());
    for (id, value) in columns.iter().zip(values) {
        if let Some(column) = table.column(*id) {
            names.push(column.name.clone());
            texts.push(shown(value, column.ty, settings));
        }
    }
    format!("({})=({})", names.join(", "), texts.join(", "))
}

/// The values of some columns in a row by position.
pub(super) fn values_of(table: &Table, columns: &[u32], row: &[Datum]) -> Vec<Datum> {
    let value = |id: &u32| table.position(*id).map_or(Datum::Null, |p| row[p].clone());
    columns.iter().map(value).collect()
}

/// Whether a row has these values in some columns.
pub(super) fn has_values(table: &Table, columns: &[u32], row: &[Datum], values: &[Datum]) -> bool {
    same(&values_of(table, columns, row), values)
}

/// The key by which a later check finds a written row. `unchanged`: the version that it replaces, if the constraint sees
/// no difference. Then no check is due, unless the row has moved: a pending one would not find it any more.
pub(super) fn key_to_check(
    encoder: &mut RowEncoder,
    table: &Table,
    unchanged: Option<&[Datum]>,
    row: &[Datum],
) -> SqlResult<Option<Key>> {
    let key = encoder.row_key(table, row)?;
    let old = unchanged.map(|old| encoder.row_key(table, old)).transpose()?;
    Ok(Some(key).filter(|key| old.as_ref() != Some(key)))
}

/// The columns of an index.
pub(super) fn key_columns(index: &Index) -> Vec<u32> {
    index.columns.iter().map(|key| key.column).collect()
}

/// What the entries of a key begin with. There may be values for the first columns only.
pub(super) fn prefix(table: &Table, index: &Index, values: &[Datum]) -> SqlResult<Vec<u8>> {
    let mut out = layout::index_prefix(table.storage_id, index.id);
    schema::layout::put_key_prefix(table, &index.columns, values, &mut out)?;
    Ok(out)
}

/// The key of a row, or of its entry in a unique index, by the values of referenced columns.
pub(super) fn referenced_key(
    parent: &Table,
    referenced: &[ColumnId],
    values: &[Datum],
) -> SqlResult<Key> {
    let mut ordered = Vec::new();
    let (index, columns) = referenced_index(parent, referenced, values, &mut ordered)?;
    let mut out = layout::index_prefix(parent.storage_id, index);
    schema::layout::put_key_prefix(parent, columns, &ordered, &mut out)?;
    Ok(out.into())
}

/// That index with its columns. `ordered` gets the values in their order: a foreign key may name them in another one.
pub(super) fn referenced_index<'t>(
    parent: &'t Table,
    referenced: &[ColumnId],
    values: &[Datum],
    ordered: &mut Vec<Datum>,
) -> SqlResult<(u16, &'t [IndexColumn])> {
    let (index, columns) = parent.locked_index(referenced).ok_or_else(|| {
        SqlError::internal(format!("no unique index of \"{}\" is referenced", parent.name))
    })?;
    let place = |key: &IndexColumn| referenced.iter().position(|id| *id == key.column);
    ordered.clear();
    ordered.extend(columns.iter().filter_map(place).map(|at| values[at].clone()));
    Ok((index, columns))
}

/// For each referenced column, the nondeterministic collation by which its unique index tells equal keys.
pub(super) fn equality_rules((parent, referenced): (&Table, &[ColumnId])) -> Vec<Option<Rules>> {
    let index = parent.locked_index(referenced);
    let rules = |id: &ColumnId| index?.1.iter().find(|key| key.column == *id)?.rules();

    // Without such a collation this is empty, which takes no memory.
    let all = referenced.iter().map(|id| rules(id).filter(|own| !own.is_deterministic()));
    if all.clone().any(|own| own.is_some()) { all.collect() } else { Vec::new() }
}

/// A table with its columns of a foreign key.
pub(super) type KeyColumns<'a> = (&'a Table, &'a [ColumnId]);

fn comparisons<'a>(
    (parent, referenced): KeyColumns<'a>,
    (child, columns): KeyColumns<'a>,
) -> impl Iterator<Item = KeyComparison> + 'a {
    let pairs = columns.iter().zip(referenced);
    pairs.map(|(own, other)| KeyComparison::new(type_of(child, *own), type_of(parent, *other)))
}

/// Puts the referenced values that equal some referencing ones into `out`. False if there are none: no `date` equals a
/// `timestamp` at noon.
pub(super) fn equal_referenced<'v>(
    (referenced, own): (KeyColumns<'_>, KeyColumns<'_>),
    values: impl Iterator<Item = &'v Datum>,
    settings: &Settings,
    out: &mut Vec<Datum>,
) -> SqlResult<bool> {
    out.clear();
    for (comparison, value) in comparisons(referenced, own).zip(values) {
        let Some(equal) = comparison.referenced(value, settings)? else { return Ok(false) };
        out.push(equal);
    }
    Ok(true)
}

/// The reverse: no row refers to 2.5 with an integer, and many texts refer to one `char(4)`.
pub(super) fn referring_values(
    referenced: KeyColumns<'_>,
    own: KeyColumns<'_>,
    values: &[Datum],
    settings: &Settings,
) -> Referencing<Vec<Datum>> {
    let mut out = Vec::with_capacity(own.1.len());
    for (comparison, value) in comparisons(referenced, own).zip(values) {
        match comparison.referencing(value, settings) {
            Referencing::None => return Referencing::None,
            Referencing::Only(equal) => out.push(equal),
            Referencing::Unknown => return Referencing::Unknown,
        }
    }
    Referencing::Only(out)
}

/// A key at which a table never has a row. Row ids begin above the lowest number, and other keys have no NULLs.
pub(super) fn absent_key(table: &Table) -> SqlResult<Key> {
    let first = table.row_id().map_or(Datum::Null, |_| Datum::Int8(i64::MIN));
    let mut out = layout::index_prefix(table.storage_id, layout::PRIMARY_INDEX);
    schema::layout::put_key_prefix(table, &table.key, &vec![first; table.key.len()], &mut out)?;
    Ok(out.into())
}

/// The type of a column's values, whatever their length or their domain.
pub(super) fn type_of(table: &Table, column: ColumnId) -> SqlType {
    let ty = table.column(column).map_or(SqlType::UNKNOWN, |column| column.ty);
    SqlType::new(base_type(ty).oid)
}

/// Whether two keys are the same to the rows that reference them.
pub(super) fn same(a: &[Datum], b: &[Datum]) -> bool {
    a.iter().zip(b).all(|(x, y)| match (x, y) {
        (Datum::Null, Datum::Null) => true,
        (Datum::Null, _) | (_, Datum::Null) => false,
        _ => compare::eq(x, y),
    })
}

/// The same, and there is no difference to see: rows follow a key that changes from 1.0 to 1.00.
pub(super) fn looks_same(a: &[Datum], b: &[Datum]) -> bool {
    let stored = |values: &[Datum]| types::tuple::encode((1..).zip(values));
    same(a, b) && stored(a) == stored(b)
}
