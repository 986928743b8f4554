//! Arrays of one or more dimensions: their text `{...}` and binary forms.
//!
//! For example, `{{1,2},{3,4}}` has two dimensions of length 2, and `[0:1]={7,8}` has one whose
//! first subscript is 0.

mod bounds;
mod element;
mod printer;
mod reader;
mod wire;

pub(crate) use printer::format;
pub(crate) use reader::{parse, parse_vector};
pub(crate) use wire::{decode, decode_vector, encode, put_sized, take_i32, take_sized};

use crate::oid::{self, Oid};
use crate::{Datum, SqlError, SqlResult, sqlstate, text};

/// The largest number of dimensions.
pub const DIMENSIONS_MAX: usize = 6;
/// The largest number of elements (`MaxArraySize`).
const ELEMENTS_MAX: usize = 134_217_727;

/// The value of an array. The elements are in row-major order. An empty array has no dimension.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ArrayDimension {
    pub length: i32,
    pub lower_bound: i32,
}

/// An array value. Elements are in row-major order; an empty array has no dimension.
#[derive(Clone, Debug)]
pub struct Array {
    pub element_oid: Oid,
    pub dimensions: Vec<ArrayDimension>,
    pub values: Vec<Datum>,
}

impl Drop for Array {
    fn drop(&mut self) {
        crate::freeing::free_if_many(&mut self.values);
    }
}

impl Array {
    /// An array of the same type and shape with other elements.
    pub fn with_values(&self, values: Vec<Datum>) -> Array {
        Array { element_oid: self.element_oid, dimensions: self.dimensions.clone(), values }
    }

    /// Creates an array with one dimension and subscripts from 1, or an empty array if there are no
    /// values.
    pub fn one_dimensional(element_oid: Oid, values: Vec<Datum>) -> Array {
        let dimensions = if values.is_empty() {
            Vec::new()
        } else {
            vec![ArrayDimension { length: values.len() as i32, lower_bound: 1 }]
        };
        Array { element_oid, dimensions, values }
    }

    /// The array's own type.
    pub fn type_oid(&self) -> Oid {
        crate::array_of(self.element_oid).unwrap_or(oid::ANYARRAY)
    }
}

/// Refuses an array of so many elements. Who makes one asks first, because its memory may not be there.
pub fn check_size(elements: usize) -> SqlResult<()> {
    let refuse = |limit: usize| {
        let message = format!("array size exceeds the maximum allowed ({limit})");
        Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message))
    };

    if elements > ELEMENTS_MAX {
        return refuse(ELEMENTS_MAX);
    }
    // PostgreSQL counts the bytes too. Here an element has more of them.
    if elements * size_of::<Datum>() > text::BYTES_MAX {
        return refuse(text::BYTES_MAX - 1);
    }
    Ok(crate::memory::need(elements * crate::memory::VALUE_BYTES)?)
}

/// Fails if a subscript of the dimension does not fit 32 bits.
pub fn check_bound(dimension: ArrayDimension) -> SqlResult<ArrayDimension> {
    let ArrayDimension { length, lower_bound } = dimension;
    match lower_bound.checked_add(length) {
        Some(_) => Ok(dimension),
        None => Err(SqlError::new(
            sqlstate::PROGRAM_LIMIT_EXCEEDED,
            format!("array lower bound is too large: {lower_bound}"),
        )),
    }
}

/// An array has more dimensions than it may have.
pub fn too_many_dimensions(count: usize) -> SqlError {
    SqlError::new(
        sqlstate::PROGRAM_LIMIT_EXCEEDED,
        format!(
            "number of array dimensions ({count}) exceeds the maximum allowed ({DIMENSIONS_MAX})"
        ),
    )
}

/// The character between two elements (`typdelim`). For boxes it is a semicolon, because their text
/// contains commas.
pub fn delimiter(element: Oid) -> char {
    match crate::code_of(element) {
        oid::BOX => ';',
        oid::GEOMETRY | oid::GEOGRAPHY => ':',
        _ => ',',
    }
}
