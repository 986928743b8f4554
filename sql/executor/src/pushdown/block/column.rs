//! One column of a block, compressed.

use super::packed::Packed;
use functions::vector::{Decimals, Strings, Typed, Vector};
use rustc_hash::FxHashMap;

/// A column whose values take more on average stays with its rows.
const VALUE_BYTES_MAX: usize = 128;

pub(in crate::pushdown) enum Column {
    /// Integers, dates, times, and numerics of one scale.
    Numbers {
        kind: NumberKind,
        packed: Packed,
        nulls: Option<Box<[bool]>>,
    },
    /// Texts of which at most 256 differ, NULL included.
    Dictionary {
        values: Vector,
        codes: Box<[u8]>,
    },
    Plain(Vector),
}

/// What the numbers of a column stand for. All of them order as their numbers do.
#[derive(Clone, Copy)]
pub(in crate::pushdown) enum NumberKind {
    Int4,
    Int8,
    Date,
    Timestamp,
    Timestamptz,
    Decimal { scale: u8 },
}

impl NumberKind {
    /// The vector of some of the numbers.
    fn vector(self, packed: &Packed, rows: &[u32], nulls: Option<Vec<bool>>) -> Vector {
        let narrow = |nulls| Typed { values: packed.gather(rows, |value| value as i32), nulls };
        let wide = |nulls| Typed { values: packed.gather(rows, |value| value), nulls };
        match self {
            NumberKind::Int4 => Vector::Int4(narrow(nulls)),
            NumberKind::Date => Vector::Date(narrow(nulls)),
            NumberKind::Int8 => Vector::Int8(wide(nulls)),
            NumberKind::Timestamp => Vector::Timestamp(wide(nulls)),
            NumberKind::Timestamptz => Vector::Timestamptz(wide(nulls)),
            NumberKind::Decimal { scale } => {
                Vector::Decimal(Decimals { values: wide(nulls), scale })
            }
        }
    }

    /// A vector with this one number.
    pub(super) fn single(self, number: i64) -> Vector {
        self.vector(&Packed::new(std::iter::once(Some(number))), &[0], None)
    }
}

impl Column {
    /// `None` if the values are too large.
    pub(super) fn of(values: &Vector) -> Option<Column> {
        let column = match values {
            Vector::Int4(v) => numbers(NumberKind::Int4, v),
            Vector::Date(v) => numbers(NumberKind::Date, v),
            Vector::Int8(v) => numbers(NumberKind::Int8, v),
            Vector::Timestamp(v) => numbers(NumberKind::Timestamp, v),
            Vector::Timestamptz(v) => numbers(NumberKind::Timestamptz, v),
            Vector::Decimal(v) => numbers(NumberKind::Decimal { scale: v.scale }, &v.values),
            _ if values.has_large_value() || values.memory() > values.len() * VALUE_BYTES_MAX => {
                return None;
            }
            Vector::Text(v) => dictionary(v).unwrap_or_else(|| Column::Plain(values.clone())),
            _ => Column::Plain(values.clone()),
        };
        Some(column)
    }

    pub(super) fn bytes(&self) -> usize {
        match self {
            Column::Numbers { packed, nulls, .. } => {
                packed.bytes() + nulls.as_ref().map_or(0, |nulls| nulls.len())
            }
            Column::Dictionary { values, codes } => values.memory() + codes.len(),
            Column::Plain(values) => values.memory(),
        }
    }

    /// The values of some rows, which ascend.
    pub(in crate::pushdown) fn gather(&self, rows: &[u32]) -> Vector {
        match self {
            Column::Numbers { kind, packed, nulls } => {
                let nulls = nulls
                    .as_ref()
                    .map(|nulls| rows.iter().map(|row| nulls[*row as usize]).collect());
                kind.vector(packed, rows, nulls)
            }
            Column::Dictionary { values, codes } => values.gather(
                &rows.iter().map(|row| u32::from(codes[*row as usize])).collect::<Vec<_>>(),
            ),
            Column::Plain(values) if rows.len() == values.len() => values.clone(),
            Column::Plain(values) => values.gather(rows),
        }
    }
}

fn numbers<T: Copy + Default + Into<i64>>(kind: NumberKind, values: &Typed<T>) -> Column {
    let packed = Packed::new((0..values.len()).map(|row| values.get(row).map(Into::into)));
    Column::Numbers { kind, packed, nulls: values.nulls.as_deref().map(Box::from) }
}

fn dictionary(texts: &Strings) -> Option<Column> {
    let (mut known, mut values) = (FxHashMap::default(), Strings::default());
    let mut codes = Vec::with_capacity(texts.len());
    for text in (0..texts.len()).map(|row| texts.get(row)) {
        let code = *known.entry(text).or_insert_with(|| {
            values.push(text);
            values.len() - 1
        });
        codes.push(u8::try_from(code).ok()?);
    }
    Some(Column::Dictionary { values: Vector::Text(values), codes: codes.into() })
}
