//! Types of extensions, one a file.

pub mod condition;
pub mod cube;
pub mod hstore;
pub mod isn;
pub mod ltree;
pub mod quantizer;
pub mod query_int;
pub mod spatial;
pub mod vector;

use crate::{Oid, oid};

/// For a type whose values are compared as lists of numbers: these.
pub(crate) fn numbers_of(bytes: &[u8], type_oid: Oid) -> Option<Vec<f64>> {
    match type_oid {
        oid::VECTOR | oid::HALFVEC => {
            Some(vector::read(bytes, type_oid).into_iter().map(f64::from).collect())
        }
        oid::CUBE => Some(cube::Cube::read(bytes).order()),
        _ => None,
    }
}
