//! A column of many rows that have the same shape.

use super::payload::tag;
use super::raw::RawValue;
use super::read::{Fit, Place};
use primitives::codec::CodecError;
use std::sync::Arc;

const ENDS_EARLY: CodecError = CodecError("row: it ends early");

/// Where the columns of some rows lie: see [`super::Columns::shape`].
#[derive(Clone, Debug)]
pub struct Shape(pub(super) Arc<Fit>);

impl Shape {
    /// Whether a row has this shape.
    #[inline]
    pub fn is_of(&self, row: &[u8]) -> bool {
        begins_with(row, &self.0.head)
    }

    /// The column that was given as number `column`. `None`: the rows were written before it existed.
    pub fn column(&self, column: usize) -> Option<Column<'_>> {
        self.0.places[column].map(|place| Column { fit: &self.0, place })
    }
}

/// `starts_with` for a head of a few bytes. Scans ask this of each row, and a call of `memcmp` costs more than to
/// compare a few words here.
#[inline]
fn begins_with(row: &[u8], head: &[u8]) -> bool {
    let Some(start) = row.get(..head.len()) else { return false };
    match (start.last_chunk::<4>(), head.last_chunk::<4>()) {
        // The last word may overlap the one before it.
        (Some(last), Some(wanted)) => {
            let mut words = start.as_chunks::<4>().0.iter().zip(head.as_chunks::<4>().0);
            last == wanted && words.all(|(word, wanted)| word == wanted)
        }
        _ => start == head,
    }
}

/// Where one column lies in rows of one shape.
#[derive(Clone, Copy, Debug)]
pub struct Column<'s> {
    fit: &'s Fit,
    place: Place,
}

/// Behind the tag of a type come those of the narrower types that its column may have had.
macro_rules! plain {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $tag:ident $(| $narrow_tag:ident as $narrow:ty)*;)+) => {$(
        $(#[$doc])*
        pub fn $name<'r>(
            self,
            rows: impl Iterator<Item = &'r [u8]>,
            out: &mut Vec<$type>,
        ) -> Result<bool, CodecError> {
            match self.place.tag {
                own if super::retag::reads_as(own, tag::$tag) => {
                    self.append(rows, out, <$type>::from_le_bytes)
                }
                $(tag::$narrow_tag => {
                    self.append(rows, out, |bytes| <$narrow>::from_le_bytes(bytes).into())
                })*
                _ => Ok(false),
            }
        }
    )+};
}

impl Column<'_> {
    /// The value of a row.
    #[inline]
    pub fn read<'r>(&self, row: &'r [u8]) -> Result<RawValue<'r>, CodecError> {
        self.fit.layout.read(self.place, row)
    }

    plain! {
        /// Appends the values of some rows if the column is an int4 in them; false if not.
        int4s: i32 = INT4 | INT2 as i16;
        /// The same for dates, as days.
        dates: i32 = DATE;
        /// The same for int8.
        int8s: i64 = INT8 | INT4 as i32 | INT2 as i16;
        /// The same for float8.
        float8s: f64 = FLOAT8;
        /// The same for timestamps, as microseconds.
        timestamps: i64 = TIMESTAMP;
        /// The same for timestamps with time zone.
        timestamptzs: i64 = TIMESTAMPTZ;
    }

    #[inline]
    fn append<'r, T, const N: usize>(
        self,
        rows: impl Iterator<Item = &'r [u8]>,
        out: &mut Vec<T>,
        decode: impl Fn([u8; N]) -> T,
    ) -> Result<bool, CodecError> {
        out.reserve(rows.size_hint().0);
        for row in rows {
            out.push(decode(self.fixed(row)?));
        }
        Ok(true)
    }

    /// Appends the coefficients of numerics as long as they have this scale. Answers how many.
    pub fn decimals<'r>(
        self,
        rows: impl Iterator<Item = &'r [u8]>,
        scale: u8,
        out: &mut Vec<i64>,
    ) -> Result<usize, CodecError> {
        if self.place.tag != tag::DECIMAL {
            return Ok(0);
        }
        let before = out.len();
        out.reserve(rows.size_hint().0);
        for row in rows {
            // The coefficient, and the scale behind it.
            let [a, b, c, d, e, f, g, h, digits] = self.fixed(row)?;
            if digits != scale {
                break;
            }
            out.push(i64::from_le_bytes([a, b, c, d, e, f, g, h]));
        }
        Ok(out.len() - before)
    }

    /// The payload of a row, of a column whose payloads have this length.
    #[inline]
    fn fixed<const N: usize>(&self, row: &[u8]) -> Result<[u8; N], CodecError> {
        let payload = row.get(self.place.at..).and_then(|rest| rest.first_chunk());
        payload.copied().ok_or(ENDS_EARLY)
    }
}

#[cfg(test)]
mod tests {
    use crate::{Datum, Numeric, tuple};
    use std::sync::Arc;

    #[test]
    fn columns_are_read_over_many_rows() {
        let number = |digits| Datum::Numeric(Arc::new(Numeric::from_parts(digits, 2)));
        let row = |n: i32| {
            let values = [Datum::Int4(n), Datum::Text("text".into()), number(i128::from(n) * 100)];
            tuple::encode((1..).zip(&values))
        };
        let rows: Vec<Vec<u8>> = (0..5).map(row).collect();
        let rows = || rows.iter().map(|row| &row[..]);

        let mut columns = tuple::Columns::new([3, 1, 7]);
        let shape = columns.shape(rows().next().expect("a row")).expect("a shape");
        assert!(rows().all(|row| shape.is_of(row)));
        assert!(shape.column(2).is_none(), "the rows have no column 7");

        let integers = shape.column(1).expect("column 1");
        let (mut narrow, mut wide) = (Vec::new(), Vec::new());
        assert_eq!(integers.int4s(rows(), &mut narrow), Ok(true));
        assert_eq!(integers.timestamps(rows(), &mut wide), Ok(false));
        assert_eq!(integers.int8s(rows(), &mut wide), Ok(true));
        assert_eq!((narrow, std::mem::take(&mut wide)), (vec![0, 1, 2, 3, 4], vec![0, 1, 2, 3, 4]));

        let decimals = shape.column(0).expect("column 3");
        assert_eq!(decimals.decimals(rows(), 3, &mut wide), Ok(0));
        assert_eq!(decimals.decimals(rows(), 2, &mut wide), Ok(5));
        assert_eq!(wide, [0, 100, 200, 300, 400]);
    }

    #[test]
    fn a_head_is_compared_to_its_last_byte() {
        use super::begins_with;

        let row: Vec<u8> = (0..20).collect();
        for length in 0..=row.len() {
            assert!(begins_with(&row, &row[..length]));
            for at in 0..length {
                let mut other = row[..length].to_vec();
                other[at] ^= 1;
                assert!(!begins_with(&row, &other) && !begins_with(&row[..at], &row[..length]));
            }
        }
    }
}
