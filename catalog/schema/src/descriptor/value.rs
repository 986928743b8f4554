//! Values that descriptors hold: the missing value of an added column, and partition bounds.
//!
//! Such a value is encoded as a row of one column, so it follows changes of its type as stored rows do.
//! Descriptors from before cluster version 8 have only its text. Reading checks no domain in either case.

use super::{BoundKind, BoundValue, Column, Oid, PartitionKey, Table};
use bytes::Bytes;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, text, tuple};

/// The id of the only column.
const COLUMN: u32 = 1;

impl Column {
    /// The value in rows that were written before the column was added.
    pub fn missing_value(&self) -> SqlResult<Datum> {
        // The type of a dropped column may be gone.
        match self.missing.as_deref().filter(|_| !self.is_dropped) {
            Some(text) => decode(self.missing_encoded.as_deref(), text, self.ty),
            None => Ok(Datum::Null),
        }
    }

    pub fn set_missing_value(&mut self, value: &Datum) {
        let value = Some(value).filter(|value| !matches!(value, Datum::Null));
        self.missing = value.map(|value| types::descriptor_text(value, self.ty));
        self.missing_encoded = value.map(encode);
    }
}

impl BoundValue {
    /// A value other than NULL.
    pub fn new(value: &Datum, ty: SqlType) -> BoundValue {
        let text = text::to_string(value, ty, &Settings::default());
        BoundValue { kind: BoundKind::Value, text, encoded: Some(encode(value)) }
    }

    pub fn value(&self, ty: SqlType) -> SqlResult<Datum> {
        decode(self.encoded.as_deref(), &self.text, ty)
    }
}

impl Table {
    /// With all values encoded that have a part of this type and can be read. `key`: that of its partitioned table.
    pub fn with_encoded_values(&self, part: Oid, key: Option<&PartitionKey>) -> Table {
        let upgrade = |encoded: &mut Option<Bytes>, text: &str, ty: SqlType| {
            if encoded.is_none() && types::has_part(ty.oid, &|own| own == part) {
                *encoded = decode(None, text, ty).ok().map(|value| encode(&value));
            }
        };

        let mut table = self.clone();
        for column in &mut table.columns {
            if let Some(text) = &column.missing {
                upgrade(&mut column.missing_encoded, text, column.ty);
            }
        }
        if let (Some(key), Some(bound)) = (key, &mut table.bound) {
            for values in [&mut bound.values, &mut bound.from, &mut bound.to] {
                let typed = values.iter_mut().zip(key.parts.iter().cycle());
                for (value, of) in typed.filter(|(value, _)| value.kind == BoundKind::Value) {
                    upgrade(&mut value.encoded, &value.text, of.ty);
                }
            }
        }
        table
    }
}

fn encode(value: &Datum) -> Bytes {
    tuple::encode([(COLUMN, value)].into_iter()).into()
}

fn decode(encoded: Option<&[u8]>, text: &str, ty: SqlType) -> SqlResult<Datum> {
    let Some(row) = encoded else {
        return text::parse(
            ty,
            text,
            &Settings { reads_stored_value: true, ..Settings::default() },
        );
    };
    let mut value = Datum::Null;
    tuple::read_into(row, &[(COLUMN, 0)], std::slice::from_mut(&mut value)).map_err(malformed)?;
    Ok(value)
}

/// Gives the types in an encoded value other OIDs, and with `has_references` the objects that it names.
pub(crate) fn renumber(
    encoded: &mut Option<Bytes>,
    has_references: bool,
    number: &dyn Fn(Oid) -> Oid,
) -> SqlResult<()> {
    let references: &[u32] = if has_references { &[COLUMN] } else { &[] };
    if let Some(row) = encoded {
        *row = tuple::renumber(row, references, number).map_err(malformed)?.into();
    }
    Ok(())
}

fn malformed(error: base::codec::CodecError) -> SqlError {
    SqlError::internal(format!("a value in the catalog is malformed: {}", error.0))
}
