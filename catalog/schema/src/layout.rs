//! How rows and index entries are laid out as keys and values.
//!
//! ```text
//! row      key   prefix(storage id, 1)  | key columns
//!          value tuple of all stored columns, key columns and hidden row id included
//! entry    key   prefix(storage id, id) | index columns | key columns of the row (*)
//!          value tuple of index columns, key columns of the row and INCLUDE columns
//! (*) left out when the entry is unique: a unique index and no NULL among its columns
//! ```
//!
//! In an index with [hash buckets](crate::buckets), one more byte follows the prefix.
//! GIN indexes have other entries, any number for a row: see [`search_keys`](crate::search_keys).
//!
//! Values repeat what keys hold because key encodings forget things (the scale of a numeric), and
//! because a row or an entry can then be read from its value alone, by column id.

use crate::buckets::{in_each_bucket, insert_bucket};
use crate::descriptor::{ColumnId, Index, IndexColumn, Oid, Sequence, Table};
use crate::former_key::begin_key;
use crate::row_encoder::{RowEncoder, stored_columns};
use base::codec::{Direction, KeyReader};
use base::{Key, Span, layout};
use bytes::Bytes;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate, tuple};

/// System table of descriptors, by OID.
pub const DESCRIPTOR_TABLE: u32 = 1;
/// System table of names: what makes them unique.
pub const NAME_TABLE: u32 = 2;
/// System table with one row, the state of the catalog as a whole.
pub const STATE_TABLE: u32 = 3;
/// System table of sequence counters, by storage id.
pub const SEQUENCE_TABLE: u32 = 4;
/// System table of row id counters, by storage id.
pub const ROW_ID_TABLE: u32 = 5;
/// System table of write fences, by table OID.
pub const FENCE_TABLE: u32 = 6;
/// System table of keys that are to be deleted, by storage id and index.
pub const GARBAGE_TABLE: u32 = 7;
/// System table of the counters that number the indexes of a table, by table OID.
pub const INDEX_NUMBER_TABLE: u32 = 8;
/// System table of catalog changes, by a timestamp drawn for each.
pub const CHANGE_TABLE: u32 = 9;
/// System table of statistics, by table OID.
pub const STATISTICS_TABLE: u32 = 10;
pub use base::layout::{LARGE_OBJECT_TABLE, NOTIFICATION_TABLE};
/// System table of jobs, by their ids.
pub const JOB_TABLE: u32 = 14;
/// System table of replication slots, by their names.
pub const SLOT_TABLE: u32 = 15;
/// System table of prepared transactions, by their identifiers.
pub const PREPARED_TABLE: u32 = 16;
/// System table of a standby: the rows of its primary's [`PREPARED_TABLE`].
pub const REPLAYED_PREPARED_TABLE: u32 = 17;
/// System table of the rows that have changed since the last automatic ANALYZE, by table OID.
pub const CHANGE_COUNT_TABLE: u32 = 24;

/// An entry of a secondary index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexEntry {
    pub key: Key,
    pub value: Bytes,
    /// True when the key alone enforces uniqueness: write it with `Txn::insert`. Otherwise the
    /// row's own key is part of it and nothing else can hold it: `Txn::put_unconditional`.
    pub is_unique: bool,
}

/// [`RowEncoder::row_key`] for a single row.
pub fn row_key(table: &Table, row: &[Datum]) -> SqlResult<Key> {
    RowEncoder::default().row_key(table, row)
}

/// [`RowEncoder::row_value`] for a single row.
pub fn row_value(table: &Table, row: &[Datum]) -> SqlResult<Bytes> {
    RowEncoder::default().row_value(table, row, None)
}

/// What an updated row holds behind its columns, so that its `xmin` differs even where its values do not.
pub const STAMP: ColumnId = 2_000_000;

/// What a row holds last if its writer has left no change log: the low 32 bits of that transaction's id, for slots.
const WRITER: ColumnId = STAMP + 1;

