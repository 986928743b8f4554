//! Stored rows: decoding the wanted columns into batches.

use crate::pushdown::Reader;
use crate::reuse::BatchPool;
use base::Key;
use base::chunks::has_references;
use base::codec::CodecError;
use functions::vector::Vector;
use plan::Batch;
use plan::expr::Expr;
use plan::physical::{Scan, ScanColumn};
use schema::large_values::with_deferred_values;
use schema::{ColumnId, Table};
use types::{Datum, SqlError, SqlResult, SqlType, tuple};

/// Decodes rows of one table into slots.
pub(crate) struct RowDecoder {
    /// Column id and slot, ascending by id.
    wanted: Vec<(u32, usize)>,
    /// What slots hold before a row is read.
    missing: Vec<Datum>,
    slots: Vec<Datum>,
    /// Those of the slots; empty if the values only become keys.
    types: Vec<SqlType>,
    with_key: bool,
}

impl RowDecoder {
    /// For these columns; with the row's key as one more slot.
    pub(crate) fn new(columns: &[ScanColumn], with_key: bool) -> RowDecoder {
        let types = columns.iter().map(|c| c.ty).collect();
        let columns = columns.iter().map(|c| (c.id, c.missing.clone()));
        RowDecoder { types, ..RowDecoder::for_ids(columns, with_key) }
    }

    /// For some columns of a table.
    pub(crate) fn of_table(table: &Table, ids: &[ColumnId]) -> SqlResult<RowDecoder> {
        let (mut columns, mut types) = (Vec::new(), Vec::new());
        for id in ids {
            let column = table.column(*id).ok_or_else(|| SqlError::internal("unknown column"))?;
            columns.push((*id, column.missing_value()?));
            types.push(column.ty);
        }
        Ok(RowDecoder { types, ..RowDecoder::for_ids(columns, false) })
    }

    /// For columns of a key, given by id and default. Their values are as they were stored, without [`tuple::retag`].
    pub(crate) fn for_ids(
        columns: impl IntoIterator<Item = (u32, Datum)>,
        with_key: bool,
    ) -> RowDecoder {
        let (ids, mut missing): (Vec<u32>, Vec<Datum>) = columns.into_iter().unzip();
        let mut wanted: Vec<(u32, usize)> =
            ids.into_iter().enumerate().map(|(slot, id)| (id, slot)).collect();
        wanted.sort_unstable();

        // The row's key is one more slot, behind the columns.
        if with_key {
            missing.push(Datum::Null);
        }
        RowDecoder { wanted, slots: missing.clone(), missing, types: Vec::new(), with_key }
    }

    /// Lets go of the values of the last row.
    pub(crate) fn clear(&mut self) {
        self.slots.fill(Datum::Null);
    }

    /// Decodes a row; the slots are valid until the next call.
    pub(crate) fn decode(&mut self, key: &[u8], value: &[u8]) -> Result<&[Datum], CodecError> {
        // A row that is older than a column does not have it and takes its default.
        self.slots.clone_from_slice(&self.missing);
        tuple::read_into(value, &self.wanted, &mut self.slots)?;
        self.slots.iter_mut().zip(&self.types).for_each(|(value, ty)| tuple::retag(value, *ty));
        if self.with_key
            && let Some(last) = self.slots.last_mut()
        {
            *last = Datum::Bytea(bytes::Bytes::copy_from_slice(key));
        }
        Ok(&self.slots)
    }
}

/// Decodes rows of one table into batches with the slots of a scan.
pub(crate) struct BatchDecoder {
    reader: Reader,
    /// The row's key is one more slot.
    with_key: bool,
    /// The columns whose large values are deferred, and the storage of their chunks.
    deferred: (Vec<u32>, u32),
    /// Empty between calls.
    columns: Vec<Vector>,
}

impl BatchDecoder {
    pub(crate) fn new(scan: &Scan, with_key: bool) -> BatchDecoder {
        let columns = scan.columns.iter().map(|c| (c.id, c.ty, c.missing.clone())).collect();
        let deferred = scan.columns.iter().filter(|c| c.is_deferred).map(|c| c.id).collect();
        let (reader, deferred) = (Reader::new(columns, false), (deferred, scan.table.storage_id));
        BatchDecoder { reader, with_key, deferred, columns: Vec::new() }
    }

    pub(crate) fn decode<V: AsRef<[u8]>>(
        &mut self,
        rows: impl IntoIterator<Item = (Key, V)>,
        pool: &mut BatchPool,
    ) -> SqlResult<Batch> {
        self.columns.clear();
        self.columns.extend(self.reader.types().iter().map(|ty| pool.vector(*ty)));
        let (mut keys, mut count) = (self.with_key.then(|| pool.vector(SqlType::BYTEA)), 0);
        for (key, value) in rows {
            let row = value.as_ref();
            if has_references(row) {
                let (columns, storage) = &self.deferred;
                let row = with_deferred_values(*storage, row, |id| columns.contains(&id))?;
                self.reader.push(&[], &row, &mut self.columns)?;
            } else {
                self.reader.push(&[], row, &mut self.columns)?;
            }
            if let Some(keys) = &mut keys {
                keys.push(Datum::Bytea(key.0));
            }
            count += 1;
        }

        self.columns.extend(keys);
        let mut columns = pool.list();
        columns.extend(self.columns.drain(..).map(|vector| pool.share(vector)));
        Ok(Batch::new(columns, count))
    }
}

/// The conditions of a scan: first the one that shards can check, then the other.
pub(crate) fn filters(scan: &Scan) -> impl Iterator<Item = &Expr> {
    scan.filter.iter().chain(&scan.local_filter)
}
