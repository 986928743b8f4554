//! `cube`: a box of any dimension. The value is its two corners as floats, the high byte first.

use crate::compare::cmp_float;
use crate::{Datum, SqlError, SqlResult, float, sqlstate};
use std::cmp::Ordering;
use std::ops::Range;

pub const DIMENSIONS_MAX: usize = 100;

/// For each dimension, the coordinates of both corners as they were given.
#[derive(Clone, Debug, Default)]
pub struct Cube(pub Vec<(f64, f64)>);

impl Cube {
    pub fn read(bytes: &[u8]) -> Cube {
        let numbers: Vec<f64> =
            bytes.as_chunks().0.iter().map(|number| f64::from_be_bytes(*number)).collect();
        Cube(numbers.as_chunks().0.iter().map(|[a, b]| (*a, *b)).collect())
    }

    pub fn value(&self) -> SqlResult<Datum> {
        if self.0.len() > DIMENSIONS_MAX {
            let error = SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "array is too long");
            return Err(error.with_detail(format!(
                "A cube cannot have more than {DIMENSIONS_MAX} dimensions."
            )));
        }
        Ok(Datum::Bytea(
            self.0.iter().flat_map(|(a, b)| [a.to_be_bytes(), b.to_be_bytes()]).flatten().collect(),
        ))
    }

    pub fn is_point(&self) -> bool {
        self.0.iter().all(|(a, b)| a == b || (a.is_nan() && b.is_nan()))
    }

    /// The lower and the upper end in a dimension; zero beyond its own.
    pub fn side(&self, at: usize) -> (f64, f64) {
        self.0.get(at).map_or((0.0, 0.0), |(a, b)| (a.min(*b), a.max(*b)))
    }

    /// The order of the operators. The dimensions that both have come first, and then the others are compared with zero.
    pub fn compare(&self, other: &Cube) -> Ordering {
        let (fewer, more) = (self.0.len().min(other.0.len()), self.0.len().max(other.0.len()));
        let over = |dimensions: Range<usize>| {
            let sides = dimensions.map(|at| (self.side(at), other.side(at)));
            let lows = sides.clone().map(|(a, b)| cmp_float(a.0, b.0));
            let mut all = lows.chain(sides.map(|(a, b)| cmp_float(a.1, b.1)));
            all.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
        };
        over(0..fewer).then_with(|| over(fewer..more)).then(self.0.len().cmp(&other.0.len()))
    }

    /// The numbers in its key. They have the order of [`Cube::compare`] only among cubes of as many dimensions.
    pub(crate) fn order(&self) -> Vec<f64> {
        let sides = (0..self.0.len()).map(|at| self.side(at));
        sides.clone().map(|(low, _)| low).chain(sides.map(|(_, high)| high)).collect()
    }
}

pub(crate) fn parse(input: &str) -> SqlResult<Datum> {
    let invalid = |detail: String| {
        SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, "invalid input syntax for cube")
            .with_detail(detail)
    };
    let list = |text: &str| -> SqlResult<Vec<f64>> {
        let numbers = text.split(',').filter(|_| !text.trim().is_empty()).map(|number| {
            match float::parse_float8(number) {
                Err(error) if error.code == sqlstate::INVALID_TEXT_REPRESENTATION => {
                    Err(invalid(format!("syntax error at or near \"{}\"", number.trim())))
                }
                other => other,
            }
        });
        numbers.take(DIMENSIONS_MAX + 1).collect()
    };
    fn inside(text: &str, open: char, close: char) -> Option<&str> {
        text.trim().strip_prefix(open)?.strip_suffix(close)
    }

    let text = inside(input, '[', ']').unwrap_or(input);
    let (first, second) = match inside(text, '(', ')') {
        Some(corners) => match corners.split_once(')') {
            Some((first, rest)) => (
                first,
                rest.trim_start()
                    .strip_prefix(',')
                    .and_then(|rest| rest.trim_start().strip_prefix('('))
                    .unwrap_or(")"),
            ),
            None => (corners, corners),
        },
        None if text.trim().is_empty() => {
            return Err(invalid("syntax error at end of input".to_owned()));
        }
        None => (input, input),
    };
    let (low, high) = (list(first)?, list(second)?);
    if low.len() != high.len() {
        return Err(invalid(format!("Different point dimensions in ({first}) and ({second}).")));
    }
    Cube(low.into_iter().zip(high).collect()).value()
}

pub(crate) fn format(bytes: &[u8], extra_digits: i32, out: &mut String) {
    let cube = Cube::read(bytes);
    for corner in 0..if cube.is_point() { 1 } else { 2 } {
        out.push_str(if corner == 0 { "(" } else { ",(" });
        for (at, (a, b)) in cube.0.iter().enumerate() {
            out.push_str(if at == 0 { "" } else { ", " });
            float::format_float8(if corner == 0 { *a } else { *b }, extra_digits, out);
        }
        out.push(')');
    }
}

/// In the binary form, this bit beside the dimensions says that one corner follows.
const POINT: u32 = 1 << 31;

pub(crate) fn decode(input: &[u8]) -> SqlResult<Datum> {
    let malformed =
        || SqlError::new(sqlstate::INVALID_BINARY_REPRESENTATION, "incorrect binary data format");
    let (head, rest) = input.split_first_chunk().ok_or_else(malformed)?;
    let (head, numbers) = (
        u32::from_be_bytes(*head),
        rest.as_chunks().0.iter().map(|number| f64::from_be_bytes(*number)),
    );
    let dimensions = (head & !POINT) as usize;
    let second = if head & POINT == 0 { dimensions } else { 0 };
    if rest.len() != 8 * (dimensions + second) {
        return Err(malformed());
    }
    Cube(numbers.clone().zip(numbers.skip(second)).collect()).value()
}

pub(crate) fn encode(bytes: &[u8], out: &mut Vec<u8>) {
    let cube = Cube::read(bytes);
    out.extend((cube.0.len() as u32 | if cube.is_point() { POINT } else { 0 }).to_be_bytes());
    out.extend(cube.0.iter().flat_map(|(a, _)| a.to_be_bytes()));
    out.extend(cube.0.iter().filter(|_| !cube.is_point()).flat_map(|(_, b)| b.to_be_bytes()));
}