/// A stored row with the id of its writer.
pub fn with_writer(row: &[u8], id: u32) -> SqlResult<Bytes> {
    let writer = tuple::encode([(WRITER, &Datum::Int4(id as i32))].into_iter());
    let mut fields = tuple::fields(row)?;
    fields.retain(|(column, _)| *column != WRITER);
    fields.extend(tuple::fields(&writer)?);
    Ok(tuple::assemble(&fields).into())
}

/// What [`with_writer`] has put into it.
pub fn writer_of(row: &[u8]) -> SqlResult<Option<u32>> {
    let mut writer = [Datum::Null];
    tuple::read_into(row, &[(WRITER, 0)], &mut writer)?;
    Ok(if let [Datum::Int4(id)] = writer { Some(id as u32) } else { None })
}

/// True if a row would store the same bytes for two values.
pub fn is_stored_alike(a: &Datum, b: &Datum) -> bool {
    let stored = |value| tuple::encode(std::iter::once((1, value)));
    stored(a) == stored(b)
}

/// [`RowEncoder::entries`] for a single row.
pub fn index_entries(
    table: &Table,
    index: &Index,
    row: &[Datum],
    take: impl FnMut(IndexEntry),
) -> SqlResult<()> {
    RowEncoder::default().entries(table, index, row, take)
}

/// [`RowEncoder::entry`] for a single row.
pub fn index_entry(table: &Table, index: &Index, row: &[Datum]) -> SqlResult<IndexEntry> {
    RowEncoder::default().entry(table, index, row)
}

