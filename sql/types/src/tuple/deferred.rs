//! The reference to a large value, as a value. `schema::large_values` says when one stands in for what it refers to.
//!
//! Such a value is a record whose only field has no name. No record of a user is like that. This is a sent form.

use crate::{Datum, Field, Record, RowType, SqlType};
use std::sync::{Arc, LazyLock};

static ROW_TYPE: LazyLock<Arc<RowType>> = LazyLock::new(|| {
    let fields = [Field { name: "".into(), ty: SqlType::BYTEA }].into_iter().collect();
    Arc::new(RowType { fields })
});

/// From the storage id of a table, and a reference in one of its rows.
pub fn deferred(storage: u32, reference: &[u8]) -> Datum {
    let bytes = [&storage.to_be_bytes()[..], reference].concat();
    let (row_type, values) = (ROW_TYPE.clone(), vec![Datum::Bytea(bytes.into())]);
    Datum::Record(Arc::new(Record { row_type, values }))
}

/// The inverse; `None` for an ordinary value.
#[inline]
pub fn as_deferred(value: &Datum) -> Option<(u32, &[u8])> {
    let Datum::Record(record) = value else { return None };
    let ([field], [Datum::Bytea(bytes)]) = (&record.row_type.fields[..], &record.values[..]) else {
        return None;
    };
    let (storage, reference) = bytes.split_first_chunk().filter(|_| field.name.is_empty())?;
    Some((u32::from_be_bytes(*storage), reference))
}

/// The tag and the length of the value that a reference stands for, and the address of its chunks.
pub fn split_reference(reference: &[u8]) -> Option<(u8, usize, &[u8])> {
    let (&[tag, length @ ..], address) = reference.split_first_chunk::<5>()?;
    Some((tag, u32::from_le_bytes(length) as usize, address))
}

/// The bytes of the text or `bytea` that a value stands for; `None` for an ordinary value.
#[inline]
pub fn deferred_length(value: &Datum) -> Option<usize> {
    split_reference(as_deferred(value)?.1).map(|(_, length, _)| length)
}
