//! Keys that hold values of `regclass` and its kin, in a database that is restored or copied under new OIDs.
//!
//! **The new key follows from the old key alone, and no two keys become one.** So a deletion in an incremental layer,
//! which has no value, finds its row, and no row overwrites another.

use base::codec::{CodecError, Direction, KeyReader};
use base::layout::{PRIMARY_INDEX, split_key};
use catalog::descriptor::{ColumnId, IndexColumn, PartitionStrategy};
use catalog::record::record;
use catalog::{CatalogSnapshot, Descriptor, Oid, Table, UnknownFields};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::extension::quantizer::Quantizer;
use types::{BUILT_IN_MAX, Datum, DefinitionKind, SqlError, SqlResult, SqlType, oid};

/// How the keys of one index are read, up to the last column that names objects.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeyLayout {
    index: u16,
    /// Bytes in front of the search key or the columns.
    skipped: u32,
    has_search_key: bool,
    /// Built-in types with the same key encoding: the process does not know the types of a backup.
    columns: Vec<(Oid, Direction)>,
    unknown: UnknownFields,
}
record!(KeyLayout { 1: index, 2: skipped, 3: has_search_key, 4: columns });

impl KeyLayout {
    /// One for each index with one of `references` in its keys. Fails if the table cannot get new OIDs.
    pub fn of(
        catalog: &CatalogSnapshot,
        table: &Table,
        references: &[ColumnId],
    ) -> SqlResult<Vec<KeyLayout>> {
        let is_reference = |key: &IndexColumn| references.contains(&key.column);
        check_partition_key(catalog, table, references)?;

        let mut all =
            vec![(KeyLayout { index: PRIMARY_INDEX, ..KeyLayout::default() }, Vec::new())];
        for index in table.indexes.iter().filter(|own| own.id != PRIMARY_INDEX && own.is_stored()) {
            let (mut layout, mut keys) =
                (KeyLayout { index: index.id, ..KeyLayout::default() }, Vec::new());
            if !index.has_search_keys {
                keys.extend_from_slice(&index.columns);
            } else if index.columns.iter().any(is_reference) {
                return Err(refusal(table, &format!("a {} index", index.method.name())));
            } else if let Some(quantizer) = Quantizer::of(&index.quantizer) {
                layout.skipped = (1 + size_of::<u16>() + quantizer.code_bytes()) as u32;
            } else {
                (layout.skipped, layout.has_search_key) = (1, true);
            }
            all.push((layout, keys));
        }

        let mut layouts = Vec::new();
        for (mut layout, mut keys) in all {
            keys.extend_from_slice(&table.key);
            let Some(last) = keys.iter().rposition(is_reference) else { continue };
            for key in &keys[..=last] {
                let ty = key_type(catalog, table, key)
                    .ok_or_else(|| refusal(table, "an index with a user-defined type"))?;
                layout.columns.push((ty, key.direction));
            }
            layouts.push(layout);
        }
        Ok(layouts)
    }

    /// A key of the table with these layouts, in which objects have the OIDs that `number` gives.
    pub fn renumber(
        layouts: &[KeyLayout],
        key: &[u8],
        number: &dyn Fn(Oid) -> Oid,
    ) -> Result<Vec<u8>, CodecError> {
        let (_, index, rest) = split_key(key).ok_or(CodecError("key: it ends early"))?;
        let Some(layout) = layouts.iter().find(|own| own.index == index) else {
            return Ok(key.to_vec());
        };
        let rest = rest.get(layout.skipped as usize..).ok_or(CodecError("key: it ends early"))?;
        let mut reader = KeyReader::new(rest);
        if layout.has_search_key {
            reader.bytes()?;
        }

        let (mut out, mut copied) = (Vec::with_capacity(key.len()), 0);
        for &(ty, direction) in &layout.columns {
            // A unique entry ends before the key of its row.
            if reader.rest().is_empty() {
                break;
            }
            let start = key.len() - reader.rest().len();
            let mut value = types::key::read(SqlType::new(ty), direction, &mut reader)?;
            if names_objects(ty) {
                renumber_value(&mut value, number);
                out.extend_from_slice(&key[copied..start]);
                types::key::put(&value, SqlType::new(ty), direction, &mut out);
                copied = key.len() - reader.rest().len();
            }
        }
        out.extend_from_slice(&key[copied..]);
        Ok(out)
    }
}

/// The pairs that make a permutation of `numbers`, ascending. A value whose object is gone may equal the new OID of
/// another object, and gets an OID that has become free.
pub fn displaced_oids(numbers: &BTreeMap<Oid, Oid>) -> Vec<(Oid, Oid)> {
    let former: BTreeMap<Oid, Oid> = numbers.iter().map(|(old, new)| (*new, *old)).collect();
    let mut pairs = Vec::new();
    for &taken in former.keys().filter(|new| !numbers.contains_key(*new)) {
        let mut free = taken;
        while let Some(old) = former.get(&free) {
            free = *old;
        }
        pairs.push((taken, free));
    }
    pairs
}

fn renumber_value(value: &mut Datum, number: &dyn Fn(Oid) -> Oid) {
    match value {
        Datum::Oid(object) => *object = number(*object),
        Datum::Array(array) => {
            Arc::make_mut(array).values.iter_mut().for_each(|item| renumber_value(item, number))
        }
        _ => {}
    }
}

fn names_objects(ty: Oid) -> bool {
    ty <= BUILT_IN_MAX && types::is_reg(types::element_of(ty).unwrap_or(ty))
}

/// The type as which a key column is read, if there is one.
fn key_type(catalog: &CatalogSnapshot, table: &Table, key: &IndexColumn) -> Option<Oid> {
    let ty = built_in_type(catalog, table.column(key.column)?.ty.oid)?;
    let Some(rules) = key.rules() else { return Some(ty) };
    let is_text = matches!(ty, oid::TEXT | oid::VARCHAR | oid::BPCHAR | oid::NAME | oid::CITEXT);
    is_text.then(|| if rules.is_deterministic() { rules.sql_type().oid } else { oid::BYTEA })
}

fn built_in_type(catalog: &CatalogSnapshot, ty: Oid) -> Option<Oid> {
    if ty <= BUILT_IN_MAX {
        return Some(ty);
    }
    let Descriptor::Type(own) = catalog.object_with(ty)? else { return None };
    let definition = catalog.definition(own);
    if ty == definition.array_oid {
        return None;
    }
    match definition.kind {
        DefinitionKind::Domain(domain) => built_in_type(catalog, domain.base.oid),
        DefinitionKind::Enum(_) => Some(oid::BYTEA),
        _ => None,
    }
}

/// Rows stay in their partitions, but a new OID has another hash. It may also pass a bound, and escape a unique index.
fn check_partition_key(
    catalog: &CatalogSnapshot,
    table: &Table,
    references: &[ColumnId],
) -> SqlResult<()> {
    let Some(key) = &table.partition_key else { return Ok(()) };
    let is_unsafe = key.strategy == PartitionStrategy::Hash
        || key.strategy == PartitionStrategy::Range && table.first_indexed(references).is_some();
    let mut parts = key.parts.iter().filter_map(|part| built_in_type(catalog, part.ty.oid));
    if is_unsafe && parts.any(names_objects) {
        return Err(refusal(table, "its partition key"));
    }
    Ok(())
}

fn refusal(table: &Table, place: &str) -> SqlError {
    SqlError::not_supported(format!(
        "table \"{}\" names objects in {place}: use pg_dump, or restore a backup into a new cluster",
        table.name
    ))
}
