//! `string_agg` and `array_agg`.

use super::offload::Offloaded;
use super::room::Buffer;
use super::{gathering, start};
use crate::errors::{null_not_allowed, subscript_problem};
use crate::native::{array_of, bytes_of, plain_array, text_of};
use crate::{AggState, Aggregate, EvalContext};
use std::sync::Arc;
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlResult, tuple};

/// What `string_agg` joins: texts or strings of bytes.
trait Joinable: Buffer {
    fn append(&mut self, value: &Datum) -> SqlResult<()>;
    fn value(&self) -> Datum;
}

impl Joinable for String {
    fn append(&mut self, value: &Datum) -> SqlResult<()> {
        self.push_str(text_of(value)?);
        Ok(())
    }

    fn value(&self) -> Datum {
        Datum::Text(self.as_str().into())
    }
}

impl Joinable for Vec<u8> {
    fn append(&mut self, value: &Datum) -> SqlResult<()> {
        self.extend_from_slice(bytes_of(value)?);
        Ok(())
    }

    fn value(&self) -> Datum {
        Datum::Bytea(self.clone().into())
    }
}

/// What has been joined; `None` before the first value.
#[derive(Default)]
struct Joined<T>(Option<T>);

impl<T: Joinable> AggState for Joined<T> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        // A NULL adds nothing, not even a delimiter.
        if matches!(args[0], Datum::Null) {
            return Ok(());
        }

        // The first value has no delimiter in front of it. If the delimiter is NULL, no value has.
        if let Some(joined) = &mut self.0
            && !matches!(args[1], Datum::Null)
        {
            joined.append(&args[1])?;
        }
        let joined = self.0.get_or_insert_default();
        joined.append(&args[0])?;
        joined.make_room()
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.as_ref().map_or(Datum::Null, T::value))
    }

    fn memory(&self) -> usize {
        self.0.as_ref().map_or(0, |joined| joined.sizes().1)
    }
}

/// Bytes that a kept value takes, roughly.
pub fn weight(value: &Datum) -> usize {
    let mut encoded = Vec::new();
    match value {
        Datum::Text(text) => size_of::<Datum>() + text.len(),
        Datum::Bytea(bytes) => size_of::<Datum>() + bytes.len(),
        Datum::Jsonb(document) => size_of::<Datum>() + document.stored().len(),
        Datum::Array(_) | Datum::Record(_) | Datum::Numeric(_) => {
            tuple::put_value(&mut encoded, value);

            // In memory these values take about twice the bytes of their short form.
            size_of::<Datum>() + 2 * encoded.len()
        }
        _ => size_of::<Datum>(),
    }
}

/// Values of an array in the making.
#[derive(Default)]
struct Elements {
    values: Vec<Datum>,
    bytes: usize,
}

impl AggState for Elements {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.bytes += weight(&args[0]);
        self.values.push(args[0].clone());
        self.values.make_room()
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.values.is_empty() {
            return Ok(Datum::Null);
        }
        let element_oid = types::element_of(context.return_type.oid)
            .unwrap_or_else(|| element_type(&self.values));
        Ok(plain_array(element_oid, self.values.clone()))
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

/// The type that the first value shows.
fn element_type(values: &[Datum]) -> Oid {
    let first = values.iter().find(|value| !matches!(value, Datum::Null));
    first.map_or(TEXT, types::compare::natural_oid)
}

/// Sub-arrays of an array in the making.
#[derive(Default)]
struct SubArrays {
    parts: Vec<Arc<Array>>,
    bytes: usize,
}

impl SubArrays {
    fn add(&mut self, value: &Datum) -> SqlResult<()> {
        if matches!(value, Datum::Null) {
            return Err(null_not_allowed("cannot accumulate null arrays"));
        }

        let array = array_of(value)?;

        // The result has one more dimension, so all arrays must have the same shape.
        if self.parts.first().is_some_and(|first| first.dimensions != array.dimensions) {
            return Err(subscript_problem("cannot accumulate arrays of different dimensionality"));
        }
        // An empty array has no dimensions, so the shape of the result would be unknown.
        if array.values.is_empty() {
            return Err(subscript_problem("cannot accumulate empty arrays"));
        }

        self.bytes += array.values.iter().map(weight).sum::<usize>();
        self.parts.push(Arc::new(array.clone()));
        Ok(())
    }

    fn whole(&self) -> Datum {
        let Some(first) = self.parts.first() else { return Datum::Null };
        let outer = ArrayDimension { length: self.parts.len() as i32, lower_bound: 1 };
        let mut dimensions = vec![outer];
        dimensions.extend(&first.dimensions);
        let values = self.parts.iter().flat_map(|array| array.values.iter().cloned()).collect();
        Datum::Array(Arc::new(Array { element_oid: first.element_oid, dimensions, values }))
    }
}

/// Arrays of the same shape as one array with a dimension more. `NULL` for none.
pub fn array_of_arrays(parts: &[Datum]) -> SqlResult<Datum> {
    let mut all = SubArrays::default();
    parts.iter().try_for_each(|part| all.add(part))?;
    Ok(all.whole())
}

impl AggState for SubArrays {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        self.add(&args[0])
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.whole())
    }

    fn memory(&self) -> usize {
        self.bytes
    }
}

pub(super) const AGGREGATES: &[Aggregate] = &[
    gathering("string_agg", &[TEXT, TEXT], TEXT, start::<Offloaded<Joined<String>>>),
    gathering("string_agg", &[BYTEA, BYTEA], BYTEA, start::<Offloaded<Joined<Vec<u8>>>>),
    gathering("array_agg", &[ANYNONARRAY], ANYARRAY, start::<Offloaded<Elements>>),
    gathering("array_agg", &[ANYARRAY], ANYARRAY, start::<Offloaded<SubArrays>>),
];
