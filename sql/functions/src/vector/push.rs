//! Adds values to the end of a column.

use super::Vector;
use types::size_limits::LARGE_BYTES;
use types::tuple::RawValue;
use types::{Datum, SqlResult};

impl Vector {
    /// Appends a value. A value that the vector's form does not hold makes the vector generic.
    #[inline]
    pub fn push(&mut self, value: Datum) {
        if !self.take(&value) {
            self.make_generic();
            if let Vector::Any(v) = self {
                v.push(value);
            }
        }
    }

    /// Appends a value to a typed vector; false when it has no place there.
    #[inline]
    fn take(&mut self, value: &Datum) -> bool {
        match (&mut *self, value) {
            (Vector::Bool(v), Datum::Bool(x)) => v.push(Some(*x)),
            (Vector::Int4(v), Datum::Int4(x)) | (Vector::Date(v), Datum::Date(x)) => {
                v.push(Some(*x));
            }
            (Vector::Int8(v), Datum::Int8(x))
            | (Vector::Timestamp(v), Datum::Timestamp(x))
            | (Vector::Timestamptz(v), Datum::Timestamptz(x)) => v.push(Some(*x)),
            (Vector::Float8(v), Datum::Float8(x)) => v.push(Some(*x)),
            // A vector of texts copies them in and out. A generic one shares a large text.
            (Vector::Text(v), Datum::Text(x)) if x.len() < LARGE_BYTES => v.push(Some(x)),
            (Vector::Decimal(v), Datum::Numeric(x)) => return v.push_numeric(x),
            (_, Datum::Null) => return self.push_null(),
            // The caller then changes the vector into one for any values.
            _ => return false,
        }
        true
    }

    /// Appends a value of another vector.
    #[inline]
    pub fn push_from(&mut self, other: &Vector, row: usize) {
        match (&mut *self, other) {
            (Vector::Text(a), Vector::Text(b)) => a.push(b.get(row)),
            (Vector::Decimal(a), Vector::Decimal(b)) if a.scale == b.scale => {
                a.values.push(b.values.get(row));
            }
            _ => self.push(other.get(row)),
        }
    }

    /// Appends a column's value as a row holds it.
    #[inline]
    pub fn push_raw(&mut self, raw: RawValue<'_>) -> SqlResult<()> {
        let is_taken = match self {
            Vector::Bool(v) => raw.as_bool().map(|x| v.push(Some(x))).is_some(),
            Vector::Int4(v) => raw.as_int4().map(|x| v.push(Some(x))).is_some(),
            Vector::Int8(v) => raw.as_int8().map(|x| v.push(Some(x))).is_some(),
            Vector::Float8(v) => raw.as_float8().map(|x| v.push(Some(x))).is_some(),
            Vector::Date(v) => raw.as_date().map(|x| v.push(Some(x))).is_some(),
            Vector::Timestamp(v) => raw.as_timestamp().map(|x| v.push(Some(x))).is_some(),
            Vector::Timestamptz(v) => raw.as_timestamptz().map(|x| v.push(Some(x))).is_some(),
            Vector::Text(v) => {
                // Otherwise a join would copy a large text for each partner.
                let short = raw.as_text().transpose()?.filter(|x| x.len() < LARGE_BYTES);
                short.map(|x| v.push(Some(x))).is_some()
            }
            // A number with another scale has no place in the vector.
            Vector::Decimal(v) => raw.as_decimal().is_some_and(|(x, scale)| v.push(x, scale)),
            Vector::Any(_) | Vector::Const(..) => false,
        };

        // Other values are decoded and appended in the general way.
        if !is_taken {
            self.push(raw.to_datum()?);
        }
        Ok(())
    }

    /// Appends a NULL, if the vector's form is typed.
    fn push_null(&mut self) -> bool {
        match self {
            Vector::Bool(v) => v.push(None),
            Vector::Int4(v) | Vector::Date(v) => v.push(None),
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.push(None),
            Vector::Float8(v) => v.push(None),
            Vector::Decimal(v) => v.values.push(None),
            Vector::Text(v) => v.push(None),
            Vector::Any(_) | Vector::Const(..) => return false,
        }
        true
    }

    pub(super) fn make_generic(&mut self) {
        if !matches!(self, Vector::Any(_)) {
            *self = Vector::Any((0..self.len()).map(|i| self.get(i)).collect());
        }
    }

    /// Appends all values of another vector.
    pub fn extend(&mut self, other: &Vector) {
        match (&mut *self, other) {
            (Vector::Bool(a), Vector::Bool(b)) => a.extend(b),
            (Vector::Int4(a), Vector::Int4(b)) | (Vector::Date(a), Vector::Date(b)) => a.extend(b),
            (Vector::Int8(a), Vector::Int8(b))
            | (Vector::Timestamp(a), Vector::Timestamp(b))
            | (Vector::Timestamptz(a), Vector::Timestamptz(b)) => a.extend(b),
            (Vector::Float8(a), Vector::Float8(b)) => a.extend(b),
            (Vector::Text(a), Vector::Text(b)) => a.extend(b),
            (Vector::Decimal(a), Vector::Decimal(b)) if a.fits(b) => a.extend(b),
            _ => (0..other.len()).for_each(|i| self.push(other.get(i))),
        }
    }
}
