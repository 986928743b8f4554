//! Comparisons.

use super::operand::Operand;
use functions::vector::{Strings, Typed, Vector};
use std::cmp::Ordering;
use types::Datum;

/// Compares plain values; `None` when the symbol is no comparison's.
pub(super) fn plain<T: Copy + Default>(
    symbol: &str,
    a: &Operand<'_, T>,
    b: &Operand<'_, T>,
    rows: usize,
    cmp: impl Fn(&T, &T) -> Ordering,
) -> Option<Typed<bool>> {
    // A loop for each operator, so that nothing is decided within.
    Some(match symbol {
        "=" => each(a, b, rows, |a, b| cmp(a, b).is_eq()),
        "<>" => each(a, b, rows, |a, b| cmp(a, b).is_ne()),
        "<" => each(a, b, rows, |a, b| cmp(a, b).is_lt()),
        "<=" => each(a, b, rows, |a, b| cmp(a, b).is_le()),
        ">" => each(a, b, rows, |a, b| cmp(a, b).is_gt()),
        ">=" => each(a, b, rows, |a, b| cmp(a, b).is_ge()),
        _ => return None,
    })
}

/// Asks a question about each row that cannot fail, so that it may be asked about NULLs' places too.
fn each<T: Copy + Default>(
    a: &Operand<'_, T>,
    b: &Operand<'_, T>,
    rows: usize,
    test: impl Fn(&T, &T) -> bool,
) -> Typed<bool> {
    // The two frequent cases have loops without branches, which the compiler can vectorise.
    match (a, b) {
        (Operand::Column(a), Operand::One(Some(b))) => {
            let values = a.values.iter().map(|a| test(a, b)).collect();
            Typed { values, nulls: a.nulls.clone() }
        }
        (Operand::Column(a), Operand::Column(b)) if a.nulls.is_none() && b.nulls.is_none() => {
            Typed::dense(a.values.iter().zip(&b.values).map(|(a, b)| test(a, b)).collect())
        }
        _ => {
            let mut out = Typed::with_capacity(rows);
            for row in 0..rows {
                out.push(a.get(row).zip(b.get(row)).map(|(a, b)| test(&a, &b)));
            }
            out
        }
    }
}

/// Compares texts byte by byte; `seen` is the part of a text that counts.
pub(super) fn texts(
    symbol: &str,
    a: &Vector,
    b: &Vector,
    rows: usize,
    seen: impl Fn(&str) -> &str,
) -> Option<Typed<bool>> {
    let (a, b) = (Texts::new(a)?, Texts::new(b)?);
    let test: fn(Ordering) -> bool = match symbol {
        "=" => Ordering::is_eq,
        "<>" => Ordering::is_ne,
        "<" => Ordering::is_lt,
        "<=" => Ordering::is_le,
        ">" => Ordering::is_gt,
        ">=" => Ordering::is_ge,
        _ => return None,
    };

    let mut out = Typed::with_capacity(rows);
    for row in 0..rows {
        // The order of UTF-8 bytes is that of the code points.
        let order = |(a, b)| seen(a).as_bytes().cmp(seen(b).as_bytes());
        out.push(a.get(row).zip(b.get(row)).map(order).map(test));
    }
    Some(out)
}

/// One side of a comparison of texts.
enum Texts<'a> {
    Column(&'a Strings),
    One(Option<&'a str>),
}

impl<'a> Texts<'a> {
    fn new(vector: &'a Vector) -> Option<Texts<'a>> {
        match vector {
            Vector::Text(column) => Some(Texts::Column(column)),
            Vector::Const(Datum::Text(text), _) => Some(Texts::One(Some(text))),
            Vector::Const(Datum::Null, _) => Some(Texts::One(None)),
            _ => None,
        }
    }

    #[inline]
    fn get(&self, row: usize) -> Option<&'a str> {
        match self {
            Texts::Column(column) => column.get(row),
            Texts::One(text) => *text,
        }
    }
}
