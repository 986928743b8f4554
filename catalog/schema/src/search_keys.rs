//! The entries of GIN, GiST, SP-GiST, bloom and some BRIN indexes: one for each search key in a row's columns.
//!
//! ```text
//! key    prefix(storage id, id) | place of the column (u8) | search key | key columns of the row
//! value  nothing
//! ```
//!
//! What the search keys of a value are, and which ones a condition asks for, is known to
//! [`types::gin`]. NULL has none. An index of vectors has one entry for a row, with a list and a code in the place of a search key
//! ([`types::extension::quantizer`]).

use crate::descriptor::{Index, IndexMethod, Table};
use crate::layout::{IndexEntry, check_key, position, put_columns};
use base::codec::{KeyReader, put_bytes};
use base::{Key, Span, layout};
use bytes::Bytes;
use types::extension::quantizer::Quantizer;
use types::gin::{self, Class};
use types::{Datum, SqlResult, SqlType};

/// The operator class of a column of a GIN index, by its place there, and the column's type.
pub fn class(
    table: &Table,
    index: &Index,
    place: usize,
) -> SqlResult<(&'static dyn Class, SqlType)> {
    let ty = table.columns[position(table, index.columns[place].column)?].ty;
    if index.has_unicode_trigrams && gin::is_of_trigrams(index.class(place)) {
        return Ok((&gin::trigram::Trigrams::Unicode, ty));
    }
    let of = if index.method.is_tree() || index.method == IndexMethod::Brin {
        gin::tree_class
    } else {
        gin::class
    };
    let class = of(index.class(place), ty);
    Ok((class.with_sized_keys().filter(|_| index.has_sized_keys).unwrap_or(class), ty))
}

/// Gives the keys of all entries of a row, each once.
pub(crate) fn put(
    table: &Table,
    index: &Index,
    row: &[Datum],
    mut take: impl FnMut(&[u8]),
) -> SqlResult<()> {
    // Each entry ends with the key of its row, which leads a search there.
    let mut row_key = Vec::new();
    put_columns(table, &table.key, row, &mut row_key)?;

    let mut found = Vec::new();
    let mut out = Vec::new();
    for (place, column) in index.columns.iter().enumerate() {
        let value = &row[position(table, column.column)?];

        // No operator of a GIN index is true for NULL, so no search needs an entry.
        if matches!(value, Datum::Null) {
            continue;
        }
        let (class, ty) = class(table, index, place)?;
        if let Some(quantizer) = Quantizer::of(&index.quantizer) {
            put_start(table, index, place, &mut out);
            quantizer.put_entry(value, ty, &mut out)?;
            out.extend_from_slice(&row_key);
            check_key(&out, &index.name)?;
            take(&out);
            continue;
        }

        class.keys(value, ty, &mut found);

        // A value may have the same key twice, as the array `{1,1}` does.
        found.sort_unstable();
        found.dedup();

        out.clear();
        put_start(table, index, place, &mut out);
        let start = out.len();
        for key in found.drain(..) {
            out.truncate(start);
            put_bytes(&mut out, &gin::stored(key));
            out.extend_from_slice(&row_key);
            check_key(&out, &index.name)?;
            take(&out);
        }
    }
    Ok(())
}

pub(crate) fn entry(key: Key) -> IndexEntry {
    IndexEntry { key, value: Bytes::new(), is_unique: false }
}

/// Room for most entries, so that they need not grow.
const USUAL_BYTES: usize = 48;

fn put_start(table: &Table, index: &Index, place: usize, out: &mut Vec<u8>) {
    out.reserve(USUAL_BYTES);
    out.push(layout::TABLE_DATA);
    out.extend(table.storage_id.to_be_bytes());
    out.extend(index.id.to_be_bytes());
    // An index has at most 32 columns.
    out.push(place as u8);
}

/// The entries in one list of an index of vectors.
pub fn list_span(table: &Table, index: &Index, list: u16) -> Span {
    let mut start = Vec::new();
    put_start(table, index, 0, &mut start);
    start.extend(list.to_be_bytes());
    Span::prefix(start.into())
}

/// The entries with one search key.
pub fn key_span(table: &Table, index: &Index, place: usize, key: &[u8]) -> Span {
    let mut start = Vec::new();
    put_start(table, index, place, &mut start);
    put_bytes(&mut start, &gin::stored(key.to_vec()));
    Span::prefix(start.into())
}

