//! Columns of values. The types that queries meet most have vectors of their own, without a [`Datum`]
//! for each value; everything else is a vector of [`Datum`].

mod decimals;
mod extreme;
mod padded;
mod push;
mod stored;
mod strings;
mod typed;

pub use decimals::Decimals;
pub use extreme::extreme;
pub use padded::NO_ROW;
pub use strings::Strings;
pub use typed::Typed;

use std::ops::Range;
use types::{Datum, Oid, oid};

/// Values of one column.
#[derive(Clone, Debug)]
pub enum Vector {
    /// bool.
    Bool(Typed<bool>),
    /// int4.
    Int4(Typed<i32>),
    /// int8.
    Int8(Typed<i64>),
    /// float8.
    Float8(Typed<f64>),
    /// date.
    Date(Typed<i32>),
    /// timestamp.
    Timestamp(Typed<i64>),
    /// timestamptz.
    Timestamptz(Typed<i64>),
    /// numeric, as long as all values have one scale.
    Decimal(Decimals),
    /// text, varchar, char(n).
    Text(Strings),
    /// Any type.
    Any(Vec<Datum>),
    /// One value, so many times.
    Const(Datum, usize),
}

impl Vector {
    /// An empty vector that suits a type.
    pub fn for_type(ty: Oid, capacity: usize) -> Vector {
        match ty {
            oid::BOOL => Vector::Bool(Typed::with_capacity(capacity)),
            oid::INT4 => Vector::Int4(Typed::with_capacity(capacity)),
            oid::INT8 => Vector::Int8(Typed::with_capacity(capacity)),
            oid::FLOAT8 => Vector::Float8(Typed::with_capacity(capacity)),
            oid::DATE => Vector::Date(Typed::with_capacity(capacity)),
            oid::TIMESTAMP => Vector::Timestamp(Typed::with_capacity(capacity)),
            oid::TIMESTAMPTZ => Vector::Timestamptz(Typed::with_capacity(capacity)),
            oid::NUMERIC => Vector::Decimal(Decimals::with_capacity(capacity)),
            oid::TEXT | oid::VARCHAR | oid::BPCHAR => {
                Vector::Text(Strings::with_capacity(capacity))
            }
            // Values of all other types are kept one by one.
            _ => Vector::Any(Vec::with_capacity(capacity)),
        }
    }

    /// How many values.
    pub fn len(&self) -> usize {
        match self {
            Vector::Bool(v) => v.len(),
            Vector::Int4(v) | Vector::Date(v) => v.len(),
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.len(),
            Vector::Float8(v) => v.len(),
            Vector::Decimal(v) => v.values.len(),
            Vector::Text(v) => v.len(),
            Vector::Any(v) => v.len(),
            Vector::Const(_, len) => *len,
        }
    }

    /// No values at all.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Removes all values and keeps their memory. Returns its bytes.
    pub fn clear(&mut self) -> usize {
        match self {
            Vector::Bool(v) => v.clear(),
            Vector::Int4(v) | Vector::Date(v) => v.clear(),
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.clear(),
            Vector::Float8(v) => v.clear(),
            Vector::Decimal(v) => {
                v.scale = 0;
                v.values.clear()
            }

            Vector::Text(v) => v.clear(),
            Vector::Any(v) => {
                v.clear();
                v.capacity() * size_of::<Datum>()
            }
            Vector::Const(value, len) => {
                (*value, *len) = (Datum::Null, 0);
                0
            }
        }
    }

    /// The value at a place.
    #[inline]
    pub fn get(&self, at: usize) -> Datum {
        match self {
            Vector::Bool(v) => v.get(at).map_or(Datum::Null, Datum::Bool),
            Vector::Int4(v) => v.get(at).map_or(Datum::Null, Datum::Int4),
            Vector::Int8(v) => v.get(at).map_or(Datum::Null, Datum::Int8),
            Vector::Float8(v) => v.get(at).map_or(Datum::Null, Datum::Float8),
            Vector::Date(v) => v.get(at).map_or(Datum::Null, Datum::Date),
            Vector::Timestamp(v) => v.get(at).map_or(Datum::Null, Datum::Timestamp),
            Vector::Timestamptz(v) => v.get(at).map_or(Datum::Null, Datum::Timestamptz),
            Vector::Decimal(v) => v.get(at),
            Vector::Text(v) => v.get(at).map_or(Datum::Null, |text| Datum::Text(text.into())),
            Vector::Any(v) => v[at].clone(),
            Vector::Const(value, _) => value.clone(),
        }
    }

    /// The text at a place, if the vector holds texts and it is not NULL.
    #[inline]
    pub fn text(&self, at: usize) -> Option<&str> {
        match self {
            Vector::Text(v) => v.get(at),
            _ => None,
        }
    }

