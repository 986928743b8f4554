//! `jsonb`: a JSON value in canonical form. The keys of an object are unique and sorted by length,
//! then by bytes. Numbers are exact decimals that keep their scale.
//!
//! For example, `{"bb": 1.0, "a": 2, "a": 3}` becomes `{"a": 3, "bb": 1.0}`.

mod layout;
mod lexer;
mod limits;
mod ordered;
mod parser;
pub mod raw;
mod write;

pub use limits::check_limits;
pub use ordered::{cmp, hash};
pub(crate) use ordered::{put_key, put_key_by, read_key};
pub use parser::{check, parse};

pub use write::{escape, format, pretty};

use crate::Numeric;
use std::sync::Arc;

/// The deepest nesting that is accepted.
pub const DEPTH_MAX: u32 = 1000;

/// A JSON value. Create objects with [`Jsonb::object`], which sorts the keys.
#[derive(Clone, Debug)]
pub enum Jsonb {
    Null,
    Bool(bool),
    Number(Numeric),
    String(Arc<str>),
    Array(Vec<Jsonb>),
    /// The members, sorted by [`key_order`]. Each key occurs once.
    Object(Vec<(Arc<str>, Jsonb)>),
}

impl Drop for Jsonb {
    #[inline]
    fn drop(&mut self) {
        match self {
            Jsonb::Array(elements) => crate::freeing::free_if_many(elements),
            Jsonb::Object(members) => crate::freeing::free_if_many(members),
            _ => {}
        }
    }
}

/// The order of the keys in an object: shorter keys first, then by bytes.
pub fn key_order(a: &str, b: &str) -> std::cmp::Ordering {
    a.len().cmp(&b.len()).then_with(|| a.as_bytes().cmp(b.as_bytes()))
}

impl Jsonb {
    /// Creates an object from pairs in any order. If a key occurs more than once, the last value
    /// counts.
    pub fn object(pairs: Vec<(Arc<str>, Jsonb)>) -> Jsonb {
        let mut pairs = pairs;
        // Stable: of equal keys the later stays behind.
        pairs.sort_by(|a, b| key_order(&a.0, &b.0));

        let mut unique: Vec<(Arc<str>, Jsonb)> = Vec::with_capacity(pairs.len());
        for pair in pairs {
            match unique.last_mut() {
                Some(last) if last.0 == pair.0 => *last = pair,
                _ => unique.push(pair),
            }
        }

        Jsonb::Object(unique)
    }

    /// The value of a member. `None` if this is no object.
    pub fn get(&self, key: &str) -> Option<&Jsonb> {
        match self {
            Jsonb::Object(pairs) => {
                // The pairs are sorted, and each name is there once.
                let at = pairs.binary_search_by(|pair| key_order(&pair.0, key)).ok()?;
                Some(&pairs[at].1)
            }
            _ => None,
        }
    }

    /// The element of an array. Negative positions count from the end.
    pub fn element(&self, place: i64) -> Option<&Jsonb> {
        match self {
            Jsonb::Array(values) => {
                let at = if place < 0 { place + values.len() as i64 } else { place };
                usize::try_from(at).ok().and_then(|at| values.get(at))
            }
            _ => None,
        }
    }

    /// The name that `jsonb_typeof` returns.
    pub fn type_name(&self) -> &'static str {
        match self {
            Jsonb::Null => "null",
            Jsonb::Bool(_) => "boolean",
            Jsonb::Number(_) => "number",
            Jsonb::String(_) => "string",
            Jsonb::Array(_) => "array",
            Jsonb::Object(_) => "object",
        }
    }
}