/// The entries with a search key from one to another: see [`gin::Search::Range`].
pub fn range_span(
    table: &Table,
    index: &Index,
    place: usize,
    from: &[u8],
    to: Option<&[u8]>,
) -> Span {
    let bound = |bytes: &[u8]| {
        let mut out = Vec::new();
        put_start(table, index, place, &mut out);
        put_bytes(&mut out, &gin::stored_bound(bytes.to_vec()));
        // Without its end it is where longer keys begin, too.
        out.truncate(out.len() - KEY_END_BYTES);
        Key::from(out)
    };
    Span::new(bound(from), Span::prefix(bound(to.unwrap_or_default())).end)
}

/// Bytes that end a search key.
const KEY_END_BYTES: usize = 2;

/// The search key in an entry.
pub fn search_key(entry: &Key) -> Option<Vec<u8>> {
    let (_, _, rest) = layout::split_key(entry)?;
    KeyReader::new(rest.get(1..)?).bytes().ok()
}

/// The key of the row that an entry belongs to.
pub fn row_key(table: &Table, entry: &Key) -> Option<Key> {
    let (_, index, rest) = layout::split_key(entry)?;

    // Behind the column's place and the search key, only the row's key is left.
    let mut reader = KeyReader::new(rest.get(1..)?);
    let row = match Quantizer::of(&table.index(index)?.quantizer) {
        Some(quantizer) => reader.rest().get(size_of::<u16>() + quantizer.code_bytes()..)?,
        None => {
            reader.bytes().ok()?;
            reader.rest()
        }
    };
    let mut out = layout::index_prefix(table.storage_id, layout::PRIMARY_INDEX);
    out.extend_from_slice(row);
    crate::buckets::insert_bucket(table.buckets(layout::PRIMARY_INDEX), &mut out);
    Some(out.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::descriptor::{Column, Header, IndexColumn, TableKind};
    use crate::layout::{index_entries, row_key as key_of};
    use base::codec::Direction;
    use std::sync::Arc;
    use types::{Array, oid};

    fn table() -> Table {
        let mut table = Table::new(Header::new(1, 2200, "t"), TableKind::Ordinary);
        table.columns.push(Column::new(1, 1, "id", SqlType::TEXT));
        table.columns.push(Column::new(2, 2, "tags", SqlType::new(oid::INT4_ARRAY)));
        table.columns.push(Column::new(3, 3, "body", SqlType::new(oid::TSVECTOR)));
        table.key.push(IndexColumn::new(1, Direction::Desc));
        let columns = [2, 3].map(|id| IndexColumn::new(id, Direction::Asc)).to_vec();
        let method = IndexMethod::Gin;
        table.indexes.push(Index {
            id: 2,
            columns,
            method,
            has_search_keys: true,
            ..Index::default()
        });
        table
    }

    fn entries(table: &Table, row: &[Datum]) -> Vec<Key> {
        let mut out = Vec::new();
        index_entries(table, &table.indexes[0], row, |entry| out.push(entry.key)).unwrap();
        out
    }

    #[test]
    fn entries_lead_to_their_row() {
        let table = table();
        let tags = [1, 2, 1].map(Datum::Int4).to_vec();
        let tags = Datum::Array(Arc::new(Array::one_dimensional(oid::INT4, tags)));
        let row = [Datum::Text("a\0b".into()), tags, Datum::Null];
        let found = entries(&table, &row);
        assert_eq!(found.len(), 2);
        for entry in &found {
            assert_eq!(row_key(&table, entry), Some(key_of(&table, &row).unwrap()));
        }
        assert!(entries(&table, &[Datum::Text("x".into()), Datum::Null, Datum::Null]).is_empty());
    }

    #[test]
    fn spans_hold_the_entries_of_their_keys() {
        let table = table();
        let index = &table.indexes[0];
        let body =
            types::text::parse(SqlType::new(oid::TSVECTOR), "car cart dog", &Default::default());
        let found = entries(&table, &[Datum::Text("x".into()), Datum::Null, body.unwrap()]);
        let count = |span: Span| found.iter().filter(|key| span.contains(key)).count();

        assert_eq!(count(key_span(&table, index, 1, b"car")), 1);
        assert_eq!(count(key_span(&table, index, 0, b"car")), 0);
        assert_eq!(count(range_span(&table, index, 1, b"car", Some(b"car"))), 2);
        assert_eq!(count(range_span(&table, index, 1, b"cart", None)), 2);
        assert_eq!(count(range_span(&table, index, 1, b"", Some(b"cart"))), 2);
        assert_eq!(count(range_span(&table, index, 0, b"", None)), 0);
    }
}