    /// True where NULL, of vectors that keep this apart; absent when nothing is.
    pub fn nulls(&self) -> Option<&[bool]> {
        match self {
            Vector::Bool(v) => v.nulls.as_deref(),
            Vector::Int4(v) | Vector::Date(v) => v.nulls.as_deref(),
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.nulls.as_deref(),
            Vector::Float8(v) => v.nulls.as_deref(),
            Vector::Decimal(v) => v.values.nulls.as_deref(),
            Vector::Text(v) => v.nulls(),
            Vector::Any(_) | Vector::Const(..) => None,
        }
    }

    /// True when it is certain that no value is NULL.
    pub fn is_never_null(&self) -> bool {
        !matches!(self, Vector::Any(_) | Vector::Const(..)) && self.nulls().is_none()
    }

    /// Is the value at a place NULL?
    #[inline]
    pub fn is_null(&self, at: usize) -> bool {
        match self {
            Vector::Any(v) => matches!(v[at], Datum::Null),
            Vector::Const(value, _) => matches!(value, Datum::Null),
            typed => typed.nulls().is_some_and(|nulls| nulls[at]),
        }
    }

    /// The values at these places.
    pub fn gather(&self, rows: &[u32]) -> Vector {
        match self {
            Vector::Bool(v) => Vector::Bool(v.gather(rows)),
            Vector::Int4(v) => Vector::Int4(v.gather(rows)),
            Vector::Int8(v) => Vector::Int8(v.gather(rows)),
            Vector::Float8(v) => Vector::Float8(v.gather(rows)),
            Vector::Date(v) => Vector::Date(v.gather(rows)),
            Vector::Timestamp(v) => Vector::Timestamp(v.gather(rows)),
            Vector::Timestamptz(v) => Vector::Timestamptz(v.gather(rows)),
            Vector::Decimal(v) => Vector::Decimal(v.gather(rows)),
            Vector::Text(v) => Vector::Text(v.gather(rows)),
            Vector::Any(v) => Vector::Any(rows.iter().map(|&r| v[r as usize].clone()).collect()),
            // A constant is the same in every row, so only the number of rows counts.
            Vector::Const(value, _) => Vector::Const(value.clone(), rows.len()),
        }
    }

    /// The values of a stretch of rows.
    pub fn slice(&self, rows: Range<usize>) -> Vector {
        match self {
            Vector::Bool(v) => Vector::Bool(v.slice(rows)),
            Vector::Int4(v) => Vector::Int4(v.slice(rows)),
            Vector::Int8(v) => Vector::Int8(v.slice(rows)),
            Vector::Float8(v) => Vector::Float8(v.slice(rows)),
            Vector::Date(v) => Vector::Date(v.slice(rows)),
            Vector::Timestamp(v) => Vector::Timestamp(v.slice(rows)),
            Vector::Timestamptz(v) => Vector::Timestamptz(v.slice(rows)),
            Vector::Decimal(v) => {
                Vector::Decimal(Decimals { values: v.values.slice(rows), scale: v.scale })
            }
            Vector::Text(v) => Vector::Text(v.slice(rows)),
            Vector::Any(v) => Vector::Any(v[rows].to_vec()),
            Vector::Const(value, _) => Vector::Const(value.clone(), rows.len()),
        }
    }

    /// True if work on one of the values may take long. Typed vectors hold no such values.
    pub fn has_large_value(&self) -> bool {
        match self {
            Vector::Any(values) => values.iter().any(crate::is_large),
            Vector::Const(value, _) => crate::is_large(value),
            _ => false,
        }
    }

    /// Bytes held, roughly.
    pub fn memory(&self) -> usize {
        let values = match self {
            Vector::Bool(v) => v.len(),
            Vector::Int4(v) | Vector::Date(v) => v.len() * 4,
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.len() * 8,
            Vector::Float8(v) => v.len() * 8,
            Vector::Decimal(v) => v.values.len() * 8,
            Vector::Text(v) => v.memory(),
            Vector::Any(v) => v.iter().map(datum_memory).sum(),
            Vector::Const(value, _) => datum_memory(value),
        };
        values + self.nulls().map_or(0, <[bool]>::len)
    }
}

/// Bytes held by a value, roughly.
pub fn datum_memory(value: &Datum) -> usize {
    let beyond = match value {
        Datum::Text(s) => s.len(),
        Datum::Bytea(b) => b.len(),
        Datum::Numeric(_) => 48,
        Datum::Jsonb(document) => document.stored().len() + 16,
        Datum::Array(a) => a.values.iter().map(datum_memory).sum::<usize>() + 48,
        Datum::Record(r) => r.values.iter().map(datum_memory).sum::<usize>() + 48,
        _ => 0,
    };
    std::mem::size_of::<Datum>() + beyond
}

#[cfg(test)]
mod tests;