/// Ids of the columns whose values an entry of the index stores, ascending.
pub fn entry_columns(table: &Table, index: &Index) -> Vec<ColumnId> {
    let mut ids: Vec<ColumnId> = stored_columns(table, index).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Every row of a table.
pub fn row_span(table: &Table) -> Span {
    layout::index_span(table.storage_id, layout::PRIMARY_INDEX)
}

/// Every chunk of a table's large values.
pub fn chunk_span(table: &Table) -> Span {
    layout::index_span(table.storage_id, layout::CHUNK_INDEX)
}

/// Every entry of an index; of the primary key, every row.
pub fn index_span(table: &Table, index: &Index) -> Span {
    layout::index_span(table.storage_id, index.id)
}

/// Appends the key encoding of the first `values.len()` columns of a key or index: a full row key,
/// or the prefix that a range of keys starts with. If `out` is the prefix of an index with hash buckets, the bucket
/// is added, and that takes all columns: see [`key_prefixes`].
pub fn put_key_prefix(
    table: &Table,
    columns: &[IndexColumn],
    values: &[Datum],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    let index = layout::split_key(out).and_then(|(_, id, _)| table.index(id));
    let start = out.len();
    put_values(table, columns, values, out)?;

    let Some(index) = index.filter(|index| index.buckets > 0) else { return Ok(()) };
    if start != layout::INDEX_PREFIX_LEN || values.len().min(columns.len()) != index.columns.len() {
        let message =
            format!("index \"{}\" has hash buckets, so a key needs all of its columns", index.name);
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    insert_bucket(index.buckets, out);
    Ok(())
}

/// What the keys of an index begin with whose first columns have these values: one prefix, or one for each hash bucket.
pub fn key_prefixes(table: &Table, index: u16, values: &[Datum]) -> SqlResult<Vec<Key>> {
    let mut key = unbucketed_key(table, index, values)?;
    match table.scattered_over(index, values.len()) {
        0 => {
            insert_bucket(table.buckets(index), &mut key);
            Ok(vec![key.into()])
        }
        buckets => Ok(in_each_bucket(buckets, &key).map(Key::from).collect()),
    }
}

/// The bounds between lower keys and those from these values on: one, or one in each hash bucket.
pub fn key_bounds(table: &Table, index: u16, values: &[Datum]) -> SqlResult<Vec<Key>> {
    let key = unbucketed_key(table, index, values)?;
    match table.buckets(index) {
        0 => Ok(vec![key.into()]),
        buckets => Ok(in_each_bucket(buckets, &key).map(Key::from).collect()),
    }
}

fn unbucketed_key(table: &Table, index: u16, values: &[Datum]) -> SqlResult<Vec<u8>> {
    let columns = table.index(index).map_or(&table.key, |index| &index.columns);
    let mut key = layout::index_prefix(table.storage_id, index);
    put_values(table, columns, values, &mut key)?;
    Ok(key)
}

fn put_values(
    table: &Table,
    columns: &[IndexColumn],
    values: &[Datum],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    let places = match values.first() {
        Some(row_id) if table.is_split_key(columns) => begin_key(row_id, columns.len(), out),
        _ => 0..columns.len(),
    };
    let values = &values[places.start..];
    for (column, value) in columns[places].iter().zip(values) {
        types::key::put(value, key_type(table, column)?, column.direction, out);
    }
    Ok(())
}

/// Reads key columns back, for error messages (`Key (a)=(1) already exists.`).
pub fn read_key(table: &Table, columns: &[IndexColumn], encoded: &[u8]) -> SqlResult<Vec<Datum>> {
    let (_, encoded) = layout::split_bucket(encoded);
    if let Some(values) = crate::spellings::recall(table.oid, encoded) {
        return Ok(values);
    }
    let mut reader = KeyReader::new(encoded);
    columns
        .iter()
        .map(|c| Ok(types::key::read(key_type(table, c)?, c.direction, &mut reader)?))
        .collect()
}

/// The key of a sequence's counter.
pub fn sequence_key(sequence: &Sequence) -> Key {
    counter_key(SEQUENCE_TABLE, sequence.storage_id)
}

/// The key of the counter that hands out row ids for a table's storage.
pub fn row_id_key(storage_id: u32) -> Key {
    counter_key(ROW_ID_TABLE, storage_id)
}

/// The key of the counter that numbers a table's indexes.
pub fn index_number_key(table: Oid) -> Key {
    counter_key(INDEX_NUMBER_TABLE, table)
}

pub fn counter_key(system_table: u32, id: u32) -> Key {
    let mut out = layout::index_prefix(system_table, layout::PRIMARY_INDEX);
    base::codec::put_present(&mut out, Direction::Asc, |out| {
        base::codec::put_i64(out, i64::from(id));
    });
    out.into()
}

/// The id in a key of [`counter_key`], and the rest of the key behind it.
pub fn counter_id(key: &[u8]) -> Option<(u32, &[u8])> {
    let mut reader = KeyReader::new(layout::split_key(key)?.2);
    reader.present(Direction::Asc).ok()?;
    Some((u32::try_from(reader.i64().ok()?).ok()?, reader.rest()))
}

pub(crate) fn put_columns(
    table: &Table,
    mut columns: &[IndexColumn],
    row: &[Datum],
    out: &mut Vec<u8>,
) -> SqlResult<()> {
    if table.is_split_key(columns) {
        let row_id = &row[position(table, columns[0].column)?];
        columns = &columns[begin_key(row_id, columns.len(), out)];
    }

    let (start, mut has_sort_keys) = (out.len(), false);
    for column in columns {
        let position = position(table, column.column)?;
        let ty = match column.order {
            0 => table.columns[position].ty,
            _ => key_type(table, column)?,
        };
        has_sort_keys |= column.rules().is_some_and(|rules| !rules.is_deterministic());
        types::key::put(&row[position], ty, column.direction, out);
    }

    if has_sort_keys {
        let values =
            columns.iter().filter_map(|column| Some(row[table.position(column.column)?].clone()));
        crate::spellings::note(table.oid, &out[start..], values.collect());
    }
    Ok(())
}

pub(crate) fn check_key(key: &[u8], index: &str) -> SqlResult<()> {
    let (size, most) = (key.len(), layout::KEY_BYTES_MAX);
    if size <= most {
        return Ok(());
    }
    let message = format!("index row size {size} exceeds maximum {most} for index \"{index}\"");

    // PostgreSQL's hint, without its first sentence, which is about the size of buffer pages.
    let hint = "Consider a function index of an MD5 hash of the value, or use full text indexing.";
    Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message).with_hint(hint))
}

