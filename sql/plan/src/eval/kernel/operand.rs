//! The two sides of an operator: a column or one value, of one Rust type.

use super::cast::widened;
use functions::vector::{Typed, Vector};
use std::borrow::Cow;
use types::Datum;

/// One side.
pub(super) enum Operand<'a, T: Copy> {
    /// A value a row.
    Column(Cow<'a, Typed<T>>),
    /// The same for all rows; `None` is NULL.
    One(Option<T>),
}

/// Numerics without their point, and how many digits stand behind it.
pub(super) struct Decimal<'a> {
    pub(super) values: Operand<'a, i64>,
    pub(super) scale: u8,
}

impl<T: Copy + Default> Operand<'_, T> {
    /// The value of a row.
    #[inline]
    pub(super) fn get(&self, row: usize) -> Option<T> {
        match self {
            Operand::Column(column) => column.get(row),
            Operand::One(value) => *value,
        }
    }
}

impl<'a> Operand<'a, i32> {
    /// The same side with wider values.
    fn widened(self, widen: impl Fn(i32) -> i64) -> Operand<'a, i64> {
        match self {
            Operand::Column(column) => Operand::Column(Cow::Owned(widened(&column, widen))),
            Operand::One(value) => Operand::One(value.map(widen)),
        }
    }
}

/// One value for all rows: `None` for a column, and for a value of another type.
fn one<'a, T: Copy>(vector: &Vector, get: impl Fn(&Datum) -> Option<T>) -> Option<Operand<'a, T>> {
    match vector {
        Vector::Const(Datum::Null, _) => Some(Operand::One(None)),
        Vector::Const(value, _) => get(value).map(|value| Operand::One(Some(value))),
        _ => None,
    }
}

macro_rules! operand {
    ($(#[$doc:meta])* $name:ident: $type:ty = $($variant:ident)|+) => {
        $(#[$doc])*
        pub(super) fn $name(vector: &Vector) -> Option<Operand<'_, $type>> {
            match vector {
                $(Vector::$variant(column))|+ => Some(Operand::Column(Cow::Borrowed(column))),
                other => one(other, |value| match value {
                    $(Datum::$variant(value))|+ => Some(*value),
                    _ => None,
                }),
            }
        }
    };
}

operand!(int4s: i32 = Int4);
operand!(int8s: i64 = Int8);
operand!(floats: f64 = Float8);
operand!(dates: i32 = Date);
operand!(timestamps: i64 = Timestamp | Timestamptz);

/// Integers of both widths, as wide ones.
pub(super) fn ints(vector: &Vector) -> Option<Operand<'_, i64>> {
    match int4s(vector) {
        Some(narrow) => Some(narrow.widened(i64::from)),
        None => int8s(vector),
    }
}

/// Microseconds of a day.
const DAY: i64 = 86_400_000_000;

/// Timestamps, and dates as those at which they begin.
pub(super) fn times(vector: &Vector) -> Option<Operand<'_, i64>> {
    match dates(vector) {
        Some(dates) => Some(dates.widened(midnight)),
        None => timestamps(vector),
    }
}

/// The timestamp at which a date begins.
#[inline]
fn midnight(date: i32) -> i64 {
    // A date may lie beyond all timestamps. It is still before infinity.
    match date {
        i32::MAX => i64::MAX,
        i32::MIN => i64::MIN,
        date => i64::from(date).saturating_mul(DAY).clamp(i64::MIN + 1, i64::MAX - 1),
    }
}

/// Numerics with up to 18 digits.
pub(super) fn decimals(vector: &Vector) -> Option<Decimal<'_>> {
    match vector {
        Vector::Decimal(column) => Some(Decimal {
            values: Operand::Column(Cow::Borrowed(&column.values)),
            scale: column.scale,
        }),
        Vector::Const(Datum::Null, _) => Some(Decimal { values: Operand::One(None), scale: 0 }),
        Vector::Const(Datum::Numeric(value), _) => {
            // A value with more digits than an i64 holds has no loop.
            let (coefficient, scale) = value.small_parts()?;
            let value = i64::try_from(coefficient).ok()?;
            Some(Decimal { values: Operand::One(Some(value)), scale: u8::try_from(scale).ok()? })
        }
        _ => None,
    }
}

/// Both sides with as many digits behind the point as the longer one; `None` when that does not fit.
pub(super) fn same_scale<'a>(
    a: Decimal<'a>,
    b: Decimal<'a>,
) -> Option<(Operand<'a, i64>, Operand<'a, i64>)> {
    let scale = a.scale.max(b.scale);
    Some((at_scale(a, scale)?, at_scale(b, scale)?))
}

fn at_scale(side: Decimal<'_>, scale: u8) -> Option<Operand<'_, i64>> {
    if side.scale == scale {
        return Some(side.values);
    }

    // `12.5` is kept as 125, and with two decimal places as 1250.
    let factor = 10i64.checked_pow(u32::from(scale - side.scale))?;
    Some(match side.values {
        Operand::One(value) => match value {
            Some(value) => Operand::One(Some(value.checked_mul(factor)?)),
            None => Operand::One(None),
        },
        Operand::Column(column) => {
            let scaled: Option<Vec<i64>> =
                column.values.iter().map(|value| value.checked_mul(factor)).collect();
            Operand::Column(Cow::Owned(Typed { values: scaled?, nulls: column.nulls.clone() }))
        }
    })
}
