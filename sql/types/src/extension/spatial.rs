//! The types of PostGIS. Their code is in the crate `spatial`, which no crate of the engine imports: the server installs it
//! when it starts. All values are kept as bytes.

use crate::gin::Class;
use crate::gin::shape::LeastDistance;
use crate::{Datum, Oid, SqlError, SqlResult, oid};
use bytes::Bytes;
use std::sync::OnceLock;

/// The names of its functions and aggregates begin with this.
pub const PREFIX: &str = "postgis.";

/// What the engine needs of these types. `code` is one of their OIDs in [`oid`].
pub trait Spatial: Sync {
    fn parse(&self, code: Oid, text: &str) -> SqlResult<Bytes>;
    fn format(&self, code: Oid, value: &[u8], out: &mut String);
    /// Checks a binary form, which is also what is sent.
    fn decode(&self, code: Oid, input: &[u8]) -> SqlResult<Bytes>;
    /// The GeoJSON of a `geometry`.
    fn json(&self, value: &[u8]) -> SqlResult<String>;

    /// Encodes the words in `geometry(Point, 4326)`.
    fn typmod(&self, code: Oid, words: &[String]) -> SqlResult<i32>;
    fn display(&self, typmod: i32) -> String;
    /// Enforces a modifier.
    fn fit(&self, value: Bytes, typmod: i32) -> SqlResult<Bytes>;

    /// The operator class of GiST, SP-GiST and BRIN indexes.
    fn class(&self) -> &'static dyn Class;
    fn origin(&self, code: Oid, value: &[u8]) -> LeastDistance;
    /// True for a function that holds only if its first two arguments are near each other.
    fn is_searched(&self, function: &str) -> bool;
    /// How much work a call is, in bytes of a text that is as much work.
    fn work(&self, function: &str, args: &[Datum]) -> usize;

    /// The script of the extension.
    fn script(&self) -> &'static str;
    /// True for the name of a function that PostGIS has and the script lacks.
    fn lacks(&self, name: &str) -> bool;
}

static CODE: OnceLock<&'static dyn Spatial> = OnceLock::new();

pub fn install(code: &'static dyn Spatial) {
    CODE.get_or_init(|| code);
}

/// `None` in a program that has not installed it, such as the simulator.
pub fn installed() -> Option<&'static dyn Spatial> {
    CODE.get().copied()
}

pub fn code() -> SqlResult<&'static dyn Spatial> {
    installed().ok_or_else(|| SqlError::not_supported("this program has no spatial types"))
}

pub fn is_spatial(code: Oid) -> bool {
    (oid::GEOMETRY..=oid::SPHEROID).contains(&code)
}

/// True for `geometry` and `geography`, which have modifiers and indexes.
pub fn is_shape(code: Oid) -> bool {
    matches!(code, oid::GEOMETRY | oid::GEOGRAPHY)
}

/// See [`Spatial::is_searched`].
pub fn is_searched(function: &str) -> bool {
    function.starts_with(PREFIX) && installed().is_some_and(|own| own.is_searched(function))
}