pub(crate) fn position(table: &Table, id: ColumnId) -> SqlResult<usize> {
    table.position(id).ok_or_else(|| damaged(table, id))
}

/// Fails for sort keys of another version: they would be read and written in the wrong places.
pub fn key_type(table: &Table, key: &IndexColumn) -> SqlResult<SqlType> {
    let column = table.column(key.column).ok_or_else(|| damaged(table, key.column))?;
    if !key.is_current() {
        let message = format!(
            "an index on column \"{}\" of table \"{}\" has sort keys of version {}",
            column.name, table.name, key.key_version
        );
        let error = SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        return Err(error.with_hint(
            "Give the column its type anew with ALTER TABLE, which builds its indexes again.",
        ));
    }
    Ok(key.key_type(column.ty))
}

fn damaged(table: &Table, id: ColumnId) -> SqlError {
    SqlError::internal(format!("table \"{}\" has no column with id {id}", table.name))
}

// Reads the values of rows.

/// Reads the values of rows. A column that a value does not hold has what [`Column::missing`] says.
///
/// [`Column::missing`]: crate::descriptor::Column::missing
pub struct RowReader {
    /// Column ids, ascending, with their place in the row.
    wanted: Vec<(ColumnId, usize)>,
    missing: Vec<Datum>,
    /// The places and types of the columns that may be stored as an earlier type.
    retagged: Vec<(usize, SqlType)>,
}

impl RowReader {
    /// For the rows of a table.
    pub fn new(table: &Table) -> SqlResult<RowReader> {
        let mut wanted = Vec::with_capacity(table.columns.len());
        let mut missing = Vec::with_capacity(table.columns.len());
        for (position, column) in table.columns.iter().enumerate() {
            // A dropped column keeps its place in the row, but nothing is read into it.
            if table.has_values(column) {
                wanted.push((column.id, position));
            }
            missing.push(column.missing_value()?);
        }
        let retagged = table.columns.iter().enumerate().filter(|(_, own)| own.is_retagged);
        Ok(RowReader {
            wanted,
            missing,
            retagged: retagged.map(|(at, own)| (at, own.ty)).collect(),
        })
    }

    /// For the entries of an index alone: the other columns are not read.
    pub fn for_entries(table: &Table, index: &Index) -> SqlResult<RowReader> {
        RowReader::for_columns(
            table,
            &[entry_columns(table, index), table.key_sources(index)].concat(),
        )
    }

    /// For some columns alone.
    pub fn for_columns(table: &Table, needed: &[ColumnId]) -> SqlResult<RowReader> {
        let mut reader = RowReader::new(table)?;
        reader.wanted.retain(|(id, _)| needed.contains(id));
        Ok(reader)
    }

    /// The columns that it decodes. Their [large values](crate::large_values) have to be inline.
    pub fn columns(&self) -> Vec<ColumnId> {
        self.wanted.iter().map(|(id, _)| *id).collect()
    }

    /// A datum for each of [`Table::columns`].
    pub fn read(&self, value: &[u8]) -> SqlResult<Vec<Datum>> {
        let mut row = Vec::with_capacity(self.missing.len());
        self.read_into(value, &mut row)?;
        Ok(row)
    }

    /// The same into the memory of an earlier row.
    pub fn read_into(&self, value: &[u8], row: &mut Vec<Datum>) -> SqlResult<()> {
        row.clone_from(&self.missing);
        tuple::read_into(value, &self.wanted, row)?;
        self.retagged.iter().for_each(|(at, ty)| tuple::retag(&mut row[*at], *ty));
        Ok(())
    }
}
