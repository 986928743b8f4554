//! What GIN, GiST, SP-GiST and bloom indexes know of values: the search keys in a value, and the keys that a condition asks
//! for.
//!
//! A key is a string of bytes that only its class understands. A search may find more rows than the
//! condition holds for, never fewer, so the caller checks the condition again.

mod array;
mod hstore;
mod interval;
mod jsonb;
mod jsonb_path;
mod jsonpath;
mod path;
mod pattern;
mod scalar;
mod search;
pub mod shape;
mod textsearch;
pub mod trigram;

pub use search::Search;

use crate::extension::spatial;
use crate::{Datum, Oid, SqlType, oid};

/// OID of the operator class `jsonb_path_ops`.
pub const JSONB_PATH_OPS: Oid = 10_091;
/// OID of the operator class `gin_trgm_ops`.
pub const TRIGRAM_OPS: Oid = 13_601;

/// The operator by which a condition `value = ANY (column)` is known here.
pub const ELEMENT: &str = "= ANY";

/// An operator class: how values of a type are searched.
pub trait Class: Sync {
    /// Whether it finds rows by `column operator operand`, given the types of both.
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool;

    /// Whether it finds the rows that are nearest to an operand of this type, by an operator or a function.
    fn measures(&self, _name: &str, _operand: Oid) -> bool {
        false
    }

    /// True if a key begins with a level, the magnitude of its value's size, and a search has ranges of keys for each level.
    fn has_levels(&self) -> bool {
        false
    }

    /// For a class of shapes: the same class with keys of [`shape::KeyForm::Sized`].
    fn with_sized_keys(&self) -> Option<&'static dyn Class> {
        None
    }

    /// Appends the keys of a value that is not NULL, in any order and maybe twice.
    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>);

    /// The keys that values have for which the condition holds. Operands are not NULL; `ty` is the
    /// type of the column.
    fn search(&self, operator: &str, operands: &[Datum], ty: SqlType) -> Search;

    /// For a class of shapes: the area that a shape's box meets if the condition holds. `operand` is the type of the first one.
    fn window(
        &self,
        _operator: &str,
        _operands: &[Datum],
        _ty: SqlType,
        _operand: SqlType,
    ) -> Option<shape::Window> {
        None
    }

    /// [`Class::search`], given the type of the first operand too.
    fn search_typed(
        &self,
        operator: &str,
        operands: &[Datum],
        ty: SqlType,
        operand: SqlType,
    ) -> Search {
        match self.window(operator, operands, ty, operand) {
            Some(window) => window.search(|_| true),
            None => self.search(operator, operands, ty),
        }
    }
}

/// OID of the operator class `gist_trgm_ops`.
const GIST_TRIGRAM_OPS: Oid = 13_602;

/// True for the operator classes of `pg_trgm`.
pub fn is_of_trigrams(class: Oid) -> bool {
    matches!(class, TRIGRAM_OPS | GIST_TRIGRAM_OPS)
}

/// For values that no index finds.
struct Opaque;

impl Class for Opaque {
    fn finds(&self, _: &str, _: Oid, _: Oid) -> bool {
        false
    }

    fn keys(&self, _: &Datum, _: SqlType, _: &mut Vec<Vec<u8>>) {}

    fn search(&self, _: &str, _: &[Datum], _: SqlType) -> Search {
        Search::Everything
    }
}

/// [`class`] for a column of a GiST or SP-GiST index.
pub fn tree_class(own: Oid, column: SqlType) -> &'static dyn Class {
    let ty = crate::base_oid(column.oid);
    match ty {
        _ if own == GIST_TRIGRAM_OPS => &trigram::Trigrams::Ascii,
        _ if interval::is_network(ty)
            || crate::subtype_of(ty).or(crate::range_of(ty)).is_some() =>
        {
            &interval::Intervals
        }
        _ if shape::is_shape(ty) => &shape::Shapes(shape::KeyForm::Corner),
        _ if spatial::is_shape(ty) => spatial::installed().map_or(&Opaque, |own| own.class()),
        oid::LTREE => &path::Paths,
        oid::TSQUERY | oid::CUBE => &Opaque,
        _ => class(0, column),
    }
}

/// The class of an index column: by its OID, or 0 for the default of the column's type.
pub fn class(class: Oid, column: SqlType) -> &'static dyn Class {
    let ty = crate::base_oid(column.oid);
    match (class, ty) {
        (TRIGRAM_OPS, _) => &trigram::Trigrams::Ascii,
        (JSONB_PATH_OPS, _) => &jsonb_path::Paths,
        (_, oid::JSONB) => &jsonb::Documents,
        (_, oid::TSVECTOR) => &textsearch::Lexemes,
        (_, oid::HSTORE) => &hstore::Pairs,
        _ if crate::element_of(ty).is_some() => &array::Elements,
        _ => &scalar::Scalars,
    }
}

/// Longest key that is stored whole.
const KEY_BYTES: usize = 1024;

/// A key as it is stored: of a long one the beginning and a hash. This keeps the order of the
/// beginnings.
pub fn stored(mut key: Vec<u8>) -> Vec<u8> {
    if key.len() > KEY_BYTES {
        let hash = hash(HASH_START, &key);
        key.truncate(KEY_BYTES);
        key.extend(hash.to_be_bytes());
    }
    key
}

/// The part of a bound that stored keys can be compared with.
pub fn stored_bound(mut bound: Vec<u8>) -> Vec<u8> {
    bound.truncate(KEY_BYTES);
    bound
}

/// The hash of nothing.
const HASH_START: u64 = 0xcbf2_9ce4_8422_2325;

/// Adds bytes to a hash (FNV-1a). Stored keys depend on it, so it must stay what it is.
fn hash(start: u64, bytes: &[u8]) -> u64 {
    bytes
        .iter()
        .fold(start, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

/// Types whose values are the same strings under all of these names.
fn is_string(ty: Oid) -> bool {
    matches!(ty, oid::TEXT | oid::VARCHAR | oid::NAME)
}

/// True when values of both types have the same key form.
fn is_same_key(a: Oid, b: Oid) -> bool {
    let (a, b) = (crate::base_oid(a), crate::base_oid(b));
    a == b || (is_string(a) && is_string(b)) || (interval::is_network(a) && interval::is_network(b))
}

#[cfg(test)]
mod tests;
