//! The memory budget ([`primitives::memory`]), and what work on values asks of it.

pub use primitives::memory::{
    Meter, OutOfMemory, Reservation, SMALL_BYTES, allocated_by_thread, check, is_short, need,
    reserve, share,
};

use crate::size_limits::LARGE_BYTES;
use crate::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate, text};

/// What a value takes beside its own bytes: its place in a list, and the header of its allocation.
pub const VALUE_BYTES: usize = 48;

/// Elements of a list by which [`estimated_size`] judges it.
const SAMPLES: usize = 8;

impl From<OutOfMemory> for SqlError {
    fn from(refusal: OutOfMemory) -> SqlError {
        SqlError::new(sqlstate::OUT_OF_MEMORY, "out of memory")
            .with_detail(refusal.to_string())
            .with_hint("Do less at a time, or give the node more memory.")
    }
}

/// About the bytes of a value if none of its parts were shared, as in a copy, a stored row or its text form. It looks
/// at a few elements of each list.
pub fn estimated_size(value: &Datum) -> usize {
    Walk { samples: SAMPLES }.value(value, 0)
}

/// Reserves the memory for writing values out, as text or in binary form: the output, and a copy of it.
pub fn reserve_output<'a>(values: impl IntoIterator<Item = &'a Datum>) -> SqlResult<Reservation> {
    let walk = Walk { samples: usize::MAX };
    let bytes = values.into_iter().map(|value| walk.value(value, 0)).fold(0, usize::saturating_add);
    Ok(reserve(bytes.min(text::BYTES_MAX) * 2)?)
}

/// Reserves the memory for reading a value of a type from so many bytes.
#[inline]
pub(crate) fn reserve_input(ty: SqlType, bytes: usize) -> SqlResult<Reservation> {
    if bytes < LARGE_BYTES {
        return Ok(Reservation::default());
    }
    let factor = match ty.oid {
        // These make a node or a string of every few bytes.
        oid::TSVECTOR | oid::TSQUERY | oid::JSONPATH | oid::HSTORE => 100,
        oid::LTREE | oid::LQUERY | oid::LTXTQUERY | oid::QUERY_INT => 100,
        oid::PATH | oid::POLYGON | oid::INT2VECTOR | oid::OIDVECTOR => 20,
        _ if crate::extension::spatial::is_shape(crate::base_oid(ty.oid)) => 30,
        // Arrays and documents ask again as they grow.
        _ => 2,
    };
    Ok(reserve(bytes.saturating_mul(factor))?)
}

/// Adds up the parts of a value.
struct Walk {
    /// Most elements of a list that it looks at.
    samples: usize,
}

impl Walk {
    fn value(&self, value: &Datum, depth: u32) -> usize {
        // Each level of rows and arrays doubles the quotes of those inside.
        let quotes = 1usize << depth.min(40);
        let list = |values: &[Datum]| {
            self.list(values, |value| self.value(value, depth + 1)).saturating_add(quotes)
        };

        let own = match value {
            Datum::Text(text) => text.len(),
            Datum::Bytea(bytes) => bytes.len(),
            Datum::Numeric(number) => number.big_words() * 20,
            Datum::Array(array) => list(&array.values),
            Datum::Record(record) => list(&record.values),
            // Its text has quotes and separators too.
            Datum::Jsonb(document) => 2 * document.stored().len(),
            _ => 0,
        };
        own.saturating_add(size_of::<Datum>())
    }

    fn list<T>(&self, list: &[T], size: impl Fn(&T) -> usize) -> usize {
        let step = list.len().div_ceil(self.samples).max(1);
        let mut bytes = 0usize;
        for element in list.iter().step_by(step) {
            bytes = bytes.saturating_add(size(element).saturating_mul(step));

            // Shared parts may stand for more values than anybody could count.
            if bytes > text::BYTES_MAX {
                break;
            }
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Array;
    use std::sync::Arc;

    fn texts(values: Vec<Datum>) -> Datum {
        Datum::Array(Arc::new(Array::one_dimensional(oid::TEXT, values)))
    }

    #[test]
    fn a_shared_part_counts_for_each_of_its_places() {
        let part = Datum::Text("x".repeat(100_000).into());
        let size = estimated_size(&texts(vec![part; 1_000]));
        assert!((100_000_000..101_000_000).contains(&size), "{size}");
    }

    #[test]
    fn counting_ends_beyond_the_longest_text() {
        let mut value = Datum::Text("x".repeat(1 << 20).into());
        for _ in 0..60 {
            value = texts(vec![value; 2]);
        }
        assert!(Walk { samples: usize::MAX }.value(&value, 0) > text::BYTES_MAX);
    }
}
